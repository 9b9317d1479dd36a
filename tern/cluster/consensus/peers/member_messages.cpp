#include "tern/cluster/consensus/peers/member_messages.hpp"

#include <fmt/format.h>

#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/access/message_sender.hpp"
#include "tern/cluster/consensus/election/announcement_message.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

template <typename Message>
void MemberMessages::decode_and_handle(ConstBytes bytes) {
    if (const auto message = wire::decode<Message>(bytes)) {
        // Messages that do not name their sender come from the leader.
        const auto sender_id = sender_of(*message, core_.leader_id());
        const auto stamp = read_stamp(bytes);
        if (!core_.standing.accepts(sender_id, stamp)) return;
        if (auto* sender = find_member(core_.reporting_members(), sender_id);
            sender != nullptr && !stamp) {
            sender->abstains = false;
        }
        if (core_.state() == ModuleState::init) return;  // The member is still starting.
        if constexpr (requires { core_.events.on_message(*message); })
            core_.events.on_message(*message);
        if constexpr (requires { handle(*message, rules::ConfigurationId{}); }) {
            handle(*message, read_configuration_id(bytes));
        } else {
            handle(*message);
        }
    } else {
        core_.errors.event(fmt::format("message templateId={} from a member is malformed: {}",
                                       Message::kId.id, wire::to_string(message.error())));
    }
}

void MemberMessages::on_message(ConstBytes message) {
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->schema_id != msg::kSchema.id) {
        core_.errors.event(
            fmt::format("a message from a member has an unexpected schema: expected schemaId={}",
                        msg::kSchema.id));
        return;
    }
    if (header->template_id != msg::AppendPosition::kId.id &&
        header->template_id != msg::CommitPosition::kId.id &&
        header->template_id != MemberMarks::kId.id)
        core_.platform.clock.note_activity();
    switch (header->template_id) {
        case msg::CanvassPosition::kId:
            return decode_and_handle<msg::CanvassPosition>(message);
        case msg::RequestVote::kId:
            return decode_and_handle<msg::RequestVote>(message);
        case msg::Vote::kId:
            return decode_and_handle<msg::Vote>(message);
        case msg::NewLeadershipTerm::kId:
            return decode_and_handle<msg::NewLeadershipTerm>(message);
        case msg::AppendPosition::kId:
            return decode_and_handle<msg::AppendPosition>(message);
        case msg::CommitPosition::kId:
            return decode_and_handle<msg::CommitPosition>(message);
        case msg::CatchupPosition::kId:
            return decode_and_handle<msg::CatchupPosition>(message);
        case msg::StopCatchup::kId:
            return decode_and_handle<msg::StopCatchup>(message);
        case msg::TerminationPosition::kId:
            return decode_and_handle<msg::TerminationPosition>(message);
        case ReadProbe::kId:
            return decode_and_handle<ReadProbe>(message);
        case ReadConfirmation::kId:
            return decode_and_handle<ReadConfirmation>(message);
        case LogRangeRequest::kId:
            return decode_and_handle<LogRangeRequest>(message);
        case LogRangeReply::kId:
            return decode_and_handle<LogRangeReply>(message);
        case OutcomeVote::kId:
            return decode_and_handle<OutcomeVote>(message);
        case MemberMarks::kId:
            return decode_and_handle<MemberMarks>(message);
        case msg::TerminationAck::kId:
            return decode_and_handle<msg::TerminationAck>(message);
        default:
            return;  // of backups and standbys, or not known yet
    }
}

/// Somebody looks for a leader.
void MemberMessages::handle(const msg::CanvassPosition& message) {
    auto* member = find_member(core_.reporting_members(), message.follower_member_id);
    if (member == nullptr || member->id == core_.ctx.member_id) return;
    catchups_.stop(member->id);
    member->progress.on_canvass();
    member->is_busy = false;
    if (election_ != nullptr) return election_->on_canvass_position(*member, message);
    if (follower_) return join_search(*member);
    const rules::Term log_term(message.log_leadership_term_id);
    if (log_term > core_.term() || core_.is_resigning()) return;
    // A sign of life, and no more: its log may end in what is about to be cut (CON-4.3).
    member->update_position(message.log_leadership_term_id, message.log_position, core_.now_ns());
    if (planted(Fault::older_terms_counted)) {
        member->progress.on_report({rules::Position(message.log_position), true});
    }
    if (core_.log_extent.begins_after(log_term)) return;
    core_.send(*member, make_announcement(core_, log_term,
                                          {.term_base = rules::Position(core_.term_base_position()),
                                           .log_position = core_.published_position(),
                                           .commit_position = core_.commit_position()}));
}

/// A leader that closes tells the end of its log, but what it says last may be lost on the way to
/// one member; the others cannot go on without that one. Should the leader live, it says so at
/// once.
void MemberMessages::join_search(const ClusterMember& searching) {
    const auto silence_ns = follower_->leader_silence_ns();
    const bool is_silent =
        silence_ns > core_.elections.tolerated_silence_ns(core_.term(), core_.now_ns());
    const bool is_at_work = core_.may_apply() && !termination_.is_pending();
    if (is_at_work) follower_->check_leader_gone();
    if (!planted(Fault::leader_not_probed)) follower_->probe_leader();
    if (!is_at_work || !is_silent || searching.id == core_.leader_id() || searching.is_learner)
        return;
    core_.elections.on_leader_doubted(core_.term(), core_.now_ns());
    core_.enter_election(fmt::format(
        "the leader is silent, and member {} has also started an election", searching.id));
}

void MemberMessages::handle(const msg::RequestVote& message, rules::ConfigurationId configuration) {
    if (!rules::is_counted(configuration, core_.standing.configuration().id) &&
        !planted(Fault::vote_ignores_configuration)) {
        return;
    }
    auto* candidate = find_member(core_.reporting_members(), message.candidate_member_id);
    if (candidate == nullptr || candidate->id == core_.ctx.member_id) return;
    if (election_ != nullptr) return election_->on_request_vote(*candidate, message);
    const bool is_heard = !planted(Fault::vote_request_ignored);
    if (rules::Term(message.candidate_term_id) <= core_.term() || !is_heard) return;
    termination_.on_vote_request(candidate->id);
    core_.enter_election(
        fmt::format("unexpected vote request: this.leadershipTermId={} candidateTermId={}",
                    core_.term(), message.candidate_term_id),
        -1,
        // In a leadership transfer, the successor's request can overtake the end of the log.
        candidate->id == core_.elections.successor_id(core_.now_ns()));
}

void MemberMessages::handle(const msg::Vote& message) {
    if (election_ != nullptr) election_->on_vote(message);
}

void MemberMessages::on_leader_heartbeat(std::int32_t leader_id, rules::Term term,
                                         rules::Position committed) {
    if (!follower_ || term != core_.term() || leader_id != core_.leader_id()) return;
    core_.terms.on_commit_position(committed);
    follower_->on_leader_heard();
}

void MemberMessages::handle(const msg::NewLeadershipTerm& message) {
    auto* leader = find_member(core_.reporting_members(), message.leader_member_id);
    if (leader == nullptr || leader->id == core_.ctx.member_id) return;
    core_.versions.check_announced(message.app_version);
    const rules::Term term(message.leadership_term_id);
    core_.hear_leader(term);
    if (election_ != nullptr) return election_->on_new_leadership_term(*leader, message);
    if (term > core_.term()) {
        core_.enter_election(fmt::format(
            "unexpected new leadership term event: this.leadershipTermId={} newLeadershipTermId={}",
            core_.term(), message.leadership_term_id));
    } else {
        on_leader_heartbeat(message.leader_member_id, term,
                            rules::Position(message.commit_position));
    }
}

void MemberMessages::handle(const msg::AppendPosition& message,
                            rules::ConfigurationId configuration) {
    auto* follower = find_member(core_.reporting_members(), message.follower_member_id);
    if (follower == nullptr || core_.role() != Role::leader) return;
    const auto own_term = core_.own_member().leadership_term_id;
    if (message.leadership_term_id > own_term) return;
    core_.on_append_position(*follower, message, configuration);
    catchups_.on_append_position(*follower, message);
}

void MemberMessages::handle(const msg::CommitPosition& message) {
    const rules::Term term(message.leadership_term_id);
    core_.hear_leader(term);
    if (election_ != nullptr) return election_->on_commit_position(message);
    if (term > core_.term()) {
        core_.enter_election(
            fmt::format("unexpected commit position from new leader - this.leadershipTermId={} "
                        "newLeadershipTermId={} newLeaderMemberId={}",
                        core_.term(), message.leadership_term_id, message.leader_member_id));
    } else {
        on_leader_heartbeat(message.leader_member_id, term, rules::Position(message.log_position));
    }
}

void MemberMessages::handle(const MemberMarks& message, rules::ConfigurationId configuration) {
    core_.confirmations.on_marks(message);
    if (follower_ && election_ == nullptr && message.member_id == core_.leader_id() &&
        rules::Term(message.leadership_term_id) == core_.term() &&
        rules::is_counted(configuration, core_.standing.configuration().id))
        follower_->on_leader_recorded(rules::Position(message.recorded_position));
}

void MemberMessages::handle(const msg::CatchupPosition& message) {
    auto* follower = find_member(core_.reporting_members(), message.follower_member_id);
    if (core_.role() != Role::leader || follower == nullptr) return;
    catchups_.on_catchup_position(*follower, message);
}

void MemberMessages::handle(const msg::StopCatchup& message) {
    const bool is_for_us = message.follower_member_id == core_.ctx.member_id;
    if (is_for_us && core_.follower_log() != nullptr) core_.follower_log()->leave_catchup();
}

void MemberMessages::handle(const msg::TerminationPosition& message) {
    if (termination_.on_position(message) && follower_) follower_->on_leader_heard();
}

void MemberMessages::handle(const msg::TerminationAck& message) { termination_.on_ack(message); }

}  // namespace tern::cluster
