// For the binary that needs the C library alone: what Tern uses of the two libraries that Debian
// has as shared ones only.

#include <fmt/format-inl.h>
#include <isa-l/crc.h>
#include <isa-l/crc64.h>
#include <nmmintrin.h>

#include <cstdint>
#include <cstring>
#include <span>

#include "tern/cluster/service/crc64.hpp"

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
    return tern::cluster::crc64(std::as_bytes(std::span(buf, len)), init_crc);
}
