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
