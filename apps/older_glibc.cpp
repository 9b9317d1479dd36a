// Lets the standalone binary run on glibc 2.34. The static libstdc++ and libgcc of a newer system
// call two functions that glibc gained later; with these definitions the binary does not ask for
// them. tests/install/debian_test.py checks that it needs no others.

#include <dlfcn.h>
#include <link.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <span>

#if __GLIBC_PREREQ(2, 36)
/// One of the sources of std::random_device.
extern "C" std::uint32_t arc4random() noexcept {
    std::uint32_t value = 0;
    if (::getentropy(&value, sizeof(value)) != 0) std::abort();  // as glibc's does
    return value;
}
#endif

#if __GLIBC_PREREQ(2, 35)
namespace {

struct ObjectSearch {
    std::uintptr_t address;
    dl_find_object* result;
};

void* as_pointer(std::uintptr_t address) noexcept {
    return reinterpret_cast<void*>(address);  // NOLINT(performance-no-int-to-ptr)
}

/// Returns 1, which ends the search, if the object contains the address.
int examine_object(dl_phdr_info* object, std::size_t /*size*/, void* data) noexcept {
    const auto& search = *static_cast<const ObjectSearch*>(data);
    std::uintptr_t start = UINTPTR_MAX;
    std::uintptr_t end = 0;
    std::uintptr_t unwind_table = 0;
    for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
        const std::uintptr_t address = object->dlpi_addr + segment.p_vaddr;
        if (segment.p_type == PT_GNU_EH_FRAME) unwind_table = address;
        if (segment.p_type != PT_LOAD) continue;
        start = std::min(start, address);
        end = std::max(end, address + segment.p_memsz);
    }
    if (search.address < start || search.address >= end) return 0;
    *search.result = {};
    search.result->dlfo_map_start = as_pointer(start);
    search.result->dlfo_map_end = as_pointer(end);
    search.result->dlfo_eh_frame = as_pointer(unwind_table);
    return 1;
}

}  // namespace

/// How libgcc finds the unwind table for an exception. It does not use dlfo_link_map.
extern "C" int _dl_find_object(void* address, dl_find_object* result) noexcept {
    ObjectSearch search{reinterpret_cast<std::uintptr_t>(address), result};
    return ::dl_iterate_phdr(examine_object, &search) == 1 ? 0 : -1;
}
#endif
