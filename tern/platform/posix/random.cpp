#include "tern/platform/posix/random.hpp"

#include <sys/random.h>

#include <array>
#include <cerrno>

#include "tern/base/assert.hpp"

namespace tern::platform::posix {
namespace {

/// What getrandom gives at once and whole: 256 bytes.
using Pool = std::array<std::uint64_t, 32>;

void fill(Pool& pool) noexcept {
    ssize_t length = 0;
    do {
        length = ::getrandom(pool.data(), sizeof(Pool), 0);
    } while (length < 0 && errno == EINTR);
    TERN_ASSERT(length == sizeof(Pool), "getrandom returns all 256 bytes in one call");
}

}  // namespace

std::uint64_t PosixRandom::next_u64() noexcept {
    thread_local Pool pool;
    thread_local std::size_t left = 0;
    if (left == 0) {
        fill(pool);
        left = pool.size();
    }
    return pool[--left];
}

}  // namespace tern::platform::posix
