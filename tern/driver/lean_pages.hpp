#pragma once
// Frees the pages of a lean log behind its stream (DRV-12.6).
//
// Thread safety: one thread.

#include <algorithm>
#include <cstdint>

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

  private:
    static constexpr std::int64_t kPieceLength = std::int64_t{128} << 10;

    platform::Mapping* mapping_ = nullptr;
    std::int64_t term_length_ = 0;
    std::shared_ptr<const HugePages> huge_;      // may be null
    std::shared_ptr<const ReusedPages> reused_;  // may be null
};

}  // namespace tern::driver
