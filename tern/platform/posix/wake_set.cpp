#include "tern/platform/posix/wake_set.hpp"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/syscall.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <ctime>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::platform::posix {
namespace {

thread_local WakeSet* scoped_set = nullptr;

std::uint64_t next_wake_set_number() noexcept {
    static std::atomic<std::uint64_t> last{0};
    return ++last;
}

timespec as_timespec(std::int64_t duration_ns) noexcept {
    return {.tv_sec = duration_ns / kNanosPerSecond, .tv_nsec = duration_ns % kNanosPerSecond};
}

/// epoll_pwait2 needs Linux 5.11, and a container may forbid it. Two calls then do its work.
long await_events(int epoll, std::span<epoll_event> events, std::int64_t duration_ns) noexcept {
    static std::atomic<bool> has_pwait2{true};
    const auto count = static_cast<int>(events.size());
    if (duration_ns > 0 && has_pwait2.load(std::memory_order_relaxed)) {
        const timespec duration = as_timespec(duration_ns);
        const long ready =
            ::syscall(SYS_epoll_pwait2, epoll, events.data(), count, &duration, nullptr, 0);
        if (ready >= 0 || errno == EINTR) return ready;
        has_pwait2.store(false, std::memory_order_relaxed);
    }
    if (duration_ns > 0 && !poll_readable(epoll, duration_ns)) return 0;
    return ::epoll_wait(epoll, events.data(), count, 0);
}

}  // namespace

bool poll_readable(int fd, std::int64_t duration_ns) noexcept {
    pollfd question{.fd = fd, .events = POLLIN, .revents = 0};
    const timespec duration = as_timespec(duration_ns);
    return ::ppoll(&question, 1, &duration, nullptr) > 0;
}

WakeSet::Scope::Scope(WakeSet& set) noexcept : previous_(std::exchange(scoped_set, &set)) {}

WakeSet::Scope::~Scope() { scoped_set = previous_; }

WakeSet::WakeSet(bool lists_ready) noexcept : lists_ready_(lists_ready) { clear(); }

WakeSet& WakeSet::of_this_thread() noexcept {
    if (scoped_set != nullptr) return *scoped_set;
    thread_local WakeSet set;
    return set;
}

/// Where the system refuses, parks last as long as they were meant to.
void WakeSet::add(int fd) noexcept {
    if (!epoll_.valid()) epoll_ = FileDescriptor(::epoll_create1(EPOLL_CLOEXEC));
    epoll_event readable{.events = EPOLLIN, .data = {.fd = fd}};
    if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &readable) == 0) {
        ++added_count_;
    } else if (errno != EEXIST) {
        has_failed_ = true;
    }
}

void WakeSet::remove(int fd) noexcept {
    if (has_sockets() && ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr) == 0) --added_count_;
}

void WakeSet::set_muted(int fd, bool is_muted) const noexcept {
    epoll_event wanted{.events = is_muted ? 0U : EPOLLIN, .data = {.fd = fd}};
    ::epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, fd, &wanted);
}

void WakeSet::remove_until_park(int fd) noexcept {
    remove(fd);
    is_incomplete_ = true;
}

void WakeSet::clear() noexcept {
    epoll_ = FileDescriptor(lists_ready_ ? ::epoll_create1(EPOLL_CLOEXEC) : -1);
    number_ = next_wake_set_number();
    has_failed_ = false;
    added_count_ = ready_count_ = 0;
}

bool WakeSet::park(std::int64_t duration_ns) noexcept {
    if (std::exchange(is_incomplete_, false)) {
        number_ = next_wake_set_number();
        return true;
    }
    if (!epoll_.valid()) {
        if (duration_ns > 0) park_thread(duration_ns);
        return false;
    }
    return lists_ready_ ? list_ready(duration_ns) : poll_readable(epoll_.get(), duration_ns);
}

bool WakeSet::list_ready(std::int64_t duration_ns) noexcept {
    std::array<epoll_event, kMaxReady> events;
    const long count = await_events(epoll_.get(), events, duration_ns);
    ready_count_ = static_cast<std::size_t>(std::max(count, 0L));
    for (std::size_t i = 0; i < ready_count_; ++i) ready_[i] = events[i].data.fd;
    ++polls_;
    return ready_count_ > 0;
}

}  // namespace tern::platform::posix
