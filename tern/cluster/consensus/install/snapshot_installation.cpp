#include "tern/cluster/consensus/install/snapshot_installation.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/log_channels.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {
namespace {

void add_once(std::vector<std::int64_t>& ids, std::int64_t id) {
    if (id != -1 && std::ranges::find(ids, id) == ids.end()) ids.push_back(id);
}

}  // namespace

void replace_data(ModuleCore& core, const std::vector<RecordingLogEntry>& entries) {
    auto ids = core.standing.state().disposable_recordings;
    for (const auto id : core.files.listed_recordings()) add_once(ids, id);
    add_once(ids, core.standing.committed_recording_id());
    core.standing.set_disposable_recordings(std::move(ids));
    core.standing.forget_log();
    core.files.replace_recording_log(entries);
    core.set_log_recording_id(-1);
    core.standing.set_pending(PendingInstall::none);
}

SnapshotInstallation::SnapshotInstallation(ModuleCore& core, const Peer& source)
    : core_(core),
      member_(*find_member(core.members, source.id)),
      source_(*source.status),
      next_report_ns_(core.now_ns() + kNanosPerSecond) {
    const auto services = std::ssize(source_.snapshot) - 1;
    if (services != core_.ctx.service_count) {
        throw fatal_error(fmt::format(
            "member {} has {} services, but aeron.cluster.service.count is {} here. Give every "
            "member the same services",
            member_.id, services, core_.ctx.service_count));
    }
    core_.notify(fmt::format("copying the snapshot at position {} from member {}",
                             source_.snapshot.front().log_position, member_.id));
}

SnapshotInstallation::~SnapshotInstallation() {
    if (log_recording_) log_recording_->forget();
}

void SnapshotInstallation::on_signal(const archive::RecordingSignal& signal) {
    if (replication_) replication_->on_signal(signal);
}

bool SnapshotInstallation::poll() {
    report_progress();
    if (entries_.size() < source_.snapshot.size() && !copy_next_recording()) return false;
    // A snapshot at position 0 has seeded the cluster, whose log then starts like a new one.
    if (source_.snapshot.front().log_position > 0 && !start_log()) return false;
    replace_data(core_, entries_);
    return true;
}

/// Returns true when the last one is complete.
bool SnapshotInstallation::copy_next_recording() {
    auto entry = source_.snapshot[entries_.size()];
    if (!replication_) {
        const auto channels = member_replication_channels(core_.ctx.replication_channel,
                                                          member_.endpoints.archive_response);
        replication_.emplace(
            *core_.archive, *core_.aeron, core_.platform,
            ReplicationSource{
                .recording_id = entry.recording_id,
                .control_channel = wire::ChannelUri::parse(core_.ctx.leader_archive_control_channel)
                                       .destination(member_.endpoints.archive)
                                       .to_string(),
                .control_stream_id = core_.ctx.archive.control_request_stream_id,
                .response_channel = channels.response,
                .replication_channel = channels.replication},
            -1,
            std::max(core_.ctx.leader_heartbeat_timeout_ns, core_.ctx.archive.message_timeout_ns));
    }
    const bool has_ended = replication_->poll();
    stage(replication_->recording_id());
    if (!has_ended) return false;
    if (!replication_->is_complete()) {
        throw Error(fmt::format("the copy of recording {} ended before it was complete",
                                entry.recording_id),
                    kGenericError, Severity::warn);
    }
    entry.recording_id = replication_->recording_id();
    entries_.push_back(entry);
    copied_bytes_ += replication_->position();
    replication_.reset();
    return entries_.size() == source_.snapshot.size();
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
        log_publication_.begin(*core_.aeron, core_.aeron->async_add_exclusive_publication(
                                                 channel.to_string(), core_.ctx.log_stream_id));
        log_deadline_ns_ = core_.now_ns() + core_.ctx.archive.message_timeout_ns;
    }
    if (core_.now_ns() >= log_deadline_ns_) {
        throw TimeoutError("the archive did not start a new recording of the log");
    }
    const auto* publication = log_publication_.poll();
    if (publication == nullptr) return false;
    if (!log_recording_) {
        const auto channel = wire::add_session_id("aeron:ipc?alias=log", publication->session_id());
        log_recording_.emplace(*core_.aeron, *core_.archive);
        log_recording_->begin({.channel = with_cluster_alias(channel, core_.ctx.cluster_id),
                               .stream_id = core_.ctx.log_stream_id,
                               .session_id = publication->session_id(),
                               .position = snapshot.log_position});
    }
    if (!log_recording_->poll()) return false;
    stage(log_recording_->recording_id());
    entries_.push_back({.recording_id = log_recording_->recording_id(),
                        .leadership_term_id = snapshot.leadership_term_id,
                        .term_base_log_position = snapshot.term_base_log_position,
                        .timestamp = snapshot.timestamp});
    return true;
}

/// After a failure or a crash, the next attempt deletes what this one has copied.
void SnapshotInstallation::stage(std::int64_t recording_id) {
    auto ids = core_.standing.state().disposable_recordings;
    add_once(ids, recording_id);
    core_.standing.set_disposable_recordings(std::move(ids));
}

void SnapshotInstallation::report_progress() {
    if (!replication_ || core_.now_ns() < next_report_ns_) return;
    next_report_ns_ = core_.now_ns() + kNanosPerSecond;
    core_.notify(
        fmt::format("copying the snapshot from member {}: recording {} of {}, {} MiB so far",
                    member_.id, entries_.size() + 1, source_.snapshot.size(),
                    (copied_bytes_ + replication_->position()) >> 20));
}

}  // namespace tern::cluster
