#pragma once
// Writes zeros ahead of a synced recording's small writes.
//
// A sync that reaches a new disk block must also store the file system's metadata, which about
// doubles its cost. Zeros that were written earlier let many syncs share that cost. They read the
// same as the hole that they replace.
//
// Thread safety: none. Each segment file needs a new object.

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>

#include "tern/archive/known_zeros.hpp"
#include "tern/base/math.hpp"
#include "tern/platform/storage.hpp"

namespace tern::archive {

class SegmentPrefill {
  public:
    /// From this length on, the zeros would cost more than the metadata.
    static constexpr std::int64_t kLargeWrite = 32 << 10;
    static constexpr std::int64_t kMaxAhead = 256 << 10;

    /// Call this between a write that ended at `end` and its sync. Nothing may follow `end`.
    void after_write(platform::File& file, std::int64_t length, std::int64_t end,
                     std::int64_t file_length) {
        // Large writes would use up the zeros before many small ones have gained from them.
        small_bytes_ = length >= kLargeWrite ? 0 : small_bytes_ + length;
        if (end <= filled_ || small_bytes_ < std::ssize(kZeros)) return;
        // The limit of small_bytes_ keeps a short recording small.
        filled_ =
            std::min(align_up(end + std::min(small_bytes_, kMaxAhead), kPageLength), file_length);
        try {
            for (auto at = align_up(end, kPageLength); at < filled_; at += std::ssize(kZeros)) {
                const auto piece = std::min(std::ssize(kZeros), filled_ - at);
                file.write_at(at, ConstBytes(kZeros).first(static_cast<std::size_t>(piece)));
            }
        } catch (const platform::StorageError& error) {
            // A disk without space for the zeros may still have space for the next messages.
            if (error.error_number() != ENOSPC && error.error_number() != EDQUOT) throw;
        }
    }

    /// Whether a write that ends at `end` reaches only zeros that have been written and synced.
    [[nodiscard]] bool covers(std::int64_t end) const noexcept { return end <= filled_; }
    /// Call this instead of after_write() for such a write.
    void count(std::int64_t length) noexcept { small_bytes_ += length; }

  private:
    static constexpr std::array<std::byte, 16 << 10> kZeros{};

    std::int64_t small_bytes_ = 0;  // since the last large write
    std::int64_t filled_ = 0;
};

}  // namespace tern::archive
