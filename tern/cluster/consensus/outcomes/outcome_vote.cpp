#include "tern/cluster/consensus/outcomes/outcome_vote.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {
namespace {

bool have_same_decisions(const Witness& one, const Witness& other) {
    return std::ranges::equal(one.digests, other.digests, {}, &OutcomeDigest::decisions,
                              &OutcomeDigest::decisions);
}

bool have_same_digests(const Witness& one, const Witness& other) {
    return one.digests == other.digests;
}

/// Returns a witness with whom at least `count` agree, itself included.
const Witness* find_supported(std::span<const Witness> witnesses, std::size_t count,
                              bool (*agree)(const Witness&, const Witness&)) {
    const auto found = std::ranges::find_if(witnesses, [&](const Witness& one) {
        return std::cmp_greater_equal(
            std::ranges::count_if(witnesses, [&](const auto& other) { return agree(one, other); }),
            count);
    });
    return found == witnesses.end() ? nullptr : &*found;
}

/// Callers have heard nothing that follows an exception, so a member that has got further without
/// one is right, unless another has got equally far with other decisions.
const Witness* find_furthest(std::span<const Witness> witnesses) {
    const Witness& furthest = *std::ranges::max_element(witnesses, {}, &Witness::first_failure);
    const bool is_unopposed = std::ranges::all_of(witnesses, [&](const Witness& other) {
        return other.first_failure < furthest.first_failure || have_same_decisions(furthest, other);
    });
    return is_unopposed ? &furthest : nullptr;
}

}  // namespace

std::optional<Verdict> reach_verdict(std::span<const Witness> witnesses, const Hearing& hearing) {
    const std::size_t needed = std::min(hearing.quorum, hearing.sound_voters);
    if (witnesses.empty() || witnesses.size() < needed) return std::nullopt;
    const bool have_all_voted = witnesses.size() >= hearing.sound_voters;
    if (const Witness* const majority = find_supported(witnesses, needed, have_same_decisions)) {
        // The leader may have acknowledged the command on which the others have failed.
        if (majority->first_failure != kNoFailure && hearing.is_leader_sound &&
            !planted(Fault::acknowledged_call_outvoted)) {
            const auto leader = std::ranges::find_if(witnesses, &Witness::is_leader);
            if (leader == witnesses.end()) return std::nullopt;
            if (leader->first_failure > majority->first_failure)
                return Verdict{&*leader, Agreement::decisions};
        }
        if (const Witness* const witness = find_supported(witnesses, needed, have_same_digests))
            return Verdict{witness, Agreement::all};
        if (!have_all_voted && !hearing.are_details_overdue) return std::nullopt;
        return Verdict{majority, Agreement::decisions};
    }
    const Witness* const furthest = find_furthest(witnesses);
    if (have_all_voted) {
        return furthest != nullptr ? Verdict{furthest, Agreement::decisions}
                                   : Verdict{&witnesses.front(), Agreement::none};
    }
    // If all of these have exceptions, only a missing voter can tell which of them count.
    if (!hearing.are_votes_overdue || furthest == nullptr || furthest->first_failure != kNoFailure)
        return std::nullopt;
    return Verdict{furthest, Agreement::decisions};
}

}  // namespace tern::cluster
