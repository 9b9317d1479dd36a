#pragma once
// Checksums of recorded frames and catalog records (ARF-9.5 of chapter 40).
//
// These are Aeron's algorithms, which cover payloads only and are off by default. The archive
// stores which frames carry which checksum (ARF-9.8). Thread safety: pure functions.

#include <cstdint>
#include <string_view>

#include "tern/base/bytes.hpp"

namespace tern::archive {

enum class Checksum : std::uint8_t {
    none,
    crc32,   ///< IEEE, as zlib
    crc32c,  ///< Castagnoli, as iSCSI
};

/// "", "CRC-32", "CRC-32C" and upstream's class names. Throws ConfigurationError for others.
[[nodiscard]] Checksum parse_checksum(std::string_view name);

[[nodiscard]] std::string_view to_string(Checksum kind) noexcept;  ///< as parse_checksum takes it

/// 0 for Checksum::none.
[[nodiscard]] std::int32_t compute_checksum(Checksum kind, ConstBytes bytes) noexcept;

}  // namespace tern::archive
