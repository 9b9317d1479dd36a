// CRC-64/XZ. Services do not link the archive's checksum libraries.
#pragma once

#include <array>
#include <cstdint>

#include "tern/base/bytes.hpp"

namespace tern::cluster {

/// Table n has the effect of a byte that n zero bytes follow.
inline constexpr auto kCrc64Tables = [] {
    constexpr std::uint64_t kPolynomial = 0xC96C'5795'D787'0F42;
    std::array<std::array<std::uint64_t, 256>, 8> tables{};
    for (std::size_t byte = 0; byte < 256; ++byte) {
        std::uint64_t crc = byte;
        for (auto& table : tables) {
            for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) * kPolynomial);
            table[byte] = crc;
        }
    }
    return tables;
}();

/// `previous` is the result for the bytes before these.
[[nodiscard]] inline std::uint64_t crc64(ConstBytes bytes, std::uint64_t previous = 0) noexcept {
    std::uint64_t crc = ~previous;
    for (; bytes.size() >= sizeof crc; bytes = bytes.subspan(sizeof crc)) {
        const std::uint64_t word = crc ^ load<std::uint64_t>(bytes.data());
        crc = 0;
#pragma GCC unroll 8
        for (std::size_t i = 0; i < 8; ++i) crc ^= kCrc64Tables[7 - i][(word >> (8 * i)) & 0xFF];
    }
    for (const std::byte byte : bytes)
        crc = (crc >> 8) ^ kCrc64Tables[0][(crc ^ static_cast<std::uint64_t>(byte)) & 0xFF];
    return ~crc;
}

}  // namespace tern::cluster
