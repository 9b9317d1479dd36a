#pragma once
// Prepares the disk space ahead of a synced recording's writes.
//
// A sync that reaches a new disk block must also store the file system's metadata, which about
// doubles its cost. Zeros that were written earlier let many syncs share that cost. They read the
// same as the hole that they replace. Ahead of large writes, the blocks are only reserved, so that
// starting such a write need not wait for their allocation.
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
    static constexpr std::int64_t kMaxReserved = 2 << 20;
    /// After this many small writes in a row, zeros replace the reserved blocks.
    static constexpr std::int64_t kSmallRun = 8;

    /// Call this between a write that ended at `end` and its sync. Nothing may follow `end`.
    void after_write(platform::File& file, std::int64_t length, std::int64_t end,
                     std::int64_t file_length) {
        count(length);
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

    /// Call this before after_write() if the write was direct.
    void reserve(platform::DirectAppender& appender, std::int64_t length, std::int64_t end,
                 std::int64_t file_length) {
        if (!is_medium(length) || end + length <= reserved_) return;
        // The limit of medium_bytes_ keeps a short recording small.
        const std::int64_t wanted =
            std::min(align_up(end + std::min(medium_bytes_ + length, kMaxReserved), kPageLength),
                     file_length);
        if (wanted > end && appender.reserve(end, wanted - end)) reserved_ = wanted;
    }

    /// Whether a write that ends at `end` needs neither new blocks nor new zeros.
    [[nodiscard]] bool covers(std::int64_t end) const noexcept {
        return end <= filled_ || (end <= reserved_ && small_writes_ < kSmallRun);
    }
    /// Call this instead of after_write() for such a write.
    void count(std::int64_t length) noexcept {
        // Large writes would use up the zeros before many small ones have gained from them.
        small_bytes_ = length >= kLargeWrite ? 0 : small_bytes_ + length;
        small_writes_ = length >= kLargeWrite ? 0 : small_writes_ + 1;
        if (is_medium(length)) medium_bytes_ += length;
    }

  private:
    static constexpr std::array<std::byte, 16 << 10> kZeros{};

    /// Whether a write is large, but can still be started without waiting for it.
    static bool is_medium(std::int64_t length) noexcept {
        return length >= kLargeWrite && length <= platform::DirectAppender::kMaxLength;
    }

    std::int64_t small_bytes_ = 0;   // since the last large write
    std::int64_t small_writes_ = 0;  // likewise
    std::int64_t medium_bytes_ = 0;
    std::int64_t filled_ = 0;
    std::int64_t reserved_ = 0;
};

}  // namespace tern::archive
