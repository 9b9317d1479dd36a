#pragma once
// Lets a publisher show a media driver in the same process which publications it has written to.
// Polling an idle publication costs a TLB miss and a cache miss, and this table fits in the cache.
//
// Thread safety: any thread marks, and the sender clears.

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace tern::memory {

class WrittenPublications {
  public:
    enum class State : std::uint8_t { untracked, written, idle };

    /// Returns null for an id beyond the table. Such a publication is always polled.
    [[nodiscard]] std::atomic<State>* find(std::int32_t limit_counter_id) noexcept {
        const auto index = static_cast<std::size_t>(limit_counter_id);
        return index < states_.size() ? &states_[index] : nullptr;
    }

    /// After the first call, the publisher must call it after every write. An unmarked write to an
    /// idle publication waits for the next heartbeat.
    void mark(std::int32_t limit_counter_id) noexcept { resume(limit_counter_id, State::written); }
    /// For a second writer. Unlike mark(), it leaves an untracked publication untracked.
    void mark_if_tracked(std::int32_t limit_counter_id) noexcept {
        const auto* const state = find(limit_counter_id);
        if (state != nullptr && state->load(std::memory_order_relaxed) != State::untracked)
            mark(limit_counter_id);
    }
    /// The publication is always polled again, until the next mark().
    void untrack(std::int32_t limit_counter_id) noexcept {
        resume(limit_counter_id, State::untracked);
    }

    /// Whether an idle publication has been marked since the last call.
    [[nodiscard]] bool take_resumed() noexcept {
        return has_resumed_.load(std::memory_order_relaxed) &&
               has_resumed_.exchange(false, std::memory_order_acquire);
    }

  private:
    void resume(std::int32_t limit_counter_id, State next) noexcept {
        auto* const state = find(limit_counter_id);
        if (state != nullptr && state->exchange(next, std::memory_order_release) == State::idle)
            has_resumed_.store(true, std::memory_order_release);
    }

    std::array<std::atomic<State>, std::size_t{1} << 16> states_{};
    std::atomic<bool> has_resumed_{false};
};

}  // namespace tern::memory
