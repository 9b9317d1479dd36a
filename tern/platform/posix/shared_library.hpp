#pragma once
// Finds a function in a shared library that need not be installed.

#include <dlfcn.h>

namespace tern::platform::posix {

/// Returns null if the library or the function is missing. The library stays loaded.
template <typename Function>
[[nodiscard]] Function* find_library_function(const char* library, const char* name) noexcept {
    void* const handle = ::dlopen(library, RTLD_NOW | RTLD_LOCAL);
    return handle == nullptr ? nullptr : reinterpret_cast<Function*>(::dlsym(handle, name));
}

}  // namespace tern::platform::posix
