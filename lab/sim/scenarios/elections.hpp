#pragma once
// Three members, and links that are cut and members that die at the very moments at which a weaker
// rule of the consensus loses what was answered, or stands still for ever: the stories that the
// model of the rules (lab/model) tells, and some more, played by the members themselves.
//
// A seed is a story in a weather of its own. Where a member keeps to the
// rules the story goes another way, and ends well.

#include <cstdint>
#include <span>
#include <string_view>

#include "tern/testing/sim/run.hpp"

namespace tern::sim {

void play_elections(Run& run);

/// The story at i is played by the seeds i, i + kStorySeedStep, ..., however many are added after
/// it. Seeds that are nobody's go round the stories.
inline constexpr std::uint64_t kStorySeedStep = 64;

/// Names of the stories.
[[nodiscard]] std::span<const std::string_view> election_stories() noexcept;

}  // namespace tern::sim
