#pragma once
// How long scenarios with archives wait, in virtual time.

#include <cstdint>

namespace tern::sim {

/// For archives to serve, and for what was asked of them to come to its end.
inline constexpr std::int64_t kServiceNs = 120'000'000'000;
/// For a program that was asked to end.
inline constexpr std::int64_t kEndNs = 90'000'000'000;
/// Between two starts of an archive that ends by errors.
inline constexpr std::int64_t kStartIntervalNs = 100'000'000;

}  // namespace tern::sim
