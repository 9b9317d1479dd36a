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

ReplicaState::ReplicaState(ModuleIo& io)
    : ctx(io.ctx),
      platform(io.platform),
      errors(io.errors),
      events(io.events),
      files(io.files),
      aeron(io.aeron),
      counters(io.counters),
      toggle(io.toggle),
      archive(io.archive),
      services(io.services),
      links(io.links),
      trackers(make_trackers(ctx.service_count)),
      timers(make_timer_service(ctx.timer_service_supplier, wheel_resolution(ctx),
                                ctx.ticks_per_wheel)),
      sessions(ctx, log_publisher, errors, io.events) {}

void ReplicaState::replace_members(ClusterMembers next) {
    TERN_ASSERT(std::ranges::is_sorted(next, {}, &ClusterMember::is_learner), "voters come first");
    for (auto& member : next) {
        if (!lists_member(members_, member)) continue;
        const bool is_learner = member.is_learner;
        member = *find_member(members_, member.id);
        member.is_learner = is_learner;
    }
    own_index_ = find_own_member(next, ctx.member_id, "");
    members_ = std::move(next);
}

void ReplicaState::on_term_event(const wire::cluster::NewLeadershipTermEvent& event) {
    enter_term(rules::Term(event.leadership_term_id));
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

// --- life cycle

void ReplicaState::enter_state(ModuleState next) {
    const bool is_ending = state_ == ModuleState::terminating || state_ == ModuleState::closed;
    TERN_ASSERT(!is_ending || next == state_ || next == ModuleState::closed,
                "a member that is ending does not go back to work");
    events.on_change(state_, next);
    state_ = next;
    if (counters.is_ready()) counters.set(ModuleCounter::state, static_cast<std::int64_t>(next));
}

void ReplicaState::on_connected() {
    TERN_ASSERT(state_ == ModuleState::init && counters.is_ready(), "a member connects first");
    enter_state(state_);
    take_role(role_);
}

void ReplicaState::on_snapshot_loaded(rules::Term term, rules::Position position) {
    TERN_ASSERT(state_ == ModuleState::init, "only recovery loads a snapshot");
    advance_commit_position(position);
    enter_term(term);
}

void ReplicaState::activate() {
    TERN_ASSERT(state_ == ModuleState::init && is_electing_, "an election follows recovery");
    enter_state(ModuleState::active);
}

void ReplicaState::suspend() {
    TERN_ASSERT(may_apply(), "only an applied entry suspends a member");
    enter_state(ModuleState::suspended);
}

void ReplicaState::resume() {
    TERN_ASSERT(may_apply(), "only an applied entry resumes a member");
    enter_state(ModuleState::active);
}

void ReplicaState::begin_snapshot(rules::Term term, rules::Position position, bool is_delegated) {
    TERN_ASSERT(may_apply(), "a member takes one snapshot at a time, and none while it ends");
    TERN_ASSERT(!is_delegated || role_ == Role::follower, "a leader takes no delegated snapshot");
    snapshot_action_ = {term, position, now_ns(), is_delegated};
    enter_state(ModuleState::snapshot);
}

void ReplicaState::grant_snapshot_grace(std::int64_t end_ns) {
    TERN_ASSERT(state_ == ModuleState::snapshot && !snapshot_action_.is_delegated,
                "only a snapshot that all members take holds them up");
    snapshot_grace_end_ns_ = end_ns;
}

void ReplicaState::end_snapshot() {
    TERN_ASSERT(state_ == ModuleState::snapshot, "a snapshot is in progress");
    enter_state(ModuleState::active);
}

void ReplicaState::begin_termination() {
    TERN_ASSERT(state_ != ModuleState::init, "a member terminates only at a position of its log");
    enter_state(ModuleState::terminating);
}

void ReplicaState::close() { enter_state(ModuleState::closed); }

// --- role

void ReplicaState::take_role(Role next) {
    TERN_ASSERT(next == role_ || is_electing_, "only an election changes the role");
    events.on_change(role_, next);
    role_ = next;
    if (counters.is_ready()) {
        counters.set(ModuleCounter::node_role, static_cast<std::int64_t>(next));
    }
}

void ReplicaState::begin_election() {
    TERN_ASSERT(!is_electing_, "a member holds one election at a time");
    is_electing_ = true;
    step_down();
}

void ReplicaState::step_down() { take_role(Role::follower); }

void ReplicaState::become_candidate() {
    TERN_ASSERT(role_ == Role::follower && !log_publisher.is_connected(),
                "a candidate has given up its earlier role");
    take_role(Role::candidate);
}

void ReplicaState::become_leader() {
    TERN_ASSERT(role_ == Role::candidate || is_single_member(), "a leader has won a ballot");
    take_role(Role::leader);
    leader_id_ = ctx.member_id;
}

void ReplicaState::follow(std::int32_t leader_id) {
    TERN_ASSERT(is_electing_ && leader_id != ctx.member_id, "an election finds another leader");
    TERN_ASSERT(!log_publisher.is_connected(), "a follower has no log publication");
    step_down();
    leader_id_ = leader_id;
}

void ReplicaState::end_election() {
    TERN_ASSERT(is_electing_, "an election is in progress");
    is_electing_ = false;
}

// --- log

void ReplicaState::enter_term(rules::Term term) {
    term_ = term;
    counters.set(ModuleCounter::leadership_term_id, term.value());
}

void ReplicaState::use_log_recording(std::int64_t id) {
    TERN_ASSERT(state_ == ModuleState::init || is_electing_, "a term keeps its recording");
    log_recording_id_ = id;
}

void ReplicaState::forget_log_recording() {
    TERN_ASSERT(state_ == ModuleState::init, "data is replaced only before any of it is applied");
    log_recording_id_ = -1;
}

void ReplicaState::allow_early_commit(rules::Position position) {
    TERN_ASSERT(role_ == Role::leader && !is_electing_, "only an established leader allows it");
    TERN_ASSERT(position > early_commit_position_, "a leader never takes that permission back");
    early_commit_position_ = position;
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
    TERN_ASSERT(is_electing_ && role_ == Role::follower, "a member steps down before it undoes");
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
        if (state_ != ModuleState::closed) enter_state(before);
    });
    sessions.prepare_for_new_leadership(committed);
    versions.forget_uncommitted();
}

std::int64_t ReplicaState::latest_snapshot_position() const {
    const auto entries = files.recording_log().latest_snapshots(ctx.service_count);
    return entries.empty() ? kNullPosition : entries.front().log_position;
}

bool ReplicaState::is_in_snapshot_grace() const {
    return now_ns() < snapshot_grace_end_ns_ && !planted(Fault::snapshot_causes_election);
}

void ReplicaState::terminate_unexpectedly(const std::string& reason, bool is_curable) {
    // Services at any other position than 0 take it as the end of everything.
    if (!services.termination_position(0)) {
        errors.event("failed to send service termination position");
    }
    close();
    const auto text = "unexpected termination: " + reason;
    throw is_curable ? AgentTermination::curable(text) : AgentTermination(text, false);
}

}  // namespace tern::cluster
