#pragma once
// Whether two members have the same history (CON-19.7). A copy of a cluster that runs elsewhere has
// the same identity, and can reach the same terms and positions with other entries.

#include <algorithm>
#include <cstdint>
#include <span>

#include "tern/cluster/consensus/rules/types.hpp"

namespace tern::cluster::rules {

/// A committed part of one term. The default is empty, and contradicts nothing.
struct TermMark {
    Term term{-1};
    Position base{};
    Position end{};
    /// A digest of the term's first entry, which holds its leader's time and a random session id.
    std::int64_t fingerprint = 0;

    bool operator==(const TermMark&) const = default;
};

/// A term has one first entry, and a committed position belongs to one term. A missing or outdated
/// mark can hide a contradiction, but never causes one.
[[nodiscard]] inline bool contradicts(std::span<const TermMark> history, const TermMark& other) {
    return std::ranges::any_of(history, [&](const TermMark& own) {
        const bool overlaps = own.base < other.end && other.base < own.end;
        return (overlaps || own.term == other.term) && own.fingerprint != other.fingerprint;
    });
}

}  // namespace tern::cluster::rules
