#include "tern/platform/posix/service_manager.hpp"

#include <sys/socket.h>
#include <sys/un.h>

#include <charconv>
#include <cstddef>
#include <cstring>

#include "tern/base/duration.hpp"
#include "tern/platform/posix/file_descriptor.hpp"

namespace tern::platform::posix {
namespace {

constexpr timeval kPatience{1, 0};

/// Of a variable; 0 when it is no number above 0.
std::int64_t number_in(const System& system, std::string_view variable) {
    const std::string text = system.environment(variable).value_or("");
    std::int64_t number = 0;
    std::from_chars(text.data(), text.data() + text.size(), number);
    return number > 0 ? number : 0;
}

}  // namespace

ServiceManager::ServiceManager(const System& system)
    : socket_(system.environment("NOTIFY_SOCKET").value_or("")) {
    const std::int64_t watched = number_in(system, "WATCHDOG_PID");
    if (watched != 0 && watched != system.process_id()) return;  // meant for who started this one
    const std::int64_t timeout_us = number_in(system, "WATCHDOG_USEC");
    if (timeout_us <= INT64_MAX / kNanosPerMicro) {
        watchdog_interval_ns_ = timeout_us * kNanosPerMicro / 2;
    }
}

void ServiceManager::tell(std::string_view state) const noexcept {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (socket_.empty() || socket_.size() >= sizeof(address.sun_path)) return;
    std::memcpy(address.sun_path, socket_.data(), socket_.size());
    if (socket_.front() == '@') address.sun_path[0] = '\0';
    const FileDescriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    if (!socket.valid()) return;
    ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &kPatience, sizeof(kPatience));
    const std::size_t length = offsetof(sockaddr_un, sun_path) + socket_.size();
    [[maybe_unused]] const ssize_t sent =
        ::sendto(socket.get(), state.data(), state.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address), static_cast<socklen_t>(length));
}

}  // namespace tern::platform::posix
