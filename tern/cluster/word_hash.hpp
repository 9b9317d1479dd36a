#pragma once
// A fast hash that detects accidents, not attacks. The log stores its results, so it must never
// change (ONC-11).

#include <array>
#include <cstdint>

#include "tern/base/bytes.hpp"

namespace tern::cluster {

/// Each step is a bijection of the hash.
[[nodiscard]] constexpr std::uint64_t mix_word(std::uint64_t hash, std::uint64_t word) {
    constexpr std::uint64_t kOddFactor = 0x9E37'79B9'7F4A'7C15;
    hash = ((hash ^ word) + 1) * kOddFactor;
    return hash ^ (hash >> 32);
}

/// It does not include the length.
[[nodiscard]] inline std::uint64_t mix_bytes(std::uint64_t hash, ConstBytes bytes) noexcept {
    constexpr std::size_t kLeastBytesForLanes = 64;
    if (bytes.size() >= kLeastBytesForLanes) {  // The CPU works on independent lanes in parallel.
        std::array<std::uint64_t, 4> lanes{};
        for (; bytes.size() >= sizeof lanes; bytes = bytes.subspan(sizeof lanes)) {
#pragma GCC unroll 4
            for (std::size_t i = 0; i < lanes.size(); ++i)
                lanes[i] =
                    mix_word(lanes[i], load<std::uint64_t>(bytes.data() + (i * sizeof hash)));
        }
        for (const std::uint64_t lane : lanes) hash = mix_word(hash, lane);
    }
    for (; bytes.size() >= sizeof hash; bytes = bytes.subspan(sizeof hash))
        hash = mix_word(hash, load<std::uint64_t>(bytes.data()));
    std::uint64_t rest = 0;
    for (const std::byte byte : bytes) rest = rest << 8 | static_cast<std::uint64_t>(byte);
    return mix_word(hash, rest);
}

}  // namespace tern::cluster
