#pragma once
// SIGINT, SIGTERM and SIGHUP as a request to close gracefully.

#include <atomic>
#include <csignal>
#include <cstdint>

#include "tern/platform/posix/file_descriptor.hpp"

namespace tern::platform::posix {

/// While one lives, SIGINT, SIGTERM and SIGHUP do not end the process but raise this flag, the
/// first and all that follow; the destructor restores what was before. A SIGHUP that was ignored
/// stays ignored, as nohup wants it. SIGPIPE is ignored meanwhile: a closed pipe is an error where
/// it is written to. One per process at a time (asserted). All members are safe from any thread.
class ShutdownSignal {
  public:
    ShutdownSignal();
    ~ShutdownSignal();
    ShutdownSignal(const ShutdownSignal&) = delete;
    ShutdownSignal& operator=(const ShutdownSignal&) = delete;

    /// One that is never destroyed, for main programs: a signal that comes when all is closed and
    /// the process is about to exit must not change its exit code.
    [[nodiscard]] static ShutdownSignal& of_process();

    [[nodiscard]] bool is_raised() const noexcept {
        return raised_.load(std::memory_order_acquire);
    }
    /// As if the signal had come. Also safe in a signal handler.
    void raise() noexcept;
    /// Forgets what has come so far, so that a second signal can be told from the first.
    void lower() noexcept;
    /// What a signal does. It raises this, and lower() does not reset is_requested().
    void request_stop() noexcept {
        is_requested_ = true;
        raise();
    }
    [[nodiscard]] bool is_requested() const noexcept { return is_requested_; }
    /// Waits until raised; at most `timeout_ns`, negative meaning forever. Returns is_raised().
    bool wait(std::int64_t timeout_ns = -1) noexcept;
    /// Readable once raised, for who polls others as well.
    [[nodiscard]] int event() const noexcept { return event_.get(); }

  private:
    std::atomic<bool> raised_{false};
    std::atomic<bool> is_requested_{false};
    FileDescriptor event_;  // eventfd: readable once raised
    struct sigaction interrupt_before_ {};
    struct sigaction terminate_before_ {};
    struct sigaction hang_up_before_ {};
    struct sigaction pipe_before_ {};
};

}  // namespace tern::platform::posix
