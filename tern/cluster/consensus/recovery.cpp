#include "tern/cluster/consensus/recovery.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/cluster/archive_refusal.hpp"
#include "tern/cluster/consensus/log_channels.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::cluster {

namespace {
/// Looked through for one that recording.log should know.
constexpr std::int32_t kMaxLogRecordings = 1 << 16;
}  // namespace

Recovery::Recovery(ReplicaState& core, LogCheck check_log)
    : core_(core), check_log_(std::move(check_log)) {
    if (const auto* term = core_.files.recording_log().find_last_term()) {
        request_id_ = core_.archive->stop_recording_by_identity(term->recording_id);
    } else if (!core_.ctx.is_new_log_allowed && !core_.ctx.delete_directory_on_start &&
               !is_seeded() && (core_.is_single_member() || core_.files.recording_log().is_new())) {
        begin_look_for_lost_log();
    }
}

/// Made from a snapshot by an operator, who has given up the log: nobody else has one at 0.
bool Recovery::is_seeded() const {
    const auto snapshots = core_.files.recording_log().latest_snapshots(core_.ctx.service_count);
    return !snapshots.empty() && snapshots.front().log_position == 0;
}

Recovery::~Recovery() {
    if (request_id_ != -1) core_.archive->abandon(request_id_);
}

bool Recovery::poll_plan() {
    if (state_ < State::planned) (void)poll();
    return state_ >= State::planned;
}

bool Recovery::poll() {
    switch (state_) {
        case State::stop_stale_recording:
            stop_stale_recording();
            break;
        case State::look_for_lost_log:
            look_for_lost_log();
            break;
        case State::plan:
            make_plan();
            break;
        case State::planned:
            begin_recovery_counter();
            state_ = State::await_recovery_counter;
            break;
        case State::await_recovery_counter:
            await_recovery_counter();
            break;
        case State::load_snapshot:
            load_snapshot();
            break;
        case State::await_services:
            await_services();
            break;
        case State::done:
            break;
    }
    return state_ == State::done;
}

/// A module killed before may have left its log being recorded by a surviving archive.
void Recovery::stop_stale_recording() {
    if (request_id_ != -1) {
        const auto outcome = core_.archive->take_outcome(request_id_);
        if (!outcome) return;
        request_id_ = -1;
        if (!outcome->ok() && !is_unknown_recording(*outcome)) {
            throw Error("failed to stop a stale recording: " + outcome->message);
        }
    }
    begin_plan();
}

/// A log without a cluster id in its alias is cluster 0's, or was recorded by Aeron or an earlier
/// release. Another cluster claims it only if its directory has taken part in an election.
bool Recovery::may_be_own(const archive::RecordingDescriptor& log) const {
    const auto cluster_id = cluster_id_in_alias(log.original_channel);
    return cluster_id == core_.ctx.cluster_id ||
           (cluster_id == 0 && core_.files.node_state().candidate_term_id() >= 0);
}

void Recovery::begin_look_for_lost_log() {
    request_id_ = core_.archive->list_recordings_for_uri(
        0, kMaxLogRecordings, "alias=log", core_.ctx.log_stream_id,
        [this](const archive::RecordingDescriptor& descriptor) {
            if (descriptor.stop_position != descriptor.start_position && may_be_own(descriptor)) {
                lost_log_ = descriptor;
            }
        });
    state_ = State::look_for_lost_log;
}

void Recovery::look_for_lost_log() {
    const auto outcome = core_.archive->take_outcome(request_id_);
    if (!outcome) return;
    request_id_ = -1;
    if (!outcome->ok()) throw Error("failed to look for logs in the archive: " + outcome->message);
    if (lost_log_) {
        core_.files.recording_log().discard_new();
        throw UnlistedLog(
            fmt::format("recording.log in {} lists no log, but the archive has one: recording {}, "
                        "stream {}, positions {} to {}. Starting now would ignore it. If it is "
                        "this member's log, restore recording.log from a copy. If it belongs to "
                        "another cluster, or to start with an empty log, set "
                        "tern.cluster.new.log=true, which deletes nothing",
                        core_.ctx.cluster_directory, lost_log_->recording_id, lost_log_->stream_id,
                        lost_log_->start_position, lost_log_->stop_position),
            kGenericError, Severity::fatal);
    }
    begin_plan();
}

void Recovery::begin_plan() {
    query_.emplace(*core_.archive, core_.files.recording_log(), core_.ctx.service_count, -1,
                   core_.now_ns() + core_.ctx.leader_heartbeat_timeout_ns, check_log_);
    state_ = State::plan;
}

void Recovery::make_plan() {
    if (!query_->poll(core_.now_ns())) return;
    plan_ = query_->plan();
    extent_ = query_->extent().value_or(LogRecordingExtent{});
    query_.reset();
    check_log_reaches_snapshot();
    if (plan_.log) core_.use_log_recording(plan_.log->recording_id);
    state_ = State::planned;
}

/// After a power failure, or with an old copy of the archive, it may not.
void Recovery::check_log_reaches_snapshot() const {
    if (!plan_.log || plan_.snapshots.empty()) return;
    const auto snapshot_position = plan_.snapshots.front().log_position;
    if (plan_.log->stop_position >= snapshot_position) return;
    if (!core_.is_single_member()) {
        throw DamagedData(
            fmt::format("the log ends at position {}, before the latest snapshot at {}",
                        plan_.log->stop_position, snapshot_position));
    }
    throw Error(
        fmt::format(
            "the log, which is recording {} in the archive, ends at position {}, before the latest "
            "snapshot at {}. Restore the archive from a copy that has both. Otherwise that "
            "snapshot is the only copy of the missing entries: back up both directories, and run "
            "cluster-tool seed-recording-log-from-snapshot to continue from it",
            plan_.log->recording_id, plan_.log->stop_position, snapshot_position),
        kGenericError, Severity::fatal);
}

void Recovery::begin_recovery_counter() {
    memory::RecoveryStateKey key{.leadership_term_id = core_.term().value(),
                                 .log_position = 0,
                                 .timestamp = 0,
                                 .cluster_id = core_.ctx.cluster_id,
                                 .snapshot_recording_ids = {}};
    std::vector<std::int64_t> ids;
    if (!plan_.snapshots.empty()) {
        const auto& module = plan_.snapshots.front();
        key.leadership_term_id = module.leadership_term_id;
        key.log_position = module.log_position;
        key.timestamp = module.timestamp;
        for (std::size_t i = 1; i < plan_.snapshots.size(); ++i) {
            ids.push_back(plan_.snapshots[i].recording_id);
        }
        key.snapshot_recording_ids = ids;
    }
    const auto label =
        fmt::format("Cluster recovery: leadershipTermId={} logPosition={} clusterId={}",
                    key.leadership_term_id, key.log_position, key.cluster_id);
    recovery_counter_.begin(*core_.aeron, core_.aeron->async_add_counter(
                                              memory::counter_type::kClusterRecoveryState,
                                              memory::recovery_state_key(key).bytes(), label));
}

void Recovery::await_recovery_counter() {
    if (recovery_counter_.poll() == nullptr) return;
    if (plan_.snapshots.empty()) {
        state_ = State::await_services;
        return;
    }
    const SnapshotIdentity own{.time_unit = core_.ctx.time_unit,
                               .app_version = core_.ctx.app_version};
    loader_ = std::make_unique<SnapshotLoader>(
        *core_.aeron, *core_.archive, plan_.snapshots.front().recording_id,
        core_.ctx.replay_channel, core_.ctx.replay_stream_id,
        ModuleSnapshotReader(own, {core_.sessions, *core_.timers, core_.trackers}));
    state_ = State::load_snapshot;
}

void Recovery::load_snapshot() {
    if (!loader_->poll()) return;
    snapshot_app_version_ = loader_->reader().app_version();
    loader_.reset();
    const auto& snapshot = plan_.snapshots.front();
    core_.timers->set_current_time(core_.cluster_time());
    core_.on_snapshot_loaded(rules::Term(snapshot.leadership_term_id),
                             rules::Position(snapshot.log_position));
    state_ = State::await_services;
}

void Recovery::await_services() {
    if (!core_.acks.is_reached(core_.commit_position().value())) return;
    bool all_started = true;
    for (const auto& ack : core_.acks.take()) {
        service_client_ids_.push_back(ack.relevant_id);
        if (ack.relevant_id != -1) continue;
        all_started = false;
        core_.errors.event(
            fmt::format("service={} failed to start clustered service", ack.service_id));
    }
    recovery_counter_.close();
    if (!all_started) throw AgentTermination("failed to start clustered service(s)", false);
    check_services_are_there();
    core_.versions.on_services_started(snapshot_app_version_);
    if (const auto conflict = core_.reports.find_conflict(); !conflict.empty())
        throw fatal_error("this member's services could apply different calls, because " +
                          conflict);
    state_ = State::done;
}

/// The first may have gone while the last was starting, when nobody watched their clients yet.
void Recovery::check_services_are_there() const {
    const auto& counters = core_.aeron->counters_reader();
    auto missing = service_client_ids_;
    counters.for_each([&](std::int32_t id) {
        if (counters.type_id(id) != memory::counter_type::kClientHeartbeat) return;
        std::ranges::replace(missing, counters.registration_id(id), kNullPosition);
    });
    for (std::size_t service_id = 0; service_id < missing.size(); ++service_id) {
        if (missing[service_id] != kNullPosition) {
            throw Error(service_has_gone(static_cast<std::int64_t>(service_id)));
        }
    }
}

}  // namespace tern::cluster
