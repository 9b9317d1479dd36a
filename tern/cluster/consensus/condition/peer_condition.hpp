#pragma once
// Turns what a member knows about itself, or what a peer has reported, into a condition. Pure.

#include "tern/cluster/consensus/peers/peer_messages.hpp"
#include "tern/cluster/consensus/rules/condition.hpp"

namespace tern::cluster {

struct ConditionFacts {
    rules::Standing standing = rules::Standing::voter;
    Impairments impairments = 0;
    bool is_damaged = false;
    bool is_diverged = false;
    bool has_other_outcomes = false;
    bool is_saving = false;
    bool is_behind = false;
};

[[nodiscard]] constexpr rules::Condition condition_of(const ConditionFacts& facts) {
    using namespace rules::flaw;
    const auto bit = [](bool is_set, unsigned value) { return is_set ? value : 0U; };
    const unsigned flaws = bit(facts.standing == rules::Standing::incomplete, kRecovering) |
                           bit(facts.standing == rules::Standing::lost, kLost) |
                           bit(facts.is_damaged, kDamaged) | bit(facts.is_diverged, kDiverged) |
                           bit(facts.has_other_outcomes, kOtherOutcomes) |
                           bit(facts.is_saving, kSaving) | bit(facts.is_behind, kBehind) |
                           bit((facts.impairments & impairment::kOutages) != 0, kUnusable);
    return {static_cast<rules::Flaws>(flaws),
            static_cast<Impairments>(facts.impairments |
                                     bit(facts.is_diverged, impairment::kDiverged))};
}

/// A peer does not report that it is saving or behind.
[[nodiscard]] inline rules::Condition condition_of(const PeerStatus& peer) {
    return condition_of(
        ConditionFacts{.standing = peer.testimony.standing,
                       .impairments = peer.impairments,
                       .is_damaged = peer.has(status_flags::kDamaged),
                       .is_diverged = peer.is_diverged,
                       .has_other_outcomes = peer.other_outcomes != OtherOutcomes::none});
}

}  // namespace tern::cluster
