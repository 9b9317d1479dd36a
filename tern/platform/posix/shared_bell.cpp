#include "tern/platform/posix/shared_bell.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <tuple>

#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform::posix {

bool create_pipe(const std::string& path) noexcept {
    return ::mkfifo(path.c_str(), 0660) == 0 || errno == EEXIST;
}

FileDescriptor open_pipe(const std::string& path) noexcept {
    FileDescriptor pipe(::open(path.c_str(), O_RDWR | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC));
    struct stat status {};
    if (::fstat(pipe.get(), &status) != 0 || !S_ISFIFO(status.st_mode)) pipe.reset();
    return pipe;
}

/// A full pipe is readable already.
void write_to_pipe(int pipe) noexcept { std::ignore = ::write(pipe, "", 1); }

void SharedBell::wait(std::int64_t duration_ns) noexcept {
    wait(duration_ns, [this](std::int64_t ns) { return poll_readable(pipe_.get(), ns); });
}

void SharedBell::drain() noexcept {
    std::array<char, 256> bytes;
    std::ignore = ::read(pipe_.get(), bytes.data(), bytes.size());
}

}  // namespace tern::platform::posix
