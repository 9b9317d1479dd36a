#pragma once
// The stream ids that clients on ephemeral ports use instead of kEgressStreamId (CST-9.2).

#include <cstdint>

#include "tern/cluster/cluster_types.hpp"

namespace tern::cluster {

inline constexpr int kOwnEgressBits = 24;

/// Its top byte is kEgressStreamId, and the rest comes from `time_ns`.
[[nodiscard]] constexpr std::int32_t own_egress_stream_id(std::int64_t time_ns) noexcept {
    // The modulus is a prime, so that a coarse clock still gives many different ids.
    constexpr std::uint64_t kIds = (1U << kOwnEgressBits) - 3;
    return (kEgressStreamId << kOwnEgressBits) +
           static_cast<std::int32_t>(static_cast<std::uint64_t>(time_ns) % kIds);
}

[[nodiscard]] constexpr bool is_own_egress_stream_id(std::int32_t stream_id) noexcept {
    return stream_id >> kOwnEgressBits == kEgressStreamId;
}

}  // namespace tern::cluster
