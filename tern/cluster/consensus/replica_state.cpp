#include "tern/cluster/consensus/replica_state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

namespace {

constexpr std::int32_t kFilePageSize = 4096;

ConsensusModuleContext validated(ConsensusModuleContext context) {
    context.validate();
    if (!context.authorisation_service) {
        context.authorisation_service = make_default_authorisation();
    }
    return context;
}

std::vector<PendingServiceMessageTracker> make_trackers(std::int32_t service_count) {
    std::vector<PendingServiceMessageTracker> trackers;
    trackers.reserve(static_cast<std::size_t>(service_count));
    for (std::int32_t id = 0; id < service_count; ++id) trackers.emplace_back(id);
    return trackers;
}

std::int64_t wheel_resolution(const ConsensusModuleContext& ctx) {
    return std::max<std::int64_t>(1, ctx.wheel_tick_resolution_ns / nanos_per(ctx.time_unit));
}

}  // namespace

std::string service_has_gone(std::int64_t service_id) {
    return fmt::format("Aeron client in service closed unexpectedly: serviceId={}", service_id);
}

ReplicaState::ReplicaState(ConsensusModuleContext context, platform::Platform host)
    : ctx(validated(std::move(context))),
      platform(host),
      events(ctx),
      members(parse_cluster_members(ctx.cluster_members)),
      own_index(find_own_member(members, ctx.member_id, ctx.member_endpoints)),
      files(ctx, host, kFilePageSize, members.size() > 1),
      aeron(ctx.aeron),
      owns_aeron(ctx.aeron == nullptr),
      acks(ctx.service_count),
      join(services, acks),
      trackers(make_trackers(ctx.service_count)),
      timers(make_timer_service(ctx.timer_service_supplier, wheel_resolution(ctx),
                                ctx.ticks_per_wheel)),
      sessions(ctx, log_publisher, errors, events) {
    errors.set_handlers([this](const std::exception& error) { files.record(error); },
                        ctx.error_handler);
    for (const auto& notice : files.recording_log().notices()) errors.event(notice);
    for (const auto& damage : files.damage()) {
        errors.event(
            damage + ". This member will replace its data with a copy from the other members",
            Severity::error);
    }
}

std::int64_t ReplicaState::cluster_time() const {
    return platform.clock.epoch_ns() / nanos_per(ctx.time_unit);
}

ClusterNow ReplicaState::now() const {
    return {.monotonic_ns = now_ns(),
            .epoch_ms = platform.clock.epoch_ms(),
            .cluster_time = cluster_time()};
}

std::int64_t ReplicaState::base_of_term(std::int64_t term_id) const {
    const auto* term = files.recording_log().find_term(term_id);
    return term == nullptr ? kNullPosition : term->term_base_log_position;
}

bool ReplicaState::may_append() const noexcept {
    return role == Role::leader && state == ModuleState::active &&
           (!is_electing || planted(Fault::entry_before_term_start));
}

bool ReplicaState::is_in_snapshot_grace() const {
    return now_ns() < snapshot_grace_end_ns && !planted(Fault::snapshot_causes_election);
}

void ReplicaState::set_state(ModuleState next) {
    events.on_change(state, next);
    state = next;
    if (counters.is_ready()) counters.set(ModuleCounter::state, static_cast<std::int64_t>(next));
}

void ReplicaState::set_role(Role next) {
    events.on_change(role, next);
    role = next;
    if (counters.is_ready()) {
        counters.set(ModuleCounter::node_role, static_cast<std::int64_t>(next));
    }
}

void ReplicaState::set_leadership_term_id(std::int64_t term_id) {
    leadership_term_id = term_id;
    counters.set(ModuleCounter::leadership_term_id, term_id);
}

void ReplicaState::set_control_toggle(ControlToggle toggle) {
    counters.set(ModuleCounter::control_toggle, static_cast<std::int64_t>(toggle));
}

void ReplicaState::advance_commit_position(std::int64_t position) {
    if (position <= commit_position) return;
    commit_position = position;
    counters.set(ModuleCounter::commit_position, position);
    for (auto& tracker : trackers) tracker.sweep_committed(position);
    uncommitted_timers.sweep(position);
    uncommitted_states.sweep(position);
    sessions.sweep(position);
}

void ReplicaState::restore_uncommitted() {
    for (auto& tracker : trackers) tracker.restore_uncommitted(commit_position);
    // Due at once, as soon as this node leads again; snapshots are to say what those of others do.
    uncommitted_timers.restore(commit_position, [&](const FiredTimer& timer) {
        if (planted(Fault::cut_timer_lost)) return;
        timers->schedule(timer.correlation_id, timer.deadline);
    });
    uncommitted_states.restore(commit_position, [&](ModuleState before) {
        if (planted(Fault::cut_snapshot_awaited)) return;
        if (state != ModuleState::closed) set_state(before);
    });
    sessions.prepare_for_new_leadership(commit_position);
}

void ReplicaState::begin_snapshot(std::int64_t log_position, std::int64_t term_id) {
    snapshot_log_position = log_position;
    snapshot_term_id = term_id;
    snapshot_begin_ns = now_ns();
    set_state(ModuleState::snapshot);
}

void ReplicaState::terminate_unexpectedly(const std::string& reason) {
    // Services at any other position than 0 take it as the end of everything.
    if (!services.termination_position(0)) {
        errors.event("failed to send service termination position");
    }
    set_state(ModuleState::closed);
    throw AgentTermination("unexpected termination: " + reason, false);
}

}  // namespace tern::cluster
