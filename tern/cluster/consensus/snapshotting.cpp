#include "tern/cluster/consensus/snapshotting.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

namespace {
/// The other members may need this many times the duration of this member's snapshot on top.
constexpr std::int64_t kSnapshotGraceFactor = 2;
constexpr std::int64_t kCheckpointCheckIntervalNs = 4 * kNanosPerMilli;
}  // namespace

int Snapshotting::poll(bool is_log_committed) {
    const int work = core_.state() == ModuleState::snapshot ? take() : 0;
    const int appended = append_taken(is_log_committed);
    release_toggle();
    return work + appended;
}

int Snapshotting::append_taken(bool is_log_committed) {
    if (taken_.empty() || !(is_log_committed || is_log_final())) return 0;
    // The services exit only after their checkpoints, and the module right after them.
    const bool is_due =
        core_.now_ns() >= next_checkpoint_check_ns_ && !core_.platform.clock.is_between_ticks();
    if (core_.snapshots.awaits_checkpoint() && !is_due && !termination_.is_pending()) return 0;
    next_checkpoint_check_ns_ = core_.now_ns() + kCheckpointCheckIntervalNs;
    int work = 0;
    for (; !taken_.empty() && !has_store_file(StoreFile::pending, taken_.front()); work = 1) {
        const Taken snapshot = std::move(taken_.front());
        taken_.erase(taken_.begin());
        core_.snapshots.on_checkpoint_written();
        attempt([&] { append_rows(snapshot); });
    }
    if (!taken_.empty()) core_.snapshots.on_checkpoint_pending();
    return work;
}

bool Snapshotting::has_store_file(StoreFile kind, const Taken& snapshot) const {
    if (planted(Fault::checkpoint_listed_early)) return false;
    return std::ranges::any_of(StoreDirectory::all(core_.platform.storage, core_.files.directory()),
                               [&](const StoreDirectory& directory) {
                                   return directory.at(kind, snapshot.log_position).has_value();
                               });
}

void Snapshotting::release_toggle() {
    if (!toggle_term_ || core_.snapshots.awaits_checkpoint()) return;
    if (std::exchange(toggle_term_, std::nullopt) == core_.term() && core_.role() == Role::leader &&
        !core_.is_electing())
        core_.toggle.release();
}

/// A failure is told; out of storage space ends the node.
void Snapshotting::attempt(const std::function<void()>& step) {
    try {
        step();
    } catch (const Error& failure) {
        core_.errors.event(fmt::format("failed to take snapshot: {}", failure.what()),
                           Severity::error);
        if (failure.severity() == Severity::fatal) {
            taker_.reset();
            core_.terminate_unexpectedly(failure.what());
        }
    }
}

int Snapshotting::take() {
    if (is_finished_) return resume() ? 1 : 0;
    if (core_.commit_position() < core_.snapshot_action().position)
        uncommitted_ns_ = core_.now_ns();
    if (taker_ != nullptr) {
        if (!poll_taker()) return 0;
        finish();
        return 1;
    }
    if (!core_.acks.is_reached(core_.snapshot_action().position.value())) return 0;
    begin();
    if (taker_ == nullptr) finish();
    return 1;
}

void Snapshotting::begin() {
    const auto acks = core_.acks.take();
    acks_.assign(acks.begin(), acks.end());
    bool all_taken = true;
    for (const auto& ack : acks_) {
        if (ack.relevant_id != -1) continue;
        all_taken = false;
        core_.errors.event(fmt::format("service={} failed to take snapshot", ack.service_id));
    }
    if (!all_taken) return;
    for (const auto& tracker : core_.trackers) {
        if (tracker.missed_messages() <= 0) continue;
        core_.errors.event(
            fmt::format("Follower has missed {} service message(s).  Please check service (id={}) "
                        "determinism around the use of Cluster::offer",
                        tracker.missed_messages(), tracker.service_id()),
            Severity::error);
    }
    const auto& action = core_.snapshot_action();
    auto messages = encode_module_snapshot(
        {.log_position = action.position.value(),
         .leadership_term_id = action.term.value(),
         .term_base_log_position =
             core_.base_of(action.term).value_or(rules::Position(kNullPosition)).value(),
         .time_unit = core_.ctx.time_unit,
         .app_version = core_.versions.app_version()},
        {core_.sessions, *core_.timers, core_.trackers});
    taker_ = std::make_unique<SnapshotTaker>(
        *core_.aeron, *core_.archive, core_.platform.clock,
        SnapshotTaker::Spec{.channel = core_.ctx.snapshot_channel,
                            .stream_id = core_.ctx.snapshot_stream_id,
                            .counter_timeout_ns = core_.ctx.archive.message_timeout_ns,
                            .messages = std::move(messages)});
}

/// True when it has ended, well or badly.
bool Snapshotting::poll_taker() {
    bool has_ended = true;
    attempt([&] {
        try {
            has_ended = taker_->poll();
        } catch (const AgentTermination&) {
            throw;
        } catch (const Error& failure) {
            // A follower that catches up can fill its disk before it reaches a snapshot. With
            // retention, it frees space again (CON-28.2), so that is not fatal.
            if (core_.ctx.retained_snapshots > 0 && !planted(Fault::full_disk_at_snapshot_fatal))
                throw Error(failure.what());
            throw;
        }
        if (has_ended) keep();
    });
    if (has_ended) taker_.reset();
    return has_ended;
}

void Snapshotting::keep() {
    const auto& action = core_.snapshot_action();
    const auto base = core_.base_of(action.term);
    if (!base) throw Error(fmt::format("unknown leadershipTermId={}", action.term));
    taken_.push_back({.recording_id = taker_->recording_id(),
                      .leadership_term_id = action.term.value(),
                      .term_base_log_position = base->value(),
                      .log_position = action.position.value(),
                      .timestamp = acks_.empty() ? core_.cluster_time() : acks_.back().timestamp,
                      .acks = std::exchange(acks_, {})});
    const auto duration_ns = core_.now_ns() - core_.snapshot_action().begin_ns;
    core_.counters.at(ModuleCounter::max_snapshot_duration).propose_max(duration_ns);
    if (duration_ns > core_.ctx.total_snapshot_threshold_ns) {
        core_.counters.at(ModuleCounter::snapshot_threshold_exceeded).increment();
    }
}

/// As far as it is committed: a term begins with an entry that a quorum has with the term's row.
bool Snapshotting::is_log_final() const {
    if (planted(Fault::snapshot_listed_at_once)) return true;
    return !core_.is_electing() && core_.commit_position() > core_.base_of(core_.term());
}

void Snapshotting::append_rows(const Taken& snapshot) {
    if (has_store_file(StoreFile::failed, snapshot)) {
        count_failure();
        throw Error("a store could not write its checkpoint. The service has logged the cause");
    }
    auto& log = core_.files.recording_log();
    const auto append = [&](std::int64_t recording_id, std::int32_t service_id) {
        log.append_snapshot(recording_id, snapshot.leadership_term_id,
                            snapshot.term_base_log_position, snapshot.log_position,
                            snapshot.timestamp, service_id);
    };
    // The module's row comes last: it is what makes the set one.
    for (auto ack = snapshot.acks.rbegin(); ack != snapshot.acks.rend(); ++ack) {
        append(ack->relevant_id, ack->service_id);
    }
    append(snapshot.recording_id, kConsensusModuleServiceId);
    log.force();
    core_.snapshots.on_own_listed(snapshot.log_position);
    core_.counters.at(ModuleCounter::snapshot_count).increment();
}

void Snapshotting::count_failure() {
    failures_ = failures() + 1;
    listed_at_failure_ = core_.snapshots.count();
}

void Snapshotting::finish() {
    const bool is_taken =
        !taken_.empty() && taken_.back().log_position == core_.snapshot_action().position.value();
    if (!is_taken) count_failure();
    is_finished_ = true;
    static_cast<void>(resume());
}

/// A shutdown waits here for the checkpoint, so that it can report whether its snapshot is listed.
bool Snapshotting::resume() {
    append_taken();  // before the toggle says that it is done
    if (termination_.is_pending() && core_.snapshots.awaits_checkpoint() && is_log_final())
        return false;
    is_finished_ = false;
    const auto now_ns = core_.now_ns();
    core_.sessions.refresh_activity(now_ns);
    const auto duration_ns = now_ns - std::max(core_.snapshot_action().begin_ns, uncommitted_ns_);
    if (!core_.snapshot_action().is_delegated) {
        core_.grant_snapshot_grace(now_ns + kSnapshotGraceFactor * duration_ns);
    }
    // A follower may know of the shutdown while it is still taking an earlier snapshot. It returns
    // to its log, and terminates when it has applied that up to the final position.
    const bool is_last =
        core_.role() == Role::leader || planted(Fault::lagging_follower_never_exits);
    if (termination_.is_pending() && is_last) {
        termination_.start_timeout(now_ns);
        termination_.stop_work();
        return true;
    }
    core_.end_snapshot();
    if (core_.role() == Role::leader && !core_.is_electing()) toggle_term_ = core_.term();
    release_toggle();
    return true;
}

}  // namespace tern::cluster
