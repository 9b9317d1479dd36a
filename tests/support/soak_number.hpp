#pragma once

#include <cstdint>
#include <cstdlib>

namespace tern::support {

/// A number that `./dev soak` passes in the environment, such as TERN_SOAK_ROUNDS.
inline std::uint64_t soak_number(const char* variable, std::uint64_t otherwise) {
    const char* text = std::getenv(variable);  // NOLINT(concurrency-mt-unsafe): nobody sets any
    return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

}  // namespace tern::support
