#include "tern/cluster/consensus/replication/log_replication.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/archive/replication_channels.hpp"
#include "tern/base/error.hpp"
#include "tern/cluster/archive_refusal.hpp"
#include "tern/cluster/consensus/log_channels.hpp"
#include "tern/cluster/recording_counter.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace {

/// Of RecordingSignal.
constexpr std::int32_t kSignalReplicateEnd = 7;

archive::ReplicationParams replication_params(const ReplicaState& replica,
                                              const ClusterMember& leader,
                                              std::int64_t stop_position) {
    auto channels = member_replication_channels(replica.ctx.replication_channel,
                                                leader.endpoints.archive_response);
    return {
        .destination_recording_id = replica.log_recording_id(),
        .stop_position = stop_position,
        // The log is empty after a snapshot was installed, and must never end before that snapshot.
        .replication_channel = wire::ChannelUri::parse(channels.replication)
                                   .put_bool(archive::kKeepPositionKey, true)
                                   .to_string(),
        .source_response_channel = std::move(channels.response),
        // Correlation ids begin anew with the driver: one could be that of a replay before a
        // restart, which still lingers at the leader.
        .replication_session_id = static_cast<std::int32_t>(replica.platform.random.next_u64())};
}

}  // namespace

LogReplication::LogReplication(const ReplicaState& replica, const ClusterMember& leader,
                               std::int64_t leader_recording_id, std::int64_t position,
                               std::int64_t stop_position)
    : replica_(replica),
      request_id_(replica.archive->replicate(
          leader_recording_id, replica.ctx.archive.control_request_stream_id,
          wire::ChannelUri::parse(replica.ctx.leader_archive_control_channel)
              .destination(leader.endpoints.archive)
              .to_string(),
          replication_params(replica, leader, stop_position))),
      recording_id_(replica.log_recording_id()),
      progress_ns_(replica.now_ns()),
      first_position_(position) {}

LogReplication::~LogReplication() {
    auto& archive = *replica_.archive;
    if (request_id_ != -1) archive.abandon(request_id_);
    if (has_ended_ || replication_id_ == -1 || !archive.is_connected()) return;
    try {
        archive.abandon(archive.stop_replication(replication_id_));
    } catch (const Error&) {  // too many requests are pending: it ends by itself
    }
}

void LogReplication::on_signal(const archive::RecordingSignal& signal) {
    if (state_ != State::await_answer) {
        handle(signal);
    } else if (early_.size() < kMaxEarlySignals) {
        early_.push_back(signal);
    }
}

void LogReplication::handle(const archive::RecordingSignal& signal) {
    if (signal.correlation_id != replication_id_) return;
    if (signal.recording_id != -1) recording_id_ = signal.recording_id;
    if (signal.signal == kSignalReplicateEnd) has_ended_ = true;
}

bool LogReplication::poll() {
    switch (state_) {
        case State::await_answer:
            begin();
            break;
        case State::run:
            watch();
            break;
        case State::await_end:
            await_end();
            break;
        case State::done:
            break;
    }
    return state_ == State::done;
}

void LogReplication::begin() {
    const auto outcome = replica_.archive->take_outcome(request_id_);
    if (!outcome) return;
    request_id_ = -1;
    if (!outcome->ok()) throw archive_refusal("failed to replicate the log", *outcome);
    replication_id_ = outcome->relevant_id;
    state_ = State::run;
    for (const auto& signal : early_) handle(signal);
}

/// Both archives have to find each other first: one that is given up earlier than that takes, on a
/// busy machine, is given up each time.
std::int64_t LogReplication::patience_ns() const {
    const auto heartbeat_ns = replica_.ctx.leader_heartbeat_timeout_ns;
    return position_ > 0 ? heartbeat_ns
                         : std::max(heartbeat_ns, replica_.ctx.archive.message_timeout_ns);
}

void LogReplication::watch() {
    const auto now_ns = replica_.now_ns();
    const auto& counters = replica_.aeron->counters_reader();
    const auto counter =
        RecordingCounter::find_recording(counters, recording_id_, replica_.archive->archive_id());
    const auto position = counter ? counter->position(counters) : std::nullopt;
    if (position && *position > position_) {
        position_ = *position;
        progress_ns_ = now_ns;
    }
    if (has_ended_) {
        if (recording_id_ == -1) throw Error("log replication ended before it created a recording");
        state_ = State::await_end;
    } else if (now_ns - progress_ns_ >= patience_ns()) {
        throw Error(fmt::format("log replication has not progressed: position={}", position_),
                    kGenericError, Severity::warn);
    }
}

/// The recording may stop a moment after the replication has ended.
void LogReplication::await_end() {
    if (request_id_ == -1) request_id_ = replica_.archive->get_stop_position(recording_id_);
    const auto outcome = replica_.archive->take_outcome(request_id_);
    if (!outcome) return;
    request_id_ = -1;
    if (!outcome->ok())
        throw archive_refusal("failed to get the stop position of the replicated log", *outcome);
    if (outcome->relevant_id != kNullPosition && outcome->relevant_id <= first_position_) {
        // Whoever asked again at once would ask without end.
        throw Error(
            fmt::format("log replication copied nothing after position {}", first_position_),
            kGenericError, Severity::warn);
    }
    if (outcome->relevant_id != kNullPosition) {
        position_ = outcome->relevant_id;
        state_ = State::done;
    } else if (replica_.now_ns() - progress_ns_ >= replica_.ctx.leader_heartbeat_timeout_ns) {
        throw Error("log replication failed to stop", kGenericError, Severity::warn);
    }
}

}  // namespace tern::cluster
