#include "tern/cluster/consensus/install/snapshot_copy.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/log_channels.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

SnapshotCopy::SnapshotCopy(const ReplicaState& replica, MemberStanding& standing,
                           PageExchange& pages, const Peer& source)
    : replica_(replica),
      standing_(standing),
      pages_(pages),
      member_(*find_member(replica.members(), source.id)),
      lacks_stores_(source.status->has_store),
      originals_(source.status->snapshot),
      next_report_ns_(replica.now_ns() + kNanosPerSecond) {
    const auto services = std::ssize(originals_) - 1;
    if (services != replica_.ctx.service_count) {
        throw fatal_error(fmt::format(
            "member {} has {} services, but aeron.cluster.service.count is {} here. Give every "
            "member the same services",
            member_.id, services, replica_.ctx.service_count));
    }
    replica_.notify(fmt::format("copying the snapshot at position {} from member {}",
                                log_position(), member_.id));
}

void SnapshotCopy::on_signal(const archive::RecordingSignal& signal) {
    if (replication_) replication_->on_signal(signal);
}

bool SnapshotCopy::poll() { return copy_recordings() && copy_stores(); }

bool SnapshotCopy::copy_stores() {
    if (!lacks_stores_) return true;
    if (!stores_) {
        stores_.emplace(replica_.platform, pages_.source(member_.id),
                        StoreCopy::Spec{.cluster_directory = replica_.files.directory(),
                                        .position = log_position(),
                                        .reserve = replica_.ctx.low_storage_threshold});
    }
    lacks_stores_ = !stores_->poll();
    if (!lacks_stores_ || is_report_due()) {
        replica_.notify(fmt::format("{} the store from member {}: {}",
                                    lacks_stores_ ? "copying" : "copied", member_.id,
                                    stores_->describe()));
    }
    return !lacks_stores_;
}

bool SnapshotCopy::copy_recordings() {
    if (entries_.size() == originals_.size()) return true;
    if (!replication_) begin_next_recording();
    if (is_report_due()) {
        const auto bytes = copied_bytes_ + std::max<std::int64_t>(replication_->position(), 0);
        replica_.notify(
            fmt::format("copying the snapshot from member {}: recording {} of {}, {} MiB so far",
                        member_.id, entries_.size() + 1, originals_.size(), bytes >> 20));
    }
    const bool has_ended = replication_->poll();
    standing_.add_disposable_recording(replication_->recording_id());
    if (!has_ended) return false;
    auto entry = originals_[entries_.size()];
    if (!replication_->is_complete()) {
        throw Error(fmt::format("the copy of recording {} ended before it was complete",
                                entry.recording_id),
                    kGenericError, Severity::warn);
    }
    entry.recording_id = replication_->recording_id();
    entries_.push_back(entry);
    copied_bytes_ += replication_->position();
    replication_.reset();
    return entries_.size() == originals_.size();
}

void SnapshotCopy::begin_next_recording() {
    const auto& ctx = replica_.ctx;
    const auto channels =
        member_replication_channels(ctx.replication_channel, member_.endpoints.archive_response);
    replication_.emplace(
        *replica_.archive, *replica_.aeron, replica_.platform,
        ReplicationSource{
            .recording_id = originals_[entries_.size()].recording_id,
            .control_channel = wire::ChannelUri::parse(ctx.leader_archive_control_channel)
                                   .destination(member_.endpoints.archive)
                                   .to_string(),
            .control_stream_id = ctx.archive.control_request_stream_id,
            .response_channel = channels.response,
            .replication_channel = channels.replication},
        -1, std::max(ctx.leader_heartbeat_timeout_ns, ctx.archive.message_timeout_ns));
}

bool SnapshotCopy::is_report_due() {
    if (replica_.now_ns() < next_report_ns_) return false;
    next_report_ns_ = replica_.now_ns() + kNanosPerSecond;
    return true;
}

}  // namespace tern::cluster
