// For the binary that needs the C library alone: what Tern uses of the two libraries that Debian
// has as shared ones only.

#include <fmt/format-inl.h>
#include <isa-l/crc.h>
#include <isa-l/crc64.h>
#include <nmmintrin.h>

#include <array>
#include <cstdint>
#include <cstring>

// {fmt} has all of itself in its headers, but leaves these templates to its library.
namespace fmt::detail {
template dragonbox::decimal_fp<float> dragonbox::to_decimal<float>(float) noexcept;
template dragonbox::decimal_fp<double> dragonbox::to_decimal<double>(double) noexcept;
template std::locale locale_ref::get<std::locale>() const;
template thousands_sep_result<char> thousands_sep_impl<char>(locale_ref);
template char decimal_point_impl<char>(locale_ref);
}  // namespace fmt::detail

/// ISA-L's CRC-32C, by the processor's instruction for it.
[[gnu::target("sse4.2")]] unsigned int crc32_iscsi(unsigned char* bytes, int length,
                                                   unsigned int crc) {
    for (std::uint64_t word = 0; length >= 8; length -= 8, bytes += 8) {
        std::memcpy(&word, bytes, sizeof(word));
        crc = static_cast<unsigned int>(_mm_crc32_u64(crc, word));
    }
    for (; length > 0; --length) crc = _mm_crc32_u8(crc, *bytes++);
    return crc;
}

/// ISA-L's CRC-64/XZ, which members use to compare their snapshots.
std::uint64_t crc64_ecma_refl(std::uint64_t init_crc, const unsigned char* buf, std::uint64_t len) {
    static constexpr auto kTable = [] {
        constexpr std::uint64_t kPolynomial = 0xC96C'5795'D787'0F42U;
        std::array<std::uint64_t, 256> table{};
        for (std::uint64_t byte = 0; byte < table.size(); ++byte) {
            auto crc = byte;
            for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1U) ^ ((crc & 1U) * kPolynomial);
            table[byte] = crc;
        }
        return table;
    }();
    auto crc = ~init_crc;
    for (; len > 0; --len) crc = kTable[(crc ^ *buf++) & 0xFFU] ^ (crc >> 8U);
    return ~crc;
}
