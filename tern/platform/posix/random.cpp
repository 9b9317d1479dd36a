#include "tern/platform/posix/random.hpp"

#include <sys/random.h>

#include <cerrno>

#include "tern/base/assert.hpp"

namespace tern::platform::posix {

/// Nothing is buffered: a forked child, a restored checkpoint or a cloned virtual machine would
/// inherit the buffer, and repeat the numbers of its siblings.
std::uint64_t PosixRandom::next_u64() noexcept {
    std::uint64_t number = 0;
    ssize_t length = 0;
    do {
        length = ::getrandom(&number, sizeof number, 0);
    } while (length < 0 && errno == EINTR);
    TERN_ASSERT(length == sizeof number, "getrandom returns up to 256 bytes in one call");
    return number;
}

}  // namespace tern::platform::posix
