#include "tern/cluster/consensus/election/election.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/assert.hpp"
#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/archive_refusal.hpp"
#include "tern/cluster/consensus/invariants.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

Election::Election(ModuleCore& core, Parts parts, std::optional<RecoveryPlan> plan,
                   std::int32_t closed_leader_id)
    : core_(core),
      parts_(parts),
      is_node_startup_(plan.has_value()),
      is_canvass_extended_(is_node_startup_),
      closed_leader_id_(closed_leader_id),
      init_step_(plan ? InitStep::stand : InitStep::withdraw),
      applied_(core.commit_position()),
      log_{core.term(), core.append_position().value_or(applied_)},
      initial_term_(core.term()),
      initial_term_base_(core.base_of(core.term()).value_or(rules::Position(0))) {
    if (plan) {
        adopt(*plan);
        initial_term_ = log_.term;
        initial_term_base_ = rules::Position(plan_.last_term_base_log_position);
        check_log_channel();
    }
    if (!is_node_startup_ && core_.is_single_member()) {
        retry_ns_ = core_.now_ns() + core_.elections.next_retry_delay_ns(core_.now_ns());
    }
    parts_.reader.set_on_new_term([this](const auto& event) { on_new_term(event); });
    core_.begin_election();
    core_.counters.at(ModuleCounter::election_count).increment();
    core_.counters.set(ModuleCounter::election_state, static_cast<std::int64_t>(state_));
    state_entry_ns_ = core_.now_ns();
}

Election::~Election() {
    if (request_id_ != -1) core_.archive->abandon(request_id_);
    parts_.reader.set_on_new_term({});
    core_.end_election();
}

void Election::adopt(const RecoveryPlan& plan) {
    plan_ = plan;
    log_ = {rules::Term(plan_.last_leadership_term_id),
            rules::Position(plan_.appended_log_position)};
}

void Election::set_state(ElectionState next, std::string_view reason) {
    TERN_ASSERT(is_election_transition(state_, next), "a transition of CON-6.3");
    if (next == state_) return;
    if (state_ == ElectionState::canvass) is_canvass_extended_ = false;
    const auto before = std::exchange(state_, next);
    const auto followed_id = following_ ? following_->leader.id : -1;
    const auto catchup_position = following_ ? following_->catchup_join_position : std::nullopt;
    core_.events.on_change(
        before, next,
        {.leader_id = core_.role() == Role::leader ? core_.ctx.member_id : followed_id,
         .candidate_term_id = core_.terms.candidate_term().value(),
         .leadership_term_id = term().value(),
         .log_position = applied_.value(),
         .log_leadership_term_id = log_.term.value(),
         .append_position = log_.position.value(),
         .catchup_position = catchup_position ? catchup_position->value() : kNullPosition,
         .reason = reason});
    state_entry_ns_ = next_due_ns_ = core_.now_ns();
    core_.counters.set(ModuleCounter::election_state, static_cast<std::int64_t>(next));
}

int Election::do_work() {
    check_join();
    if (following_ && state_ != ElectionState::init) check_leader_gone();
    switch (state_) {
        case ElectionState::init:
            return init();
        case ElectionState::canvass:
            return canvass();
        case ElectionState::nominate:
            return nominate();
        case ElectionState::candidate_ballot:
            return candidate_ballot();
        case ElectionState::follower_ballot:
            return follower_ballot();
        case ElectionState::leader_log_replication:
            return leader_log_replication();
        case ElectionState::leader_replay:
            return leader_replay();
        case ElectionState::leader_init:
            return leader_init();
        case ElectionState::leader_ready:
            return leader_ready();
        case ElectionState::follower_log_replication:
            return follower_log_replication();
        case ElectionState::follower_replay:
            return follower_replay();
        case ElectionState::follower_catchup_init:
            return follower_catchup_init();
        case ElectionState::follower_catchup_await:
            return follower_catchup_await();
        case ElectionState::follower_catchup:
            return follower_catchup();
        case ElectionState::follower_log_init:
            return follower_log_init();
        case ElectionState::follower_log_await:
            return follower_log_await();
        case ElectionState::follower_ready:
            return follower_ready();
        case ElectionState::closed:
            return 0;
    }
    return 0;
}

std::optional<LogProgress> Election::progress() const {
    // A follower's work ends at its leader's position, not at the end of the current step.
    const auto leader_position = following_ ? this->leader_position().value() : 0;
    if (replay_) {
        return {{"replaying the log", replay_->position(),
                 std::max(replay_->stop_position(), leader_position)}};
    }
    if (following_ && following_->replication) {
        return {{"fetching the leader's log",
                 std::max(log_.position.value(), following_->replication->position()),
                 std::max(following_->step.stop.value(), leader_position)}};
    }
    if (state_ != ElectionState::follower_catchup) return std::nullopt;
    return {{"catching up with the leader", core_.commit_position().value(), leader_position}};
}

/// After a pause, so that a lasting fault does not spin.
void Election::on_error(const std::exception& error) {
    core_.errors.report(error);
    applied_ = core_.commit_position();
    set_state(ElectionState::init, error.what());
    init_step_ = InitStep::withdraw;
    retry_ns_ = core_.now_ns() + core_.elections.next_retry_delay_ns(core_.now_ns());
}

void Election::on_configuration() {
    reported_ns_ = INT64_MIN;
    if (state_ == ElectionState::init) return;
    if (leading_) return restart("a later term has issued another configuration");
    if (following_ && !lists_member(core_.members(), following_->leader))
        return begin_anew("the leader is no longer a member");
    if (ballot_) begin_canvass();
    update_own_position(log_.term);
}

/// Nothing has failed, but somebody else leads, or may soon.
void Election::restart(const std::string& reason) {
    core_.errors.event(reason);
    begin_anew(reason);
}

void Election::begin_anew(std::string_view reason) {
    applied_ = core_.commit_position();
    set_state(ElectionState::init, reason);
    init_step_ = InitStep::withdraw;
}

void Election::check_deadline(const char* awaited) const {
    const auto timeout_ns = core_.ctx.leader_heartbeat_timeout_ns;
    if (core_.now_ns() < state_entry_ns_ + timeout_ns) return;
    if (following_ && core_.now_ns() - following_->heard_ns > timeout_ns / 2) {
        throw Error(fmt::format("leader heartbeat timeout while awaiting {}", awaited),
                    kGenericError, Severity::warn);
    }
    throw TimeoutError(
        fmt::format("election timed out awaiting {}: state={}", awaited, to_string(state_)));
}

/// A service waits for the log that it is to join without a time limit, and Aeron's protocol cannot
/// withdraw the request. If that log ends before the service has subscribed, only a restart helps.
void Election::check_join() {
    if (!core_.join.is_awaited() || !has_log_to_join_ended()) return join_deadline_ns_.reset();
    const auto now_ns = core_.now_ns();
    if (!join_deadline_ns_) join_deadline_ns_ = now_ns + core_.ctx.leader_heartbeat_timeout_ns;
    if (now_ns < *join_deadline_ns_ || planted(Fault::ended_log_awaited)) return;
    throw RestartNeeded("the log ended before its services had joined it");
}

bool Election::has_log_to_join_ended() const {
    if (replay_) return replay_->has_ended();
    const auto* image = core_.follower_log() ? core_.follower_log()->image() : nullptr;
    return image != nullptr && image->is_closed();
}

/// An existing log keeps its term length, whatever the channel says now.
void Election::check_log_channel() const {
    const auto configured =
        wire::ChannelUri::parse(core_.ctx.log_channel).get_size(wire::uri_key::kTermLength);
    const auto term_length = plan_.log ? plan_.log->term_buffer_length : configured.value_or(0);
    if (term_length == 0) return;  // the driver decides
    const auto max_length = logbuffer::max_message_length(static_cast<std::int32_t>(term_length)) -
                            static_cast<std::int64_t>(kSessionHeaderLength);
    if (configured.value_or(term_length) != term_length) {
        core_.notify(fmt::format(
            "term-length={} in aeron.cluster.log.channel is ignored: the existing log keeps its "
            "term-length of {}, which limits messages to {} bytes",
            *configured, term_length, max_length));
    }
}

bool Election::is_due(std::int64_t interval_ns) {
    const auto now_ns = core_.now_ns();
    if (now_ns < next_due_ns_) return false;
    next_due_ns_ = now_ns + interval_ns;
    return true;
}

/// A term met in the log belongs into recording.log, whatever was lost of that.
void Election::on_new_term(const msg::NewLeadershipTermEvent& event) {
    const rules::Term term(event.leadership_term_id);
    record_term({term, rules::Position(event.term_base_log_position), std::nullopt},
                event.timestamp);
    applied_ = rules::Position(event.log_position);
    log_.term = std::max(log_.term, term);
}

void Election::record_term(const rules::TermSpan& span, std::int64_t timestamp) {
    core_.files.recording_log().ensure_coherent(
        core_.log_recording_id(), initial_term_.value(), initial_term_base_.value(),
        span.term.value(), span.base.value(), span.end ? span.end->value() : kNullPosition,
        timestamp);
}

/// From here on this member's log outranks those that end in earlier terms.
void Election::store_term(rules::Position base) {
    TERN_ASSERT(leading_.has_value() != following_.has_value(),
                "only an elected leader's term is stored");
    TERN_ASSERT(core_.log_recording_id() != -1, "a stored term belongs to a recording");
    if (stored_term_ == term()) return;
    record_term({term(), base, std::nullopt}, core_.cluster_time());
    core_.standing.on_term_stored();
    stored_term_ = log_.term = term();
}

void Election::update_own_position(rules::Term term) { core_.report_own_log(term, log_.position); }

void Election::begin_recording(const std::string& channel, std::int32_t session_id,
                               archive::SourceLocation source) {
    const auto* last = core_.files.recording_log().find_last_term();
    core_.open_recording().begin(
        {.channel = with_cluster_alias(channel, core_.ctx.cluster_id),
         .stream_id = core_.ctx.log_stream_id,
         .session_id = session_id,
         .source = source,
         .recording_id = last == nullptr ? core_.log_recording_id() : last->recording_id,
         .position = applied_.value()});
}

void Election::begin_join(const std::string& channel, std::int32_t session_id, bool is_startup) {
    core_.log_extent.on_log_joined();
    core_.join.begin({.log_position = applied_.value(),
                      .max_log_position = INT64_MAX,
                      .member_id = core_.ctx.member_id,
                      .log_session_id = session_id,
                      .log_stream_id = core_.ctx.log_stream_id,
                      .is_startup = wire::boolean_type(is_startup),
                      .role = static_cast<std::int32_t>(core_.role()),
                      .is_standby = wire::BooleanType::no,
                      .log_channel = {}},
                     channel);
}

// --- INIT: withdraw from what was, find out where the log ends

int Election::init() {
    if (init_step_ != InitStep::withdraw && core_.now_ns() < retry_ns_) return 0;
    switch (init_step_) {
        case InitStep::withdraw:
            return withdraw();
        case InitStep::await_recording_stopped:
            return await_recording_stopped();
        case InitStep::await_plan:
            return await_plan();
        case InitStep::await_counter_gone:
            return await_counter_gone();
        case InitStep::stand:
            stand();
            return 1;
    }
    return 0;
}

int Election::withdraw() {
    if (core_.join.is_awaited() && !core_.join.poll()) return 0;  // the services need the log
    if (core_.recording() && !planted(Fault::unanswered_recording_left) &&
        !core_.recording()->settle())
        return 0;
    state_entry_ns_ = std::max(core_.now_ns(), retry_ns_);
    core_.step_down();
    parts_.ingress.disconnect();
    parts_.catchups.stop_all();
    core_.toggle.deactivate();
    replay_.reset();
    following_.reset();
    leading_.reset();
    ballot_.reset();
    query_.reset();
    is_joining_ = false;
    truncation_.reset();
    core_.close_leader_log();
    parts_.follower.reset();
    core_.close_follower_log();
    const std::int64_t subscription_id =
        core_.recording() ? core_.recording()->subscription_id() : std::int64_t{-1};
    core_.close_recording();
    if (request_id_ != -1) core_.archive->abandon(std::exchange(request_id_, -1));
    if (subscription_id != -1) {
        request_id_ = core_.archive->stop_recording(subscription_id);
    } else if (core_.log_recording_id() != -1) {
        request_id_ = core_.archive->stop_recording_by_identity(core_.log_recording_id());
    }
    init_step_ = InitStep::await_recording_stopped;
    return 1;
}

int Election::await_recording_stopped() {
    if (request_id_ != -1) {
        const auto outcome = core_.archive->take_outcome(request_id_);
        if (!outcome) return 0;
        request_id_ = -1;
        if (!is_stopped(*outcome)) {
            core_.errors.event("failed to stop log recording: " + outcome->message);
        }
    }
    if (core_.log_recording_id() != -1) {
        query_.emplace(*core_.archive, core_.files.recording_log(), core_.ctx.service_count,
                       core_.log_recording_id(),
                       core_.now_ns() + core_.ctx.leader_heartbeat_timeout_ns);
    }
    init_step_ = InitStep::await_plan;
    return 1;
}

int Election::await_plan() {
    if (query_) {
        if (!query_->poll(core_.now_ns())) return 0;
        adopt(query_->plan());
        if (query_->extent()) log_.position = rules::Position(query_->extent()->stop_position);
        query_.reset();
        core_.restore_uncommitted();
    }
    init_step_ = InitStep::await_counter_gone;
    return 1;
}

int Election::await_counter_gone() {
    if (core_.log_recording_id() != -1 &&
        RecordingCounter::is_recording(core_.aeron->counters_reader(), core_.log_recording_id(),
                                       core_.archive->archive_id())) {
        check_deadline("the log recording to stop");
        return 0;
    }
    init_step_ = InitStep::stand;
    return 1;
}

void Election::stand() {
    if (!core_.is_single_member()) return begin_canvass();
    // Nobody's vote is needed; the term is durable all the same.
    const bool is_reused =
        planted(Fault::term_led_twice) && core_.terms.candidate_term() >= rules::Term(0);
    if (!is_reused) core_.terms.nominate(persister());
    begin_leading();
}

void Election::complete() {
    TERN_ASSERT(leading_.has_value() != following_.has_value(), "an election ends with one role");
    TERN_ASSERT(leading_.has_value() == (core_.role() == Role::leader), "only the winner leads");
    TERN_ASSERT(core_.recording() && !replay_ && !truncation_, "the live log is being recorded");
    parts_.termination.cancel_unless_of(term());
    core_.elections.on_successor(-1, 0);
    core_.versions.cancel_raise();
    core_.enter_elected_term();
    core_.sessions.set_leadership(term().value(), core_.leader_id(),
                                  encode_ingress_endpoints(core_.members()));
    core_.counters.set(ModuleCounter::node_control_toggle,
                       static_cast<std::int64_t>(NodeControlToggle::neutral));
    core_.advance_commit_position(applied_);
    core_.terms.on_commit_position(applied_);
    core_.standing.update(log_, core_.committed_log());
    parts_.ingress.connect();
    set_state(ElectionState::closed);
    if (core_.ctx.on_elected) core_.ctx.on_elected(core_.role(), term().value());
}

}  // namespace tern::cluster
