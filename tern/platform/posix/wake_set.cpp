#include "tern/platform/posix/wake_set.hpp"

#include <poll.h>
#include <sys/epoll.h>

#include <atomic>
#include <ctime>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::platform::posix {
namespace {

std::uint64_t next_wake_set_number() noexcept {
    static std::atomic<std::uint64_t> last{0};
    return ++last;
}

}  // namespace

WakeSet::WakeSet() noexcept : number_(next_wake_set_number()) {}

WakeSet& WakeSet::of_this_thread() noexcept {
    thread_local WakeSet set;
    return set;
}

/// Where the system refuses, parks last as long as they were meant to.
void WakeSet::add(int fd) noexcept {
    if (!epoll_.valid()) epoll_ = FileDescriptor(::epoll_create1(EPOLL_CLOEXEC));
    epoll_event readable{.events = EPOLLIN, .data = {}};
    ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &readable);
}

void WakeSet::remove(int fd) noexcept {
    if (epoll_.valid()) ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr);
}

void WakeSet::remove_until_park(int fd) noexcept {
    remove(fd);
    is_incomplete_ = true;
}

bool WakeSet::park(std::int64_t duration_ns) noexcept {
    if (std::exchange(is_incomplete_, false)) {
        number_ = next_wake_set_number();
        return true;
    }
    if (!epoll_.valid()) {
        park_thread(duration_ns);
        return false;
    }
    pollfd question{.fd = epoll_.get(), .events = POLLIN, .revents = 0};
    const timespec duration{.tv_sec = duration_ns / kNanosPerSecond,
                            .tv_nsec = duration_ns % kNanosPerSecond};
    return ::ppoll(&question, 1, &duration, nullptr) > 0;
}

}  // namespace tern::platform::posix
