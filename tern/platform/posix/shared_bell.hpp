#pragma once
// Lets other processes end the sleep of one thread, through a word of shared memory and a named
// pipe. Ringing writes to the pipe only while the thread sleeps, and only reads the word while the
// thread is busy. Spec: chapter 10 TRN-16.
//
// Thread safety: any thread of any process may ring. A SharedBell belongs to the sleeping thread.

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <string>
#include <utility>

#include "tern/platform/posix/file_descriptor.hpp"
#include "tern/platform/ticks.hpp"

namespace tern::platform::posix {

enum class BellState : std::uint8_t { watched, quiet, rung, parked };

/// Returns false if there is neither a new pipe nor an older file at `path`.
bool create_pipe(const std::string& path) noexcept;
/// The result is invalid unless `path` is a named pipe. Writing to it never blocks or raises
/// SIGPIPE, because it is also open for reading (fifo(7)).
[[nodiscard]] FileDescriptor open_pipe(const std::string& path) noexcept;
void write_to_pipe(int pipe) noexcept;

/// Call it after writing what the thread waits for. Returns true if the pipe needs a byte.
[[nodiscard]] inline bool ring(std::atomic<BellState>& state) noexcept {
    std::atomic_signal_fence(std::memory_order_seq_cst);
    return state.load(std::memory_order_relaxed) != BellState::watched &&
           state.exchange(BellState::rung) == BellState::parked;
}

class SharedBell {
  public:
    SharedBell(std::atomic<BellState>& state, FileDescriptor pipe) noexcept
        : state_(state), pipe_(std::move(pipe)) {}

    [[nodiscard]] int descriptor() const noexcept { return pipe_.get(); }

    /// Says that the thread looks for work by itself until its next wait().
    void watch() noexcept {
        if (std::exchange(has_bytes_, false)) drain();
        was_watching_ = true;
        if (state_.load(std::memory_order_relaxed) != BellState::watched)
            state_.store(BellState::watched, std::memory_order_relaxed);
    }
    /// Follows each duty cycle with work.
    void on_work() noexcept {
        busy_cycles_ = std::min(busy_cycles_ + 1, Ticks::kShortRun);
        if (busy_cycles_ == Ticks::kShortRun) watch();
    }

    /// Follows a duty cycle without work, and returns at once if that may have missed something.
    /// `park` takes a duration, and returns whether descriptor() has become readable.
    void wait(std::int64_t duration_ns, const auto& park) noexcept {
        if (std::exchange(has_bytes_, false)) drain();
        if (BellState quiet = BellState::quiet;
            state_.compare_exchange_strong(quiet, BellState::parked)) {
            // A writer that has just seen `watched` used no fence, so its write may appear late.
            if (std::exchange(was_watching_, false))
                duration_ns = std::min(duration_ns, Ticks::kRetryNs);
            has_bytes_ = park(duration_ns);
            busy_cycles_ = 0;
        }
        static_cast<void>(state_.exchange(BellState::quiet));
    }
    /// The same for a thread that has no other descriptors.
    void wait(std::int64_t duration_ns) noexcept;

    /// For a foreign event loop: descriptor() becomes readable at the next ring, and not before.
    void rearm() noexcept {
        drain();
        static_cast<void>(state_.exchange(BellState::parked));
    }

  private:
    void drain() noexcept;

    std::atomic<BellState>& state_;
    FileDescriptor pipe_;
    int busy_cycles_ = 0;
    bool was_watching_ = true;
    bool has_bytes_ = false;
};

}  // namespace tern::platform::posix
