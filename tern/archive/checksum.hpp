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

/// CRC-64 (ECMA) of a stream, continued from `digest`, which is 0 at its start. The result does not
/// depend on how the stream is divided.
[[nodiscard]] std::uint64_t extend_digest(std::uint64_t digest, ConstBytes bytes) noexcept;

}  // namespace tern::archive
