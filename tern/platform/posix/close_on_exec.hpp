// Keeps a descriptor that a library has opened out of the programs that this process starts.
#pragma once

#include <fcntl.h>

namespace tern::platform::posix {

inline void close_on_exec(int fd) noexcept { ::fcntl(fd, F_SETFD, FD_CLOEXEC); }

}  // namespace tern::platform::posix
