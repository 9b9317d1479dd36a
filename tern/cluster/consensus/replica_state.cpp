#include "tern/cluster/consensus/replica_state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/archive/checksum.hpp"
#include "tern/base/assert.hpp"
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

/// A wrong list is refused before any file is created.
ClusterMembers listed_members(const ConsensusModuleContext& ctx) {
    auto members = parse_cluster_members(ctx.cluster_members);
    (void)find_own_member(members, ctx.member_id, ctx.member_endpoints);
    return members;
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
      members(listed_members(ctx)),
      files(ctx, host, kFilePageSize, members.size() > 1),
      aeron(ctx.aeron),
      acks(ctx.service_count),
      join(services, acks),
      trackers(make_trackers(ctx.service_count)),
      timers(make_timer_service(ctx.timer_service_supplier, wheel_resolution(ctx),
                                ctx.ticks_per_wheel)),
      sessions(ctx, log_publisher, errors, events) {
    errors.set_handlers([this](const std::exception& error) { files.record(error); },
                        ctx.error_handler);
    for (const auto& notice : files.recording_log().notices()) errors.event(notice);
    for (const auto& damage : files.damage()) errors.event(damage, Severity::error);
}

void ReplicaState::set_members(ClusterMembers next) {
    for (auto& member : next) {
        if (!lists_member(members, member)) continue;
        const bool is_learner = member.is_learner;
        member = *find_member(members, member.id);
        member.is_learner = is_learner;
    }
    own_index_ = find_own_member(next, ctx.member_id, "");
    members = std::move(next);
}

void ReplicaState::on_term_event(const wire::cluster::NewLeadershipTermEvent& event) {
    if (is_single_member()) return;
    const std::array<std::int64_t, 4> fields{event.leadership_term_id, event.term_base_log_position,
                                             event.timestamp, event.log_session_id};
    history.on_term({.term = rules::Term(event.leadership_term_id),
                     .base = rules::Position(event.term_base_log_position),
                     .fingerprint = static_cast<std::int64_t>(
                         archive::extend_digest(0, std::as_bytes(std::span(fields))))});
}

std::int64_t ReplicaState::cluster_time() const {
    return platform.clock.epoch_ns() / nanos_per(ctx.time_unit);
}

ClusterNow ReplicaState::now() const {
    return {.monotonic_ns = now_ns(),
            .epoch_ms = platform.clock.epoch_ms(),
            .cluster_time = cluster_time()};
}

void ReplicaState::set_state(ModuleState next) {
    const bool is_ending = state_ == ModuleState::terminating || state_ == ModuleState::closed;
    TERN_ASSERT(!is_ending || next == state_ || next == ModuleState::closed,
                "a member that is ending does not go back to work");
    events.on_change(state_, next);
    state_ = next;
    if (counters.is_ready()) counters.set(ModuleCounter::state, static_cast<std::int64_t>(next));
}

void ReplicaState::set_role(Role next) {
    TERN_ASSERT(next == role_ || is_electing_, "only an election changes the role");
    events.on_change(role_, next);
    role_ = next;
    if (counters.is_ready()) {
        counters.set(ModuleCounter::node_role, static_cast<std::int64_t>(next));
    }
}

void ReplicaState::set_leader(std::int32_t id) {
    leader_id_ = id;
    set_role(id == ctx.member_id ? Role::leader : Role::follower);
}

void ReplicaState::set_control_toggle(ControlToggle toggle) {
    counters.set(ModuleCounter::control_toggle, static_cast<std::int64_t>(toggle));
    known_toggle_ = toggle;
}

bool ReplicaState::request_toggle(ControlToggle toggle) {
    const auto replaces = [&](ControlToggle current) {
        return counters.at(ModuleCounter::control_toggle)
            .compare_and_set(std::to_underlying(current), std::to_underlying(toggle));
    };
    const bool is_taken = replaces(ControlToggle::neutral) ||
                          (toggle == ControlToggle::resume && replaces(ControlToggle::suspend));
    if (is_taken) known_toggle_ = toggle;
    return is_taken;
}

void ReplicaState::set_term(rules::Term term) {
    term_ = term;
    counters.set(ModuleCounter::leadership_term_id, term.value());
}

std::optional<rules::Position> ReplicaState::base_of(rules::Term term) const {
    const auto* entry = files.recording_log().find_term(term.value());
    if (entry == nullptr) return std::nullopt;
    return rules::Position(entry->term_base_log_position);
}

std::int64_t ReplicaState::term_base_position() const {
    return base_of(term_).value_or(rules::Position(kNullPosition)).value();
}

void ReplicaState::advance_commit_position(rules::Position position) {
    if (position <= commit_position_) return;
    commit_position_ = position;
    const auto committed = position.value();
    counters.set(ModuleCounter::commit_position, committed);
    for (auto& tracker : trackers) tracker.sweep_committed(committed);
    uncommitted_timers_.sweep(committed);
    uncommitted_states_.sweep(committed);
    sessions.sweep(committed);
    versions.on_committed(position);
}

bool ReplicaState::may_append() const noexcept {
    return role_ == Role::leader && state_ == ModuleState::active &&
           (!is_electing_ || planted(Fault::entry_before_term_start));
}

void ReplicaState::on_timer_appended(rules::Position end, FiredTimer timer) {
    TERN_ASSERT(may_append(), "a leader appends only after its term's first entry");
    uncommitted_timers_.push(end.value(), timer);
}

void ReplicaState::on_action_appended(rules::Position end) {
    TERN_ASSERT(role_ == Role::leader && !is_electing_,
                "a leader appends only after its term's first entry");
    uncommitted_states_.push(end.value(), state_);
}

void ReplicaState::restore_uncommitted() {
    const auto committed = commit_position_.value();
    early_commit_position_ = {};
    for (auto& tracker : trackers) tracker.restore_uncommitted(committed);
    // Due at once, as soon as this node leads again; snapshots are to say what those of others do.
    uncommitted_timers_.restore(committed, [&](const FiredTimer& timer) {
        if (planted(Fault::cut_timer_lost)) return;
        timers->schedule(timer.correlation_id, timer.deadline);
    });
    uncommitted_states_.restore(committed, [&](ModuleState before) {
        if (planted(Fault::cut_snapshot_awaited)) return;
        if (state_ != ModuleState::closed) set_state(before);
    });
    sessions.prepare_for_new_leadership(committed);
    versions.forget_uncommitted();
}

void ReplicaState::begin_snapshot(rules::Term term, rules::Position position, bool is_delegated) {
    snapshot_action_ = {term, position, now_ns(), is_delegated};
    set_state(ModuleState::snapshot);
}

void ReplicaState::on_snapshot_listed(std::optional<std::int64_t> taken_position) {
    taken_position_ = taken_position.value_or(taken_position_);
    ++snapshot_count_;
    counters.at(ModuleCounter::snapshot_count).increment();
}

std::int64_t ReplicaState::latest_snapshot_position() const {
    const auto entries = files.recording_log().latest_snapshots(ctx.service_count);
    return entries.empty() ? kNullPosition : entries.front().log_position;
}

bool ReplicaState::may_be_copy(std::int64_t snapshot_position) const {
    return snapshot_position != taken_position_ && !planted(Fault::copied_snapshot_compared) &&
           (ctx.is_snapshot_on_follower || delegated_position_ != kNullPosition);
}

bool ReplicaState::is_in_snapshot_grace() const {
    return now_ns() < snapshot_grace_end_ns_ && !planted(Fault::snapshot_causes_election);
}

void ReplicaState::terminate_unexpectedly(const std::string& reason, bool is_curable) {
    // Services at any other position than 0 take it as the end of everything.
    if (!services.termination_position(0)) {
        errors.event("failed to send service termination position");
    }
    set_state(ModuleState::closed);
    const auto text = "unexpected termination: " + reason;
    throw is_curable ? AgentTermination::curable(text) : AgentTermination(text, false);
}

}  // namespace tern::cluster
