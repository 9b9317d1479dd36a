#pragma once
// The kernel's name for the time since the machine was started. Errors: StorageError.

#include <array>
#include <string>

#include "tern/platform/storage.hpp"

namespace tern::cluster {

inline constexpr std::size_t kMaxBootIdLength = 64;

/// Without a boot id, a power failure cannot be distinguished from a crash of the process.
[[nodiscard]] inline std::string read_boot_id(platform::Storage& storage) {
    constexpr const char* kPath = "/proc/sys/kernel/random/boot_id";
    if (!storage.exists(kPath)) return "unknown";
    std::array<char, kMaxBootIdLength> text{};
    const auto length = storage.open(kPath, platform::Access::read_only)
                            ->read_at(0, std::as_writable_bytes(std::span(text)));
    return {text.data(), length};
}

}  // namespace tern::cluster
