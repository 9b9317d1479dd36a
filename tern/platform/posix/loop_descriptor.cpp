#include "tern/platform/posix/loop_descriptor.hpp"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"

namespace tern::platform::posix {
namespace {

int checked_for_loop(int result) {
    if (result >= 0) return result;
    throw Error("cannot create a descriptor for an event loop: " +
                std::generic_category().message(errno));
}

}  // namespace

LoopDescriptor::LoopDescriptor()
    : epoll_(checked_for_loop(::epoll_create1(EPOLL_CLOEXEC))),
      event_(checked_for_loop(::eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK))),
      timer_(checked_for_loop(::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK))) {
    add(event_.get());
    add(timer_.get());
}

void LoopDescriptor::add(int fd) {
    epoll_event readable{.events = EPOLLIN, .data = {.fd = fd}};
    checked_for_loop(::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &readable));
}

void LoopDescriptor::raise() noexcept { ::eventfd_write(event_.get(), 1); }

void LoopDescriptor::rearm(std::int64_t interval_ns) noexcept {
    eventfd_t count = 0;  // Both descriptors deliver a count of this size.
    ::eventfd_read(event_.get(), &count);
    ::eventfd_read(timer_.get(), &count);
    if (std::exchange(interval_ns_, interval_ns) == interval_ns) return;
    const timespec interval{interval_ns / kNanosPerSecond, interval_ns % kNanosPerSecond};
    const itimerspec setting{.it_interval = interval, .it_value = interval};
    ::timerfd_settime(timer_.get(), 0, &setting, nullptr);
}

}  // namespace tern::platform::posix
