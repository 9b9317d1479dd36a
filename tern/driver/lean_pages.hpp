#pragma once
// Frees the pages of a lean log behind its stream (DRV-12.6). Faulting them in again would cost a
// fast stream a quarter of its throughput, so such a stream keeps them until it slows down.
//
// Thread safety: one thread.

#include <algorithm>
#include <cstdint>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/logbuffer/position.hpp"
#include "tern/platform/storage.hpp"

namespace tern::driver {

class LeanPages {
  public:
    /// For a log that is not lean.
    LeanPages() = default;
    LeanPages(platform::Mapping& mapping, std::int32_t term_length, bool may_keep) noexcept
        : mapping_(&mapping), term_length_(term_length), may_keep_(may_keep) {}

    [[nodiscard]] bool is_releasing() const noexcept { return mapping_ != nullptr && !is_fast_; }
    [[nodiscard]] std::int64_t log_length() const noexcept {
        return logbuffer::kPartitionCount * term_length_;
    }
    /// Pages are freed in whole pieces, because each call has a fixed cost.
    [[nodiscard]] std::int64_t piece_start(std::int64_t position) const noexcept {
        return position & -std::min(kPieceLength, term_length_);
    }

    /// Call it periodically. After true, the owner should free the pages ahead of the stream.
    [[nodiscard]] bool has_slowed(std::int64_t position, std::int64_t now_ns) noexcept {
        if (!may_keep_ || now_ns - measured_ns_ < kPeriodNs) return false;
        const std::int64_t elapsed_ms =
            (now_ns - std::exchange(measured_ns_, now_ns)) / kNanosPerMilli;
        const std::int64_t per_ms =
            (position - std::exchange(measured_position_, position)) / elapsed_ms;
        const bool was_fast = std::exchange(is_fast_, per_ms >= term_length_ / kSlowTermMs);
        return was_fast && !is_fast_;
    }

    /// Zeroes and frees the bytes between two positions.
    void release(std::int64_t from, std::int64_t to) noexcept {
        while (from < to) {
            const std::int64_t offset = from % log_length();
            const std::int64_t length = std::min(to - from, log_length() - offset);
            mapping_->release(mapping_->bytes().subspan(static_cast<std::size_t>(offset),
                                                        static_cast<std::size_t>(length)));
            from += length;
        }
    }

  private:
    static constexpr std::int64_t kPieceLength = std::int64_t{128} << 10;
    static constexpr std::int64_t kPeriodNs = 250 * kNanosPerMilli;
    /// A stream that takes longer than this to fill a term is slow.
    static constexpr std::int64_t kSlowTermMs = 2000;

    platform::Mapping* mapping_ = nullptr;
    std::int64_t term_length_ = 0;
    bool may_keep_ = false;
    bool is_fast_ = false;
    std::int64_t measured_ns_ = 0;
    std::int64_t measured_position_ = 0;
};

}  // namespace tern::driver
