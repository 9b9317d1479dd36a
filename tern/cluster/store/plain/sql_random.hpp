#pragma once
// The source of random() and randomblob() under the plain rules: ChaCha20, with a key that absorbs
// every seed. Its output does not reveal the key. Thread safety: none.

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstring>

#include "tern/base/bytes.hpp"

namespace tern::cluster {

class SqlRandom {
  public:
    /// Successive seeds go into different parts of the key.
    void absorb(std::uint64_t seed) noexcept {
        if (seed == 0) return;
        const std::size_t word = kKeyWord + (2 * (seeds_++ % 4));
        state_[word] += static_cast<std::uint32_t>(seed);
        state_[word + 1] += static_cast<std::uint32_t>(seed >> 32);
        unused_ = 0;
    }

    void fill(Bytes bytes) noexcept {
        while (!bytes.empty()) {
            if (unused_ == 0) next_block();
            const std::size_t length = std::min(bytes.size(), unused_);
            unused_ -= length;
            std::memcpy(bytes.data(), std::as_bytes(std::span(block_)).data() + unused_, length);
            bytes = bytes.subspan(length);
        }
    }

  private:
    static constexpr std::size_t kKeyWord = 4;
    static constexpr std::size_t kCounterWord = 12;

    void next_block() noexcept {
        if (++state_[kCounterWord] == 0) ++state_[kCounterWord + 1];
        block_ = state_;
        for (std::size_t round = 0; round < 20; ++round) {
            const std::size_t shift = round % 2;  // Odd rounds mix the diagonals.
            for (std::size_t i = 0; i < 4; ++i) {
                mix(block_[i], block_[4 + ((i + shift) % 4)], block_[8 + ((i + (2 * shift)) % 4)],
                    block_[12 + ((i + (3 * shift)) % 4)]);
            }
        }
        for (std::size_t i = 0; i < block_.size(); ++i) block_[i] += state_[i];
        unused_ = sizeof(block_);
    }

    static void mix(std::uint32_t& a, std::uint32_t& b, std::uint32_t& c,
                    std::uint32_t& d) noexcept {
        d = std::rotl(d ^ (a += b), 16);
        b = std::rotl(b ^ (c += d), 12);
        d = std::rotl(d ^ (a += b), 8);
        b = std::rotl(b ^ (c += d), 7);
    }

    std::array<std::uint32_t, 16> state_{0x6170'7865, 0x3320'646E, 0x7962'2D32, 0x6B20'6574};
    std::array<std::uint32_t, 16> block_{};
    std::size_t unused_ = 0;  // the first bytes of the block
    std::size_t seeds_ = 0;
};

}  // namespace tern::cluster
