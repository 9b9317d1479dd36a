#include "tern/cluster/consensus/condition/member_conditions.hpp"

#include "tern/cluster/consensus/condition/peer_condition.hpp"

namespace tern::cluster {

rules::Condition MemberConditions::own() const {
    return condition_of(ConditionFacts{
        .standing = standing_.state().standing,
        .impairments = fitness_.impairments(),
        .is_damaged = is_damaged_,
        .is_diverged = is_outvoted() || standing_.repair_position() > 0,
        .has_other_outcomes = standing_.other_outcomes() != OtherOutcomes::none,
        .is_saving =
            replica_.state() == ModuleState::snapshot && replica_.snapshot_action().is_delegated,
        .is_behind = is_behind_});
}

rules::Condition MemberConditions::of(std::int32_t member_id) const {
    if (member_id == replica_.ctx.member_id) return own();
    const auto* peer = standing_.peers().find(member_id);
    return peer != nullptr && peer->status ? condition_of(*peer->status) : rules::Condition{};
}

bool MemberConditions::can_be_spared(std::int64_t fresh_ns) const {
    using namespace rules::flaw;
    const auto can_serve = [&](const Peer& peer) {
        if (peer.is_learner || !peer.status || peer.status->asked_ns < fresh_ns ||
            peer.status->identity != standing_.state().identity)
            return false;
        const auto condition = of(peer.id);
        // Of several damaged members, the one with the lowest id goes first.
        return peer.status->testimony.office != rules::Office::none &&
               !condition.has(kRecovering | kLost) &&
               (!condition.has(kDamaged) || peer.id > replica_.ctx.member_id);
    };
    return std::cmp_greater_equal(std::ranges::count_if(standing_.peers().all(), can_serve),
                                  standing_.peers().quorum());
}

bool MemberConditions::keeps_up(const ClusterMember& member) const {
    using namespace rules::flaw;
    const auto& status = standing_.peers().find(member.id)->status;
    if (!status || status->identity != standing_.state().identity) return false;
    const bool follows = status->testimony.office == rules::Office::follower &&
                         status->testimony.log.term == replica_.term();
    const auto& log = replica_.log_publisher;
    const bool is_near =
        log.position() - member.progress.match().value() <= near_live_window(log.term_length());
    return follows && is_near && !member.is_busy &&
           !condition_of(*status).has(kRecovering | kLost | kDamaged);
}

}  // namespace tern::cluster
