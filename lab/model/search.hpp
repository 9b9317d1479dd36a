#pragma once
// Looks for a violation, breadth first: what it finds first has the fewest steps.
//
// Worlds that differ only in who is who are one. Of each that was seen only a fingerprint is kept,
// 64 bits: that two of some million have the same, and one is missed, is next to impossible.

#include <cstdint>
#include <string>
#include <vector>

#include "lab/model/world.hpp"

namespace tern::model {

struct SearchLimits {
    std::uint64_t states = 20'000'000;  ///< 16 to 32 bytes each, and the worlds of one level
    /// Go on with so many worlds of each level, drawn with `seed`: deep, and not complete. 0: all.
    std::uint64_t sample = 0;
    std::uint64_t seed = 1;
};

struct Finding {
    enum class End : std::uint8_t { violation, complete, sampled, out_of_states };

    End end = End::complete;
    int violations = kNoViolation;  ///< of the world that was found
    std::uint64_t states = 0;
    int steps = 0;  ///< to the violation, or of the longest way that was gone
    /// A line for each step to the violation, and one for the world after it.
    std::vector<std::string> trace;
};

[[nodiscard]] Finding search(const Options& options, const SearchLimits& limits);

}  // namespace tern::model
