#pragma once
// Tern's own version. version.hpp has the version of Aeron that Tern is compatible with.

namespace tern {

/// The version that CMakeLists.txt gives the project, such as "1.0.0".
[[nodiscard]] const char* release_version() noexcept;

}  // namespace tern
