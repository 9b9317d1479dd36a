#pragma once
// The descriptors and the deadline that end a thread's park. A poller adds its sockets to the set
// of the thread that polls it, and idle strategies and the scheduler park on that set.
//
// Thread safety: one thread at a time. Each thread has its own set, which a Scope can replace.

#include <array>
#include <cstdint>
#include <span>
#include <utility>

#include "tern/platform/posix/file_descriptor.hpp"
#include "tern/platform/ticks.hpp"

namespace tern::platform::posix {

/// Waits for at most this long, and returns whether the descriptor is readable.
bool poll_readable(int fd, std::int64_t duration_ns) noexcept;

class WakeSet {
  public:
    /// Makes a set that of this thread, for the life of this object.
    class Scope {
      public:
        explicit Scope(WakeSet& set) noexcept;
        ~Scope();
        Scope(const Scope&) = delete;
        Scope& operator=(const Scope&) = delete;

      private:
        WakeSet* previous_;
    };

    [[nodiscard]] static WakeSet& of_this_thread() noexcept;
    /// With `lists_ready`, the owner promises to call poll() or park() between its duty cycles.
    /// Pollers then use ready(), and make no system calls of their own.
    explicit WakeSet(bool lists_ready = false) noexcept;
    WakeSet(const WakeSet&) = delete;
    WakeSet& operator=(const WakeSet&) = delete;

    /// It is unique in the process, and never 0. When it changes, descriptors must be added again.
    [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
    /// The socket ends parks as long as it has something to receive, until it is closed or removed.
    void add(int fd) noexcept;
    void remove(int fd) noexcept;
    /// Keeps a descriptor of this set from ending parks, or lets it again. Any thread may call it.
    void set_muted(int fd, bool is_muted) const noexcept;
    /// Removes a socket while the thread spins. The next park ends at once and changes number(), so
    /// that pollers add their sockets again.
    void remove_until_park(int fd) noexcept;
    /// Removes all descriptors, and changes number() and descriptor().
    void clear() noexcept;
    /// Whether anything but time can end a park.
    [[nodiscard]] bool has_sockets() const noexcept { return added_count_ > 0; }
    /// It is readable while a park would end at once, or -1 if the set has never needed one.
    [[nodiscard]] int descriptor() const noexcept { return epoll_.get(); }
    /// Waits for at most this long, and returns whether a descriptor is readable.
    bool park(std::int64_t duration_ns) noexcept;
    /// The thread has no work, and spins instead of parking.
    void note_spin() noexcept { ++spins_; }
    [[nodiscard]] std::uint64_t spins() const noexcept { return spins_; }

    /// It is false if the kernel has refused a descriptor, which ready() would then never list.
    [[nodiscard]] bool lists_ready() const noexcept { return lists_ready_ && !has_failed_; }
    /// Updates ready() without waiting.
    void poll() noexcept { park(0); }
    /// The descriptors that the latest poll or park found readable. The rest follow in the next.
    [[nodiscard]] std::span<const int> ready() const noexcept {
        return std::span(ready_).first(ready_count_);
    }
    /// It changes whenever ready() is updated.
    [[nodiscard]] std::uint64_t polls() const noexcept { return polls_; }

    /// The owner limits its parks by them.
    [[nodiscard]] Ticks& ticks() noexcept { return ticks_; }

  private:
    static constexpr std::size_t kMaxReady = 32;

    bool list_ready(std::int64_t duration_ns) noexcept;

    std::uint64_t number_ = 0;
    std::uint64_t spins_ = 0;
    std::uint64_t polls_ = 0;
    Ticks ticks_;
    bool lists_ready_;
    bool has_failed_ = false;
    bool is_incomplete_ = false;
    std::size_t added_count_ = 0;  // This includes descriptors that were closed without remove().
    std::size_t ready_count_ = 0;
    std::array<int, kMaxReady> ready_{};
    FileDescriptor epoll_;  // open from the first socket on
};

}  // namespace tern::platform::posix
