#pragma once
// Frees the pages of a lean log behind its stream (DRV-12.6).
//
// Thread safety: one thread.

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <utility>

#include "tern/driver/huge_pages.hpp"
#include "tern/driver/reused_pages.hpp"
#include "tern/logbuffer/position.hpp"
#include "tern/platform/storage.hpp"

namespace tern::driver {

class LeanPages {
  public:
    /// For a log that is not lean.
    LeanPages() = default;
    LeanPages(platform::Mapping& mapping, std::int32_t term_length,
              std::shared_ptr<const HugePages> huge,
              std::shared_ptr<const ReusedPages> reused) noexcept
        : mapping_(&mapping),
          term_length_(term_length),
          huge_(std::move(huge)),
          reused_(std::move(reused)) {}

    [[nodiscard]] bool is_releasing() const noexcept { return mapping_ != nullptr; }
    /// While this is true, the owner frees nothing, and cleans the log like any other.
    [[nodiscard]] bool is_reusing() const { return reused_ && reused_->is_reusing(); }
    [[nodiscard]] std::int64_t log_length() const noexcept {
        return logbuffer::kPartitionCount * term_length_;
    }
    /// Pages are freed in whole pieces, because each call has a fixed cost.
    [[nodiscard]] std::int64_t piece_start(std::int64_t position) const noexcept {
        if (huge_ && position < huge_->end()) return position & -HugePages::kLength;
        return position & -std::min(kPieceLength, term_length_);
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

    /// Zeroes the bytes between the released pages and `to`, which everybody has consumed, so that
    /// the last messages of a quiet stream do not stay in shared memory. It does nothing if the
    /// previous call was less than a second ago.
    void wipe(std::int64_t released, std::int64_t to, std::int64_t now_ns) noexcept {
        if (!is_releasing() || to <= wiped_ || now_ns < next_wipe_ns_ || is_reusing()) return;
        next_wipe_ns_ = now_ns + kWipeIntervalNs;
        const std::int64_t from = std::max({std::exchange(wiped_, to), released, piece_start(to)});
        for (std::int64_t at = from; at < to;) {
            const std::int64_t offset = at % log_length();
            const std::int64_t length = std::min(to - at, log_length() - offset);
            std::memset(mapping_->bytes().data() + offset, 0, static_cast<std::size_t>(length));
            at += length;
        }
    }

  private:
    static constexpr std::int64_t kWipeIntervalNs = 1'000'000'000;
    static constexpr std::int64_t kPieceLength = std::int64_t{128} << 10;

    platform::Mapping* mapping_ = nullptr;
    std::int64_t term_length_ = 0;
    std::int64_t wiped_ = 0;
    std::int64_t next_wipe_ns_ = INT64_MIN;
    std::shared_ptr<const HugePages> huge_;      // may be null
    std::shared_ptr<const ReusedPages> reused_;  // may be null
};

}  // namespace tern::driver
