#include "tern/cluster/consensus/install/snapshot_installation.hpp"

#include <algorithm>
#include <ranges>

#include "tern/cluster/consensus/log_channels.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {
namespace {

void add_once(std::vector<std::int64_t>& ids, std::int64_t id) {
    if (id != -1 && std::ranges::find(ids, id) == ids.end()) ids.push_back(id);
}

}  // namespace

void replace_data(ReplicaState& replica, MemberStanding& standing,
                  const std::vector<RecordingLogEntry>& entries) {
    auto ids = standing.state().disposable_recordings;
    for (const auto id : replica.files.listed_recordings()) add_once(ids, id);
    add_once(ids, standing.committed_recording_id());
    standing.set_disposable_recordings(std::move(ids));
    standing.forget_log();
    replica.files.replace_recording_log(entries);
    replica.forget_log_recording();
    standing.on_installed(entries.empty() ? 0 : entries.front().log_position);
}

void replace_snapshots(const ReplicaState& replica, MemberStanding& standing,
                       std::vector<RecordingLogEntry> entries) {
    for (const auto& entry : replica.files.recording_log().entries() | std::views::reverse) {
        if (entry.is_valid_term()) entries.push_back(entry);
    }
    try {
        replica.files.replace_recording_log(entries);
        standing.on_installed(entries.front().log_position);
    } catch (const platform::StorageError& failure) {  // The file may be the old or the new one.
        throw fatal_error(failure.what());
    }
}

SnapshotInstallation::SnapshotInstallation(ReplicaState& replica, MemberStanding& standing,
                                           PageExchange& pages, const Peer& source)
    : replica_(replica),
      standing_(standing),
      source_(*source.status),
      copy_(replica, standing, pages, source) {}

SnapshotInstallation::~SnapshotInstallation() {
    if (log_recording_) log_recording_->forget();
}

bool SnapshotInstallation::poll() {
    if (!copy_.poll()) return false;
    auto entries = copy_.entries();
    // A snapshot at position 0 has seeded the cluster, whose log then starts like a new one.
    if (const auto& snapshot = source_.snapshot.front(); snapshot.log_position > 0) {
        if (!start_log()) return false;
        standing_.add_disposable_recording(log_recording_->recording_id());
        entries.push_back({.recording_id = log_recording_->recording_id(),
                           .leadership_term_id = snapshot.leadership_term_id,
                           .term_base_log_position = snapshot.term_base_log_position,
                           .timestamp = snapshot.timestamp});
    }
    replace_data(replica_, standing_, entries);
    return true;
}

/// The archive creates recordings only from streams, so it is given one that carries nothing.
bool SnapshotInstallation::start_log() {
    const auto& snapshot = source_.snapshot.front();
    if (log_publication_.is_idle()) {
        auto channel = wire::ChannelUri::parse(wire::kIpcChannel);
        channel.put_initial_position(snapshot.log_position, source_.log.initial_term_id,
                                     source_.log.term_buffer_length);
        channel.put_int(wire::uri_key::kMtu, source_.log.mtu_length);
        channel.put_bool(wire::uri_key::kSparse, true);
        log_publication_.begin(*replica_.aeron,
                               replica_.aeron->async_add_exclusive_publication(
                                   channel.to_string(), replica_.ctx.log_stream_id));
        log_deadline_ns_ = replica_.now_ns() + replica_.ctx.archive.message_timeout_ns;
    }
    if (replica_.now_ns() >= log_deadline_ns_) {
        throw TimeoutError("the archive did not start a new recording of the log");
    }
    const auto* publication = log_publication_.poll();
    if (publication == nullptr) return false;
    if (!log_recording_) {
        const auto channel = wire::add_session_id("aeron:ipc?alias=log", publication->session_id());
        log_recording_.emplace(*replica_.aeron, *replica_.archive);
        log_recording_->begin({.channel = with_cluster_alias(channel, replica_.ctx.cluster_id),
                               .stream_id = replica_.ctx.log_stream_id,
                               .session_id = publication->session_id(),
                               .position = snapshot.log_position});
    }
    return log_recording_->poll();
}

}  // namespace tern::cluster
