#pragma once
// Wakes the threads that sleep until something is written to a log buffer (TRN-16).
//
// Thread safety: any thread of any process.

#include <array>
#include <atomic>
#include <cstdint>

namespace tern::memory {

class Bells;

/// The set of bells that a log's writers ring. It fills one cache line of the log's metadata.
struct LogListeners {
    static constexpr int kBitsPerWord = 64;
    static constexpr int kWords = 7;

    void add(int bell) noexcept {
        word_of(bell).fetch_or(bit_of(bell));
        used_words.fetch_or(bit_of(bell / kBitsPerWord));
    }
    void remove(int bell) noexcept { word_of(bell).fetch_and(~bit_of(bell)); }

    std::atomic<std::uint64_t> used_words;  ///< Its bits are never cleared.
    std::array<std::atomic<std::uint64_t>, kWords> words;

  private:
    static std::uint64_t bit_of(int index) noexcept { return 1ULL << (index % kBitsPerWord); }
    std::atomic<std::uint64_t>& word_of(int bell) noexcept {
        return words[static_cast<std::size_t>(bell / kBitsPerWord)];
    }
};

class LogSignal {
  public:
    /// Without `bells`, it wakes nobody.
    LogSignal(Bells* bells, const LogListeners& listeners) noexcept
        : bells_(bells), listeners_(bells != nullptr ? &listeners : &kNobody) {}

    /// Call it after committing a frame.
    void ring() const noexcept {
        if (listeners_->used_words.load(std::memory_order_relaxed) != 0) ring_listeners(0);
    }
    /// The same for the driver, which must not wake itself.
    void ring_subscribers() const noexcept {
        if (listeners_->used_words.load(std::memory_order_relaxed) != 0) ring_listeners(1);
    }
    void ring_driver() const noexcept;

  private:
    static constexpr LogListeners kNobody{};

    void ring_listeners(int first_bell) const noexcept;

    Bells* bells_;
    const LogListeners* listeners_;
};

}  // namespace tern::memory
