#pragma once
// Brings the pages of a sparse log into memory just before its stream gets there, the first time
// round. Else whoever writes a message waits for the kernel at each new page.
//
// How far ahead follows the stream's pace: one that stands still takes no memory, a slow one a page
// at a time, between two messages.
//
// Thread safety: the conductor's thread only.

#include <algorithm>
#include <cstdint>

#include "tern/driver/huge_pages.hpp"
#include "tern/driver/reused_pages.hpp"
#include "tern/platform/storage.hpp"

namespace tern::driver {

class PagesAhead {
  public:
    static constexpr std::int64_t kMaxLead = 16 << 20;   ///< bytes ahead of the stream
    static constexpr std::int64_t kMaxStep = 256 << 10;  ///< bytes in one duty cycle

    /// Of a log that has all its pages.
    PagesAhead() = default;
    /// `mapping` has the log, and lives as long as follow() is called.
    PagesAhead(platform::Mapping& mapping, std::int32_t term_length) noexcept
        : mapping_(&mapping), term_length_(term_length) {}

    /// For a log whose pages are freed behind the stream. It needs new ones in every round.
    [[nodiscard]] static PagesAhead endless(platform::Mapping& mapping, std::int32_t term_length,
                                            std::shared_ptr<HugePages> huge,
                                            std::shared_ptr<ReusedPages> reused) noexcept {
        PagesAhead pages(mapping, term_length);
        pages.huge_ = std::move(huge);
        pages.reused_ = std::move(reused);
        pages.is_endless_ = true;
        return pages;
    }

    /// Says that follow() is called regularly even if it reports no work. Pages that are only
    /// planned then do not keep the thread awake, where it would take a CPU from the stream.
    void set_polled() noexcept { is_polled_ = true; }

    /// The stream has come so far. Returns work done. Without set_polled(), that is 0 only if at
    /// most a page is left.
    int follow(std::int64_t position) { return mapping_ == nullptr ? 0 : go_on(position); }

  private:
    int go_on(std::int64_t position);
    [[nodiscard]] std::int64_t wanted_end() const noexcept;
    [[nodiscard]] bool needs_another_call() const noexcept;

    platform::Mapping* mapping_ = nullptr;  // null: nothing is left to do
    std::int64_t term_length_ = 0;
    std::int64_t lead_ = 0;
    bool is_endless_ = false;
    bool is_polled_ = false;
    std::shared_ptr<HugePages> huge_;      // may be null
    std::shared_ptr<ReusedPages> reused_;  // may be null
    // Positions:
    std::int64_t seen_ = -1;  // at the last look
    std::int64_t ready_ = 0;  // pages before it have been seen to
    std::int64_t end_ = 0;    // of the first time round
    // The current batch is complete from pending_end_ to batch_end_.
    std::int64_t pending_end_ = 0;
    std::int64_t batch_end_ = 0;
};

}  // namespace tern::driver
