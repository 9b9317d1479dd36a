#include "tern/cluster/consensus/roles/leader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

namespace {
/// Between two looks at all sessions.
constexpr std::int64_t kSessionCheckIntervalNs = 10'000'000;
/// A stop waits at most this long for the verdict on the last outcomes.
constexpr std::int64_t kSettleTimeoutNs = 500 * kNanosPerMilli;
/// A longer write means a load under which the followers should receive the next entries meanwhile.
constexpr std::int64_t kMaxAwaitedWriteLength = std::int64_t{16} * 1024;
}  // namespace

int Leader::work() {
    if (is_log_lost()) return on_log_lost();
    int work = may_log_outcomes() ? core_.changes.poll(core_.log_publisher, core_.term().value(),
                                                       core_.cluster_time())
                                  : 0;
    if (is_draining_ && core_.outcomes.is_covered() && !transfer_.is_handing_over() &&
        !core_.is_resigning())
        work += check_control_toggle();
    if (core_.state() == ModuleState::active && !is_aborting_ && !is_stopping_ &&
        !transfer_.is_handing_over() && !changes_.is_pausing())
        work += append();
    if (may_log_outcomes())
        work += core_.outcomes.poll(settling_since_ns_ || transfer_.is_handing_over());
    if (core_.state() == ModuleState::terminating && dispatcher_.may_exit(core_.now_ns()))
        work = termination_.work();
    work += core_.update_leader_position();
    const auto is_paused = [this] { return transfer_.is_handing_over() || changes_.is_pausing(); };
    if (!is_paused()) return work;
    if (transfer_.is_handing_over()) transfer_.poll();
    if (changes_.is_pausing()) changes_.poll();
    return is_paused() ? work : work + 1;  // Commands may have been waiting.
}

/// A suspended cluster still logs verdicts, because responses may be waiting for one.
bool Leader::may_log_outcomes() const {
    return core_.may_apply() && !core_.is_election_due() && !changes_.is_pausing() &&
           !core_.is_resigning() && !termination_.is_pending();
}

bool Leader::settle_outcomes() {
    if (!settling_since_ns_) settling_since_ns_ = core_.now_ns();
    core_.outcomes.tick();
    return !may_log_outcomes() || (core_.outcomes.is_settled() && are_changes_committed()) ||
           core_.now_ns() - *settling_since_ns_ >= kSettleTimeoutNs;
}

bool Leader::are_changes_committed() const {
    return !core_.outcomes.logs_changes() ||
           (core_.outcomes.is_covered() && core_.commit_position() >= core_.published_position());
}

bool Leader::awaits_service() const {
    return is_draining_ || core_.outcomes.awaits_changes_format() ||
           (core_.outcomes.logs_changes() && core_.changes.is_behind(core_.log_publisher));
}

bool Leader::prepare_to_stop() {
    is_stopping_ = true;
    return settle_outcomes();
}

ChangeAnswer Leader::set_limit(const ControlRequest& request) {
    if (!may_log_outcomes() || transfer_.is_handing_over())
        return {ChangeState::waiting, "the leader is busy with another request"};
    return core_.outcomes.set_limit(request);
}

int Leader::append() {
    if (full_since_ns_) {
        ingress_.poll_connect();
        return ingress_.is_refusing() ? ingress_.poll() : 0;
    }
    if (awaits_service()) return 0;
    has_appended_ = true;
    int work = core_.outcomes.continue_backfill() ? 1 : 0;
    const bool are_events_full = (core_.reports.full_tables() & full_table::kEvents) != 0 &&
                                 !planted(Fault::full_events_ignored);
    if (!are_events_full) work += append_own_entries();
    ingress_.set_events_full(are_events_full);
    ingress_.poll_connect();
    if (transfer_.holds_commands() || awaits_own_write()) return work;
    const int commands = ingress_.poll();
    is_ingress_drained_ = commands == 0;
    return work + commands;
}

int Leader::append_own_entries() {
    const auto timestamp = core_.cluster_time();
    const auto paced = [&](const auto& append_entry) -> std::optional<std::int64_t> {
        if (!core_.reports.are_complete() || !core_.reports.has_events() ||
            planted(Fault::timers_run_ahead))
            return append_entry();
        const auto committed = core_.commit_position().value();
        if (!own_entries_.has_room([&] { return core_.serving.applied_position(committed); }))
            return std::nullopt;
        const auto position = append_entry();
        if (position) own_entries_.on_appended(*position);
        return position;
    };
    int work = core_.timers->poll(timestamp, [&](std::int64_t id, std::int64_t deadline) {
        // A timer that was loaded from a snapshot or restored was requested before this term.
        const auto requested_by =
            std::max(core_.timers->requested_by(id), core_.term_base_position());
        const auto position = paced([&] {
            return core_.log_publisher.append_timer(id, core_.term().value(), timestamp,
                                                    requested_by);
        });
        if (position) core_.on_timer_appended(rules::Position(*position), {id, deadline});
        return position.has_value();
    });
    if (work == 0) await_next_timer(timestamp);
    for (auto& tracker : core_.trackers) {
        work += tracker.append([&](std::int64_t message_id, ConstBytes payload) {
            return paced([&] { return append_service_message(message_id, payload, timestamp); });
        });
    }
    return work;
}

/// No new command can be committed before the write in progress has finished. Those that arrive
/// meanwhile are therefore appended together afterwards, and share one datagram to each follower.
/// A tick reads the ingress in any case, so a stalled disk delays no keepalive.
bool Leader::awaits_own_write() const {
    if (!is_ingress_drained_ || !core_.platform.clock.is_between_ticks() ||
        planted(Fault::commands_sent_singly))
        return false;
    const auto published = core_.published_position();
    const auto unrecorded = published.value() - core_.append_position().value_or(published).value();
    return unrecorded > 0 && unrecorded <= kMaxAwaitedWriteLength;
}

/// The module has a duty cycle at every tick, so later timers need no deadline yet.
void Leader::await_next_timer(std::int64_t timestamp) const {
    using platform::Ticks;
    Ticks* const ticks = core_.timers->size() > 0 ? core_.platform.clock.ticks() : nullptr;
    if (ticks == nullptr) return;
    const auto now_ns = core_.now_ns();
    const auto tick_ns = ticks->is_active(now_ns + Ticks::kActiveIntervalNs)
                             ? Ticks::kActiveIntervalNs
                             : Ticks::kQuietIntervalNs;
    const auto unit_ns = nanos_per(core_.ctx.time_unit);
    const auto limit = timestamp + tick_ns / unit_ns + 1;
    const auto deadline = std::max(core_.timers->next_deadline(limit), timestamp);
    if (deadline >= limit) return;
    const auto left_ns = deadline * unit_ns - core_.platform.clock.epoch_ns();
    ticks->wake_by(now_ns + (deadline > timestamp ? left_ns : Ticks::kRetryNs));
}

/// A message that the log cannot take is skipped, because it would block all that follow it.
std::optional<std::int64_t> Leader::append_service_message(std::int64_t message_id,
                                                           ConstBytes payload,
                                                           std::int64_t timestamp) {
    auto& log = core_.log_publisher;
    if (payload.size() <= log.max_payload_length()) {
        return log.append_message(message_id, core_.term().value(), timestamp, payload);
    }
    core_.errors.event(
        fmt::format("a message of service {} was dropped: {}",
                    PendingServiceMessageTracker::service_id_of(message_id), log.describe_limit()),
        Severity::error);
    return log.position();
}

/// What was appended is committed when it is recorded. That the recording has ended is looked for:
/// the archive tells it once, and that may have been before the election was over. Nothing more
/// needs to be recorded when all is committed and nothing will be appended.
bool Leader::is_log_lost() const {
    if (core_.append_position()) return false;
    return core_.may_apply() || core_.commit_position() < core_.published_position();
}

int Leader::on_log_lost() {
    constexpr const char* kWhat = "log recording has ended";
    // Services were told a position that they will never reach.
    if (core_.state() == ModuleState::terminating) core_.terminate_unexpectedly(kWhat);
    core_.enter_election(kWhat);
    return 1;
}

int Leader::slow_tick(const ClusterNow& now) {
    check_disk(now.monotonic_ns);
    if (core_.is_resigning()) return 0;
    transfer_.poll();
    if (!transfer_.is_handing_over()) raise_.poll();
    core_.outcomes.tick();
    if (transfer_.is_handing_over()) return 0;
    if (core_.ctx.raises_level_alone && core_.is_single_member() && core_.term().value() == 0)
        (void)changes_.on_request({.change = std::to_underlying(Operation::raise_level)});
    snapshots_.poll(now);
    if (core_.state() == ModuleState::active && core_.fitness.space().can_take_snapshot() &&
        !core_.snapshots.awaits_checkpoint() && core_.outcomes.take_snapshot_request())
        set_toggle(ControlToggle::snapshot);
    int work = core_.snapshots.awaits_checkpoint() ? 0 : check_control_toggle();
    if (core_.state() == ModuleState::active && may_log_outcomes() && !is_draining_ &&
        !is_aborting_ && !is_stopping_ && core_.fitness.space().can_take_snapshot())
        work += eraser_.poll();
    core_.leader_log()->poll_destinations(now.monotonic_ns, core_.errors);
    check_quorum(now.monotonic_ns);
    check_space(now.monotonic_ns);
    // No client's silence counts while a slow service keeps the ingress from being read.
    if (std::exchange(has_appended_, false) || !awaits_service()) appended_ns_ = now.monotonic_ns;
    if (now.monotonic_ns - appended_ns_ > core_.ctx.session_timeout_ns / 4)
        core_.sessions.refresh_activity(now.monotonic_ns);
    if (core_.state() == ModuleState::active && core_.has_quorum() && !is_draining_) {
        // After this much silence a successor may have been elected, and clients ask every member.
        const auto silence_ns = core_.ctx.suspicion_timeout_ns;
        const bool may_accept = silence_ns == 0 || core_.is_single_member() ||
                                has_active_quorum(core_.voters(), now.monotonic_ns, silence_ns) ||
                                planted(Fault::deposed_leader_accepts_clients);
        work += may_accept ? core_.sessions.process_pending(now) : core_.sessions.warn_pending(now);
        // All of them: not in each tick while many are being opened.
        if (now.monotonic_ns >= session_check_deadline_ns_) {
            const int checked = core_.sessions.check_sessions(now);
            session_check_deadline_ns_ =
                now.monotonic_ns + (checked > 0 ? 1 : kSessionCheckIntervalNs);
            work += checked;
        }
    }
    return work;
}

/// A leader steps down when it has lost its quorum, or when its log no longer reaches one. It needs
/// no quorum to finish a snapshot or a termination that is already committed.
void Leader::check_quorum(std::int64_t now_ns) {
    const auto timeout_ns = core_.ctx.leader_heartbeat_timeout_ns;
    const auto log_position = core_.published_position();
    const auto recorded_by_quorum = std::min(core_.quorum_position(now_ns),
                                             core_.append_position().value_or(rules::Position(0)));
    const bool is_stalled = stall_.is_stalled({.now_ns = now_ns,
                                               .quorum_position = recorded_by_quorum.value(),
                                               .log_position = log_position.value()},
                                              core_.voters());
    const bool needs_quorum = core_.may_apply() || core_.commit_position() < log_position;
    if (core_.is_single_member() || !needs_quorum || core_.is_in_snapshot_grace()) return;
    const bool can_be_replaced =
        core_.ctx.appointed_leader_id == -1 || planted(Fault::appointed_leader_steps_down);
    if (!core_.has_quorum()) {
        if (!planted(Fault::lone_leader_stays)) core_.enter_election("inactive follower quorum");
    } else if (is_stalled && core_.commit_position() < log_position && can_be_replaced) {
        core_.stand_aside();
        core_.enter_election(fmt::format(
            "the leader steps down: its log has not been committed beyond position {} for {} ms, "
            "although its followers respond. Check the MTU of its network path and its disk",
            core_.commit_position(), timeout_ns / kNanosPerMilli));
    }
}

bool Leader::has_fitter_quorum(std::int64_t now_ns, const auto& is_ahead) const {
    auto stalled = core_.conditions.own();
    stalled.impairments |= impairment::kSlowDisk;
    const auto count = std::ranges::count_if(core_.voters(), [&](const ClusterMember& member) {
        return member.id != core_.ctx.member_id && is_ahead(member) &&
               member.is_active(now_ns, core_.ctx.suspicion_timeout_ns) &&
               core_.conditions.of(member.id).rank() < stalled.rank();
    });
    return std::cmp_greater_equal(count, core_.standing.peers().quorum());
}

bool Leader::is_recording_stalled(std::int64_t now_ns) {
    const auto recorded = core_.append_position().value_or(recorded_);
    const auto has_more = [&](const ClusterMember& member) {
        return member.progress.match() > recorded;
    };
    if (std::exchange(recorded_, recorded) != recorded || core_.is_in_snapshot_grace() ||
        !has_fitter_quorum(now_ns, has_more))
        disk_kept_up_ns_ = now_ns;
    return now_ns - disk_kept_up_ns_ >= core_.ctx.suspicion_timeout_ns;
}

/// The leader gets three times as long as a quorum needed to store and verify the same snapshot,
/// and at least a heartbeat timeout more.
bool Leader::is_snapshot_stalled(std::int64_t now_ns) {
    const auto& action = core_.snapshot_action();
    const auto has_finished = [&](const ClusterMember& member) {
        const auto& status = core_.standing.peers().find(member.id)->status;
        return status && status->digest.position >= action.position.value();
    };
    if (core_.state() != ModuleState::snapshot || !has_fitter_quorum(now_ns, has_finished))
        snapshot_kept_up_ns_ = now_ns;
    return now_ns - snapshot_kept_up_ns_ >= std::max(core_.ctx.leader_heartbeat_timeout_ns,
                                                     2 * (snapshot_kept_up_ns_ - action.begin_ns));
}

/// A transfer would have to commit the log, which needs this disk. So the leader announces its
/// resignation, and leaves one tick later, when its driver has sent that.
void Leader::check_disk(std::int64_t now_ns) {
    if (core_.is_resigning()) {
        core_.stand_aside();
        return core_.enter_election("the leader's disk has stalled", -1, true);
    }
    if (core_.ctx.suspicion_timeout_ns == 0 || core_.ctx.appointed_leader_id != -1 ||
        termination_.is_pending() || planted(Fault::slow_disk_keeps_leading))
        return;
    if (!is_recording_stalled(now_ns) && !is_snapshot_stalled(now_ns)) return;
    core_.suspicions.abandon(core_.term());
    core_.fitness.on_disk_stall();
}

/// Commands first wait, because a deletion or a fitter leader may soon make room for them.
void Leader::check_space(std::int64_t now_ns) {
    const auto has_room = [&](const ClusterMember& member) {
        return (core_.conditions.of(member.id).impairments & impairment::kDiskFull) == 0;
    };
    if ((has_room(core_.own_member()) &&
         std::cmp_greater_equal(std::ranges::count_if(core_.voters(), has_room),
                                core_.standing.peers().quorum())) ||
        planted(Fault::full_disk_takes_commands)) {
        full_since_ns_.reset();
    } else if (!full_since_ns_) {
        full_since_ns_ = now_ns;
    }
    const auto wait_ns =
        std::min(2 * core_.ctx.leader_heartbeat_timeout_ns, core_.ctx.session_timeout_ns / 2);
    ingress_.set_refusing(full_since_ns_ && now_ns - *full_since_ns_ >= wait_ns);
}

bool Leader::append_action(msg::ClusterAction action, std::int32_t flags) {
    // A snapshot cannot hold entries that have no outcome yet.
    is_draining_ = action == msg::ClusterAction::snapshot && !core_.outcomes.is_covered() &&
                   !planted(Fault::snapshot_before_changes);
    if (is_draining_) return false;
    const auto position = core_.log_publisher.append_cluster_action(
        action, flags, core_.term().value(), core_.term_base_position(), core_.cluster_time());
    if (!position) return false;
    if (flags == kActionFlagsStandbySnapshot) return true;
    core_.on_action_appended(rules::Position(*position));
    if (action == msg::ClusterAction::snapshot) {
        core_.begin_snapshot(core_.term(), rules::Position(*position));
    }
    return true;
}

LeaderFacts Leader::facts() const {
    const auto latest = core_.files.recording_log().latest_snapshots(core_.ctx.service_count);
    return {.state = core_.state(),
            .is_toggle_pending = core_.counters.at(ModuleCounter::control_toggle).get() !=
                                 std::to_underlying(ControlToggle::neutral),
            .end_position = core_.published_position().value(),
            .commit_position = core_.commit_position().value(),
            .snapshot_position = latest.empty() ? -1 : latest.front().log_position};
}

ChangeAnswer Leader::change_membership(const ControlRequest& request) {
    return changes_.on_request({.member_id = request.number,
                                .change = std::to_underlying(request.operation),
                                .endpoints = request.endpoints});
}

int Leader::check_control_toggle() {
    is_draining_ = false;
    const auto value = core_.counters.at(ModuleCounter::control_toggle).get();
    const auto toggle = parse_control_toggle(value);
    if (!toggle) {
        core_.toggle.release();
        throw Error(fmt::format("invalid toggle value: {}", value));
    }
    if (core_.toggle.is_set_by_tool(*toggle)) dispatcher_.on_toggle(*toggle);
    if (*toggle == ControlToggle::resume && core_.state() == ModuleState::active) {
        core_.toggle.release();  // it would block every later request
    }
    is_aborting_ = core_.state() == ModuleState::active &&
                   (*toggle == ControlToggle::shutdown || *toggle == ControlToggle::abort);
    if (!is_aborting_ && !is_stopping_) settling_since_ns_.reset();
    if (!is_honoured(*toggle, core_.state()) || (is_aborting_ && !settle_outcomes())) return 0;
    using Action = msg::ClusterAction;
    switch (*toggle) {
        case ControlToggle::suspend:
            if (!append_action(Action::suspend, kActionFlagsDefault)) return 0;
            core_.suspend();
            break;
        case ControlToggle::resume:
            if (!append_action(Action::resume, kActionFlagsDefault)) return 0;
            core_.resume();
            // A suspension is nobody's silence.
            core_.sessions.refresh_activity(core_.now_ns());
            core_.toggle.release();
            break;
        case ControlToggle::snapshot:
            if (!append_action(Action::snapshot, kActionFlagsDefault)) return 0;
            break;
        case ControlToggle::standby_snapshot:
            if (!append_action(Action::snapshot, kActionFlagsStandbySnapshot)) return 0;
            core_.toggle.release();
            break;
        case ControlToggle::shutdown:
            if (!append_action(Action::snapshot, kActionFlagsDefault)) return 0;
            termination_.begin();
            break;
        case ControlToggle::abort:
            // The services cannot reach a final position that is never committed.
            if (core_.commit_position() < core_.published_position()) return 0;
            termination_.begin();
            termination_.stop_work();
            break;
        case ControlToggle::inactive:
        case ControlToggle::neutral:
            break;
    }
    return 1;
}

}  // namespace tern::cluster
