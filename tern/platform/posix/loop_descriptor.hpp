#pragma once
// One descriptor for an application's event loop. It is readable after raise(), at regular
// intervals, and while a descriptor that has been added to it is readable.
//
// Errors: Error if the system has no descriptors left. Thread safety: raise() from any thread.

#include <cstdint>

#include "tern/platform/posix/file_descriptor.hpp"

namespace tern::platform::posix {

class LoopDescriptor {
  public:
    /// It is readable until the first rearm().
    LoopDescriptor();

    [[nodiscard]] int get() const noexcept { return epoll_.get(); }
    void add(int fd);
    void raise() noexcept;
    /// Forgets earlier raises and intervals.
    void rearm(std::int64_t interval_ns) noexcept;

  private:
    FileDescriptor epoll_;
    FileDescriptor event_;
    FileDescriptor timer_;
    std::int64_t interval_ns_ = 0;
};

}  // namespace tern::platform::posix
