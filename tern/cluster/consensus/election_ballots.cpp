// How members find out whose log is the longest, and vote (CON-6.6 to CON-6.9, CON-6.15).

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/election.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

/// Durable before anybody hears of it.
std::int64_t Election::propose(std::int64_t term_id) {
    if (planted(Fault::vote_not_durable)) return term_id;
    return core_.files.node_state().propose_max(term_id, log_position_,
                                                core_.platform.clock.epoch_ms());
}

void Election::begin_canvass() {
    for (auto& member : core_.members) member.reset();
    core_.own_member().update_position(log_leadership_term_id_, append_position_, core_.now_ns());
    leader_ = nullptr;
    core_.set_role(Role::follower);
    set_state(ElectionState::canvass);
}

msg::CanvassPosition Election::canvass_position() const {
    return {.log_leadership_term_id = log_leadership_term_id_,
            .log_position = append_position_,
            .leadership_term_id = leadership_term_id_,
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
    if (truncation_position_ != kNullPosition) return truncate();
    const int work = publish_canvass();
    if (!may_nominate()) return work;
    // Whoever is first needs no luck, unless luck is all that is left.
    const auto most_ns = static_cast<std::uint64_t>(core_.ctx.election_timeout_ns) / 2 + 1;
    const auto delay_ns = static_cast<std::int64_t>(core_.platform.random.next_u64() % most_ns);
    begin_nomination(is_first_choice() && !has_lost_ballot_ ? 0 : delay_ns);
    return 1;
}

/// All agree, or a quorum does and no leader was heard for long enough.
bool Election::may_nominate() const {
    const auto& ctx = core_.ctx;
    if (ctx.appointed_leader_id != -1 && ctx.appointed_leader_id != ctx.member_id) return false;
    const auto now_ns = core_.now_ns();
    if (core_.is_standing_aside()) return false;
    const auto& own = core_.own_member();
    if (is_unanimous_candidate(core_.members, own, closed_leader_id_)) return true;
    const auto heard_ns = core_.time_of_last_leader_update_ns;
    const bool is_time = is_canvass_extended_
                             ? now_ns >= state_entry_ns_ + ctx.startup_canvass_timeout_ns
                             : !heard_ns || now_ns >= *heard_ns + ctx.leader_heartbeat_timeout_ns;
    return is_time &&
           (is_quorum_candidate(core_.members, own) || planted(Fault::vote_for_shorter_log));
}

/// No other member that was heard has a longer log, or the same and a lower id.
bool Election::is_first_choice() const {
    const auto& own = core_.own_member();
    return std::ranges::none_of(core_.members, [&](const ClusterMember& other) {
        if (other.id == own.id || other.log_position == kNullPosition) return false;
        const int compared = compare_log(other.leadership_term_id, other.log_position,
                                         own.leadership_term_id, own.log_position);
        return compared > 0 || (compared == 0 && other.id < own.id);
    });
}

void Election::begin_nomination(std::int64_t delay_ns) {
    nomination_ns_ = core_.now_ns() + delay_ns;
    set_state(ElectionState::nominate);
}

int Election::nominate() {
    if (core_.now_ns() < nomination_ns_) return publish_canvass();
    const auto durable = core_.files.node_state().candidate_term_id();
    const bool is_reused = planted(Fault::candidate_term_reused) && has_lost_ballot_;
    candidate_term_id_ = propose(std::max(candidate_term_id_, durable) + (is_reused ? 0 : 1));
    for (auto& member : core_.members) {
        const bool is_own = member.id == core_.ctx.member_id;
        member.candidate_term_id = is_own ? candidate_term_id_ : -1;
        member.vote = is_own ? std::optional(true) : std::nullopt;
        member.is_ballot_sent = is_own;
    }
    core_.set_role(Role::candidate);
    set_state(ElectionState::candidate_ballot);
    return 1 + request_votes();
}

int Election::request_votes() {
    int sent = 0;
    for (auto& member : core_.members) {
        if (member.is_ballot_sent) continue;
        member.is_ballot_sent =
            core_.send(member, msg::RequestVote{.log_leadership_term_id = log_leadership_term_id_,
                                                .log_position = append_position_,
                                                .candidate_term_id = candidate_term_id_,
                                                .candidate_member_id = core_.ctx.member_id,
                                                .protocol_version = kConsensusProtocolVersion});
        sent += member.is_ballot_sent ? 1 : 0;
    }
    return sent;
}

/// A quorum of votes wins, unless a refusal has arrived first. A ballot whose end is noticed late
/// is lost, whatever votes are in: its voters have stopped waiting, and some may follow an older
/// leader again.
int Election::candidate_ballot() {
    const auto elapsed_ns = core_.now_ns() - state_entry_ns_;
    const auto timeout_ns = core_.ctx.election_timeout_ns;
    const bool is_refused = std::ranges::any_of(core_.members, [&](const ClusterMember& member) {
        return member.candidate_term_id == candidate_term_id_ && !member.vote.value_or(true);
    });
    const bool is_won =
        is_quorum_leader(core_.members, candidate_term_id_) || planted(Fault::ballot_needs_nobody);
    const bool is_late = elapsed_ns >= timeout_ns + timeout_ns / 2;
    if (is_won && (!is_late || planted(Fault::late_ballot_won))) {
        begin_leading();
        return 1;
    }
    if (is_refused || elapsed_ns >= timeout_ns) {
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
                                    .log_leadership_term_id = log_leadership_term_id_,
                                    .log_position = append_position_,
                                    .candidate_member_id = request.candidate_member_id,
                                    .follower_member_id = core_.ctx.member_id,
                                    .vote = wire::boolean_type(yes)});
}

void Election::on_request_vote(const ClusterMember& candidate, const msg::RequestVote& request) {
    // Where the log ends is not known then.
    if (state_ == ElectionState::init || truncation_position_ != kNullPosition) return;
    const auto term_id = request.candidate_term_id;
    if (term_id <= candidate_term_id_ && !planted(Fault::vote_twice_in_a_term)) {
        const bool is_repeated =
            core_.voted_term_id == term_id && core_.voted_member_id == candidate.id;
        return vote(candidate, request, is_repeated);
    }
    const bool is_behind = compare_log(log_leadership_term_id_, append_position_,
                                       request.log_leadership_term_id, request.log_position) > 0;
    if (is_behind && !planted(Fault::vote_for_shorter_log)) {
        candidate_term_id_ = propose(term_id);
        // A leader that has stepped down has the longest log, and its refusal would lose the
        // ballot.
        if (!core_.is_standing_aside()) vote(candidate, request, false);
        if (is_leading()) answer(candidate, request.log_leadership_term_id);
        return;
    }
    const bool is_free = state_ == ElectionState::canvass || state_ == ElectionState::nominate ||
                         state_ == ElectionState::candidate_ballot ||
                         state_ == ElectionState::follower_ballot;
    if (!is_free) return;
    candidate_term_id_ = propose(term_id);
    core_.lowest_term_to_follow = std::max(core_.lowest_term_to_follow, term_id);
    core_.voted_term_id = term_id;
    core_.voted_member_id = candidate.id;
    vote(candidate, request, true);
    core_.set_role(Role::follower);
    set_state(ElectionState::follower_ballot);
}

void Election::on_vote(const msg::Vote& vote) {
    if (state_ != ElectionState::candidate_ballot ||
        vote.candidate_member_id != core_.ctx.member_id) {
        return;
    }
    if (vote.candidate_term_id != candidate_term_id_ && !planted(Fault::late_vote_counted)) return;
    auto* member = find_member(core_.members, vote.follower_member_id);
    if (member == nullptr || member->vote.value_or(false)) return;
    member->candidate_term_id = candidate_term_id_;
    member->vote = wire::is_true(vote.vote);
    member->update_position(vote.log_leadership_term_id, vote.log_position, core_.now_ns());
}

void Election::on_canvass_position(ClusterMember& member, const msg::CanvassPosition& message) {
    if (member.id == closed_leader_id_) closed_leader_id_ = -1;
    if (state_ == ElectionState::init) return;
    const bool is_first = member.log_position == kNullPosition;
    member.update_position(message.log_leadership_term_id, message.log_position, core_.now_ns());
    // It may not have heard what was said before it began to canvass.
    if (is_first && state_ == ElectionState::canvass) core_.send(member, canvass_position());
    if (!is_leading()) return;
    if (message.log_leadership_term_id > leadership_term_id_) {
        return restart("potential new election in progress");
    }
    if (message.leadership_term_id == leadership_term_id_) {
        member.counted_position = std::min(
            {message.log_position, append_position_, end_of_term(message.log_leadership_term_id)});
    }
    answer(member, message.log_leadership_term_id);
}

}  // namespace tern::cluster
