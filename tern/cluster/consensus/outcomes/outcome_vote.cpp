#include "tern/cluster/consensus/outcomes/outcome_vote.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

std::optional<Verdict> reach_verdict(std::span<const Witness> witnesses, const Hearing& hearing) {
    const auto agree = [&](const OutcomeDigest& one, const OutcomeDigest& other) {
        return one.matches(other, hearing.compares_details);
    };
    for (const Witness& one : witnesses) {
        const auto count = std::ranges::count_if(witnesses, [&](const Witness& other) {
            return std::ranges::equal(one.digests, other.digests, agree);
        });
        if (std::cmp_greater_equal(count, hearing.quorum))
            return Verdict{&one, hearing.compares_details ? Agreement::all : Agreement::decisions};
    }
    // A missing voter may have confirmed outcomes together with any one of these.
    const bool have_all_voted =
        witnesses.size() >= hearing.sound_voters || planted(Fault::outcomes_chosen_early);
    if (witnesses.empty() || !have_all_voted ||
        (witnesses.size() > 1 && !hearing.have_marks_arrived))
        return std::nullopt;
    // Whoever has the latest confirmation has all earlier ones, because any two quorums meet.
    const auto rank = [](const Witness& one) { return std::pair(one.confirmed, one.is_leader); };
    return Verdict{&*std::ranges::max_element(witnesses, {}, rank), Agreement::chosen};
}

}  // namespace tern::cluster
