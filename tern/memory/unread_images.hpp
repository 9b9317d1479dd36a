// Lets a media driver show a subscriber in the same process which UDP images have unread data.
// Polling an idle image costs several cache misses, and this table fits in the cache.
//
// Thread safety: the conductor writes, and any thread reads. One subscriber calls the setters.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

namespace tern::memory {

class UnreadImages {
    using Count = std::atomic<std::uint16_t>;
    struct Unmark {
        void operator()(Count* count) const noexcept {
            count->fetch_sub(1, std::memory_order_relaxed);
        }
    };

  public:
    /// A subscriber with fewer images polls them all.
    static constexpr std::size_t kLeastImages = 16;

    /// The image counts as unread for as long as this exists.
    using Mark = std::unique_ptr<Count, Unmark>;

    [[nodiscard]] Mark mark(std::int64_t image_id) noexcept {
        Count& count = counts_[slot(image_id)];
        count.fetch_add(1, std::memory_order_release);
        const std::int64_t number = marks_.load(std::memory_order_relaxed);
        recent_[static_cast<std::size_t>(number % kRecent)].store(image_id,
                                                                  std::memory_order_release);
        marks_.store(number + 1, std::memory_order_release);
        return Mark(&count);
    }
    /// While this stays the same, no image becomes unread.
    [[nodiscard]] std::int64_t marks() const noexcept {
        return marks_.load(std::memory_order_acquire);
    }
    /// Returns the image of the mark that raised marks() above `number`, unless it is forgotten.
    [[nodiscard]] std::optional<std::int64_t> image_of(std::int64_t number) const noexcept {
        const std::int64_t image_id =
            recent_[static_cast<std::size_t>(number % kRecent)].load(std::memory_order_acquire);
        return marks() - number < kRecent ? std::optional(image_id) : std::nullopt;
    }
    /// Images can share a slot, so it can be true for an idle one.
    [[nodiscard]] bool may_contain(std::int64_t image_id) const noexcept {
        return counts_[slot(image_id)].load(std::memory_order_acquire) != 0;
    }

    /// Names the one image whose slowest subscribers have paused on purpose, or -1. Its other
    /// subscribers may then get a whole term ahead of them (DSR-9.5).
    void set_paused(std::int64_t image_id) noexcept {
        if (!is_paused(image_id)) paused_id_.store(image_id, std::memory_order_relaxed);
    }
    [[nodiscard]] bool is_paused(std::int64_t image_id) const noexcept {
        return paused_id_.load(std::memory_order_relaxed) == image_id;
    }

    /// Names a follower's log, whose data concerns only the archive until it has been recorded.
    void set_log(std::int64_t image_id) noexcept {
        if (log() != image_id) log_id_.store(image_id, std::memory_order_relaxed);
    }
    [[nodiscard]] std::int64_t log() const noexcept {
        return log_id_.load(std::memory_order_relaxed);
    }

  private:
    static constexpr std::size_t kSlots = 2048;
    static constexpr std::int64_t kRecent = 64;
    static std::size_t slot(std::int64_t image_id) noexcept {
        return static_cast<std::size_t>(image_id) % kSlots;
    }

    std::array<Count, kSlots> counts_{};
    std::array<std::atomic<std::int64_t>, kRecent> recent_{};
    std::atomic<std::int64_t> marks_{0};
    std::atomic<std::int64_t> paused_id_{-1};
    std::atomic<std::int64_t> log_id_{-1};
};

}  // namespace tern::memory
