#pragma once
// What ends a thread's park before its time: datagrams for the sockets that it looks after. A
// poller enters its sockets here when the thread polls; idle strategies park here.
//
// Thread safety: each thread has a set of its own, and sees no other.

#include <cstdint>

#include "tern/platform/posix/file_descriptor.hpp"

namespace tern::platform::posix {

class WakeSet {
  public:
    [[nodiscard]] static WakeSet& of_this_thread() noexcept;
    WakeSet(const WakeSet&) = delete;
    WakeSet& operator=(const WakeSet&) = delete;

    /// No other thread's set has it, not one of a thread that has ended either. Never 0.
    [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
    /// The socket ends parks as long as it has something to receive, until it is closed or removed.
    void add(int fd) noexcept;
    void remove(int fd) noexcept;
    /// Removes a socket while the thread spins. The next park ends at once and changes number(), so
    /// that pollers add their sockets again.
    void remove_until_park(int fd) noexcept;
    /// Whether anything but time can end a park.
    [[nodiscard]] bool has_sockets() const noexcept { return epoll_.valid(); }
    /// With has_sockets(), it is readable while a park would end at once.
    [[nodiscard]] int descriptor() const noexcept { return epoll_.get(); }
    /// For so long at most; whether a socket has ended it. One that had something before does so
    /// at once.
    bool park(std::int64_t duration_ns) noexcept;
    /// The thread has no work, and spins instead of parking.
    void note_spin() noexcept { ++spins_; }
    [[nodiscard]] std::uint64_t spins() const noexcept { return spins_; }

  private:
    WakeSet() noexcept;

    std::uint64_t number_;
    std::uint64_t spins_ = 0;
    bool is_incomplete_ = false;
    FileDescriptor epoll_;  // open from the first socket on
};

}  // namespace tern::platform::posix
