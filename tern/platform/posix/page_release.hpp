#pragma once
// Mapping::release() for real memory.

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>

#include "tern/base/bytes.hpp"

namespace tern::platform::posix {

/// `advice` is MADV_REMOVE for shared memory, and MADV_DONTNEED for private memory. Both fail for
/// locked pages.
inline void release_pages(Bytes part, int advice) noexcept {
    static const auto page = static_cast<std::size_t>(::getpagesize());
    const std::size_t head =
        std::min(part.size(), (page - reinterpret_cast<std::uintptr_t>(part.data()) % page) % page);
    std::size_t freed = (part.size() - head) / page * page;
    if (freed > 0 && ::madvise(part.data() + head, freed, advice) != 0) freed = 0;
    std::ranges::fill(part.first(head), std::byte{0});
    std::ranges::fill(part.subspan(head + freed), std::byte{0});
}

}  // namespace tern::platform::posix
