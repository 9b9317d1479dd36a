#pragma once
// Huge pages in shared memory. MADV_COLLAPSE needs Linux 6.1, but no configuration.

#include <sys/mman.h>

#include <fstream>
#include <string>

#include "tern/base/math.hpp"
#include "tern/platform/storage.hpp"

namespace tern::platform::posix {

/// MADV_COLLAPSE ignores `never`, but an operator who has chosen it wants no memory compaction.
[[nodiscard]] inline bool are_huge_pages_allowed() {
    static const bool is_allowed = [] {
        const auto setting = [](const std::string& name) {
            std::string line;
            std::getline(std::ifstream("/sys/kernel/mm/transparent_hugepage/" + name), line);
            return line;
        };
        return setting("hpage_pmd_size") == std::to_string(Mapping::kHugePageLength) &&
               !setting("enabled").contains("[never]");
    }();
    return is_allowed;
}

/// Returns a hint for mmap that aligns a mapping to huge pages, or null. If another thread takes
/// the address first, the mapping gets only small pages.
[[nodiscard]] inline void* aligned_hint(std::size_t size) noexcept {
    constexpr std::size_t kPage = Mapping::kHugePageLength;
    void* const space =
        ::mmap(nullptr, size + kPage, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (space == MAP_FAILED) return nullptr;
    ::munmap(space, size + kPage);
    const auto address = reinterpret_cast<std::uintptr_t>(space);
    return static_cast<std::byte*>(space) + (align_up(address, kPage) - address);
}

/// Aligns only a log buffer that is long enough to use huge pages.
[[nodiscard]] inline void* huge_page_hint(std::size_t size) noexcept {
    return size < 8 * Mapping::kHugePageLength ? nullptr : aligned_hint(size);
}

/// Keeps the contents, also while other threads write. After a failure the pages stay small. The
/// kernel refuses a range without any page, so a late call does not refill a released range.
/// Returns true if the page is huge now.
inline bool make_huge_page(std::byte* page) noexcept {
    constexpr int kCollapse = 25;  // MADV_COLLAPSE, which glibc defines from 2.37 on
    // It would allocate the huge page before it refuses.
    if (unsigned char state = 0; ::mincore(page, 1, &state) == 0 && (state & 1) == 0) return false;
    return ::madvise(page, Mapping::kHugePageLength, kCollapse) == 0;
}

}  // namespace tern::platform::posix
