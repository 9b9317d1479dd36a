// Rounds of reads in the consensus model. They run the product's rule.
#pragma once

#include <algorithm>

#include "lab/model/world.hpp"
#include "tern/cluster/consensus/rules/read_round.hpp"

namespace tern::model {

inline void begin_round(World& world, const Member& asker) {
    int needed = world.acknowledged_length;
    for (const Member& member : world.members) needed = std::max<int>(needed, member.applied);
    world.round = {.term = asker.term(), .needed = needed, .counted = 0, .index = 0};
}

inline void confirm_round(const Options& options, World& world, int self) {
    const Member& own = nth(world.members, self);
    const bool has_committed = own.applied > nth(own.base, own.term());
    const int index_of_reads = options.read_ignores_early_commit
                                   ? int{own.applied}
                                   : std::max<int>(own.applied, own.early);
    const auto vote = rules::confirm_read(
        {Term(world.round.term), {}},
        {{own.terms.term(), {}},
         own.is_voter(),
         own.leads(),
         has_committed ? std::optional(Position(index_of_reads)) : std::nullopt});
    if (!vote) return;
    if (vote->counts) world.round.counted |= 1 << self;
    if (vote->read_index) world.round.index = number(*vote->read_index);

    rules::ReadRound round(0, options.read_without_quorum ? 1 : kMembers);
    const auto index =
        world.round.index != 0 ? std::optional(Position(world.round.index)) : std::nullopt;
    for (std::size_t id = 0; id < kMembers; ++id)
        round.on_vote(0, id, {(world.round.counted >> id & 1) != 0, index});
    if (!round.read_index()) return;
    if (world.round.index < world.round.needed) world.violations |= kStaleRead;
    world.round = {};
}

}  // namespace tern::model
