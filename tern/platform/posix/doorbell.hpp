#pragma once
// Lets other threads end the park of one thread. Ringing makes a system call only during a park.

#include <sys/eventfd.h>

#include <atomic>
#include <cerrno>
#include <system_error>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform::posix {

class Doorbell {
  public:
    Doorbell() : event_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
        if (!event_.valid())
            throw Error("cannot create an eventfd: " + std::generic_category().message(errno));
    }

    void ring() noexcept {
        if (state_.load() == State::rung) return;
        if (state_.exchange(State::rung) == State::parked) ::eventfd_write(event_.get(), 1);
    }

    /// Whether it has rung since the last call. The owner should then poll for a while, because
    /// ring() does not order the caller's other writes.
    bool take() noexcept {
        drain();
        return state_.load(std::memory_order_relaxed) == State::rung &&
               state_.exchange(State::quiet) == State::rung;
    }

    /// Also ends for the thread's sockets, and at once if take() would return true.
    void park(std::int64_t duration_ns) noexcept {
        wait([&] { WakeSet::of_this_thread().park(duration_ns); });
    }

    /// Calls `idle`, unless take() would return true. Ringing ends any park of the thread's WakeSet
    /// during the call.
    void wait(const auto& idle) noexcept {
        WakeSet& set = WakeSet::of_this_thread();
        if (std::exchange(woken_, set.number()) != set.number()) set.add(event_.get());
        drain();
        if (!change(State::quiet, State::parked)) return;
        idle();
        if (!change(State::parked, State::quiet)) ++unread_;
    }

  private:
    enum class State : std::uint8_t { quiet, rung, parked };
    /// An unread event would end every other park of this thread at once. It can also arrive after
    /// its own park has ended for another reason.
    void drain() noexcept {
        if (eventfd_t count = 0; unread_ > 0 && ::eventfd_read(event_.get(), &count) == 0)
            unread_ -= count;
    }

    bool change(State from, State to) noexcept { return state_.compare_exchange_strong(from, to); }

    FileDescriptor event_;
    std::atomic<State> state_{State::quiet};
    eventfd_t unread_ = 0;
    std::uint64_t woken_ = 0;  // the number of the WakeSet that has the descriptor
};

}  // namespace tern::platform::posix
