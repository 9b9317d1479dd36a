#pragma once
// Memory for a large buffer of which little is used. A page takes memory only once it has been
// written, and returns to the kernel with the buffer. A heap would keep such pages, and other
// buffers would then touch the ones between them.

#include <sys/mman.h>

#include <cstddef>
#include <memory>

namespace tern::platform::posix {

/// Returns null and sets errno if it fails.
[[nodiscard]] inline std::shared_ptr<void> map_private_pages(std::size_t size,
                                                             void* address_hint = nullptr) {
    void* const memory = ::mmap(address_hint, size, PROT_READ | PROT_WRITE,
                                MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) return nullptr;
    ::madvise(memory, size, MADV_NOHUGEPAGE);
    return {memory, [size](void* unused) { ::munmap(unused, size); }};
}

}  // namespace tern::platform::posix
