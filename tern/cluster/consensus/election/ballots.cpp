// How members find out whose log is the longest, and vote (CON-6.6 to CON-6.9, CON-6.15).

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/election/election.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

/// Durable before anybody hears of it.
void Election::persist(rules::Term term) {
    if (planted(Fault::vote_not_durable)) return;
    core_.files.node_state().propose_max(term.value(), applied_.value(),
                                         core_.platform.clock.epoch_ms());
}

void Election::begin_canvass() {
    for (auto& member : core_.reporting_members()) member.reset();
    update_own_position(log_.term);
    following_.reset();
    ballot_.reset();
    core_.step_down();
    set_state(ElectionState::canvass);
}

msg::CanvassPosition Election::canvass_position() const {
    return {.log_leadership_term_id = log_.term.value(),
            .log_position = log_.position.value(),
            .leadership_term_id = term().value(),
            .follower_member_id = core_.ctx.member_id,
            .protocol_version = kConsensusProtocolVersion};
}

/// More often at a member's start: what is said before its streams are connected is lost.
int Election::publish_canvass() {
    auto interval_ns = core_.ctx.election_status_interval_ns;
    if (is_canvass_extended_) {
        interval_ns =
            std::min(interval_ns, kNanosPerMilli + (core_.now_ns() - state_entry_ns_) / 4);
    }
    if (!is_due(interval_ns)) return 0;
    core_.broadcast(canvass_position());
    return 1;
}

int Election::canvass() {
    if (truncation_) return truncate();
    const int work = publish_canvass();
    if (work > 0) check_log_can_continue();
    if (!core_.standing.is_voter() || core_.is_learner() || !candidacy().may_nominate())
        return work;
    // Whoever is first needs no luck, unless luck is all that is left.
    const auto most_ns = static_cast<std::uint64_t>(core_.ctx.election_timeout_ns) / 2 + 1;
    const auto delay_ns = static_cast<std::int64_t>(core_.platform.random.next_u64() % most_ns);
    begin_nomination(candidacy().is_first_choice() && !has_lost_ballot_ ? 0 : delay_ns);
    return 1;
}

Candidacy Election::candidacy() const {
    const auto waiting_ns = core_.standing.waiting_since_ns().value_or(state_entry_ns_);
    return {.ctx = core_.ctx,
            .memory = core_.elections,
            .voters = core_.voters(),
            .own = core_.own_member(),
            .condition_of = [this](std::int32_t id) { return core_.conditions.of(id); },
            .now_ns = core_.now_ns(),
            .canvass_begin_ns = state_entry_ns_,
            .startup_ns = is_canvass_extended_ ? std::optional(waiting_ns) : std::nullopt,
            .closed_leader_id = closed_leader_id_};
}

void Election::begin_nomination(std::int64_t delay_ns) {
    nomination_ns_ = core_.now_ns() + delay_ns;
    set_state(ElectionState::nominate);
}

int Election::nominate() {
    if (core_.now_ns() < nomination_ns_) return publish_canvass();
    const bool is_reused = planted(Fault::candidate_term_reused) && has_lost_ballot_;
    if (!is_reused) core_.terms.nominate(persister());
    ballot_.emplace(core_.terms.candidate_term(), core_.voters().size(), core_.own_index(),
                    core_.standing.is_voter());
    core_.become_candidate();
    set_state(ElectionState::candidate_ballot);
    return 1 + request_votes();
}

int Election::request_votes() {
    int sent = 0;
    for (const auto& member : core_.voters()) {
        if (ballot_->is_asked(index_of(member))) continue;
        const bool is_sent =
            core_.send(member, msg::RequestVote{.log_leadership_term_id = log_.term.value(),
                                                .log_position = log_.position.value(),
                                                .candidate_term_id = ballot_->term().value(),
                                                .candidate_member_id = core_.ctx.member_id,
                                                .protocol_version = kConsensusProtocolVersion});
        if (!is_sent) continue;
        ballot_->on_asked(index_of(member));
        ++sent;
    }
    return sent;
}

/// A quorum of votes wins, unless a refusal has arrived first. A ballot whose end is noticed late
/// is lost, whatever votes are in: its voters have stopped waiting, and some may follow an older
/// leader again.
int Election::candidate_ballot() {
    const auto elapsed_ns = core_.now_ns() - state_entry_ns_;
    const auto timeout_ns = core_.ctx.election_timeout_ns;
    // A request for a later term, which this member refused, has overtaken the ballot.
    const bool is_current = ballot_->term() == core_.terms.candidate_term();
    const bool is_won = (is_current && ballot_->is_won()) || planted(Fault::ballot_needs_nobody);
    const bool is_late = elapsed_ns >= timeout_ns + timeout_ns / 2;
    if (is_won && (!is_late || planted(Fault::late_ballot_won))) {
        begin_leading();
        return 1;
    }
    if ((is_current && ballot_->is_refused()) || elapsed_ns >= timeout_ns) {
        has_lost_ballot_ = true;
        begin_canvass();
        return 1;
    }
    return request_votes();
}

int Election::follower_ballot() {
    if (core_.now_ns() < state_entry_ns_ + core_.ctx.election_timeout_ns) return 0;
    begin_canvass();
    return 1;
}

void Election::vote(const ClusterMember& candidate, const msg::RequestVote& request, bool yes) {
    core_.send(candidate, msg::Vote{.candidate_term_id = request.candidate_term_id,
                                    .log_leadership_term_id = log_.term.value(),
                                    .log_position = log_.position.value(),
                                    .candidate_member_id = request.candidate_member_id,
                                    .follower_member_id = core_.ctx.member_id,
                                    .vote = wire::boolean_type(yes)});
}

void Election::on_request_vote(const ClusterMember& candidate, const msg::RequestVote& request) {
    // Where the log ends is not known then.
    if (state_ == ElectionState::init || truncation_) return;
    const rules::Term term(request.candidate_term_id);
    if (leading_ && term > this->term()) leading_->has_seen_later_term = true;
    if (planted(Fault::vote_twice_in_a_term) && term <= core_.terms.candidate_term()) {
        core_.terms = {rules::Term(term.value() - 1), rules::Term(term.value() - 1)};
    }
    auto theirs = rules::LogEnd{rules::Term(request.log_leadership_term_id),
                                rules::Position(request.log_position)};
    if (planted(Fault::longer_log_wins)) theirs.term = log_.term;
    if (planted(Fault::vote_for_shorter_log)) theirs = log_;
    if (!core_.standing.may_vote_for(theirs)) return;
    const bool is_free = state_ == ElectionState::canvass || state_ == ElectionState::nominate ||
                         state_ == ElectionState::candidate_ballot ||
                         state_ == ElectionState::follower_ballot;
    switch (core_.terms.on_vote_request(term, theirs, log_, is_free, persister())) {
        case rules::Verdict::stale:
            return vote(candidate, request, core_.elections.has_voted_for(term, candidate.id));
        case rules::Verdict::refuse:
            // A leader that has stepped down has the longest log, and its refusal would lose the
            // ballot.
            if (!core_.elections.is_standing_aside(core_.now_ns())) vote(candidate, request, false);
            if (is_leading()) answer(candidate, rules::Term(request.log_leadership_term_id));
            return;
        case rules::Verdict::ignore:
            return;
        case rules::Verdict::grant:
            core_.elections.on_vote(term, candidate.id);
            vote(candidate, request, true);
            ballot_.reset();
            core_.step_down();
            return set_state(ElectionState::follower_ballot);
    }
}

void Election::on_vote(const msg::Vote& vote) {
    if (state_ != ElectionState::candidate_ballot ||
        vote.candidate_member_id != core_.ctx.member_id) {
        return;
    }
    const bool is_of_ballot = rules::Term(vote.candidate_term_id) == ballot_->term();
    if (!is_of_ballot && !planted(Fault::late_vote_counted)) return;
    auto* member = find_member(core_.reporting_members(), vote.follower_member_id);
    if (member == nullptr || member->is_learner || ballot_->has_granted(index_of(*member))) return;
    ballot_->on_vote(index_of(*member), wire::is_true(vote.vote));
    member->update_position(vote.log_leadership_term_id, vote.log_position, core_.now_ns());
}

void Election::on_canvass_position(ClusterMember& member, const msg::CanvassPosition& message) {
    if (member.id == closed_leader_id_) closed_leader_id_ = -1;
    if (state_ == ElectionState::init) return;
    if (following_ && !member.is_learner) following_->canvassed_ns = core_.now_ns();
    // A member's messages arrive in order, so the candidate has given up the ballot.
    if (state_ == ElectionState::follower_ballot &&
        core_.elections.has_voted_for(core_.terms.candidate_term(), member.id) &&
        !planted(Fault::voter_awaits_lost_ballot)) {
        begin_canvass();
    }
    const bool is_first = member.log_position == kNullPosition;
    member.update_position(message.log_leadership_term_id, message.log_position, core_.now_ns());
    // It may not have heard what was said before it began to canvass.
    if (is_first && state_ == ElectionState::canvass) core_.send(member, canvass_position());
    if (!is_leading()) return;
    const rules::LogEnd theirs{rules::Term(message.log_leadership_term_id),
                               rules::Position(message.log_position)};
    if (theirs.term > term()) return restart("potential new election in progress");
    if (rules::Term(message.leadership_term_id) == term()) {
        member.progress.on_log_end(std::min(theirs.position, log_.position),
                                   match_limit(theirs.term));
    }
    answer(member, theirs.term);
}

}  // namespace tern::cluster
