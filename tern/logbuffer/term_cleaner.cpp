#include "tern/logbuffer/term_cleaner.hpp"

#include <algorithm>
#include <cstdint>
#include <cstring>

#include "tern/base/atomic.hpp"
#include "tern/base/math.hpp"

#if defined(__SSE2__)
#include <emmintrin.h>
#endif

namespace tern::logbuffer {
namespace {

/// From this length on a log's terms are in no core's cache when they come round again, and what is
/// cleaned is written long afterwards.
constexpr std::size_t kUncachedTermLength = 4 << 20;

/// Past the cache: what is overwritten is not read, and nothing else loses its place.
void stream_zeros(std::byte* begin, std::size_t length) noexcept {
#if defined(__SSE2__)
    const std::size_t head = std::min(
        length, (kCacheLineLength - reinterpret_cast<std::uintptr_t>(begin)) % kCacheLineLength);
    const std::size_t streamed = (length - head) / kCacheLineLength * kCacheLineLength;
    std::memset(begin, 0, head);
    for (std::size_t at = head; at < head + streamed; at += sizeof(__m128i)) {
        _mm_stream_si128(reinterpret_cast<__m128i*>(begin + at), _mm_setzero_si128());
    }
    std::memset(begin + head + streamed, 0, length - head - streamed);
    _mm_sfence();  // streamed stores are not in order with others
#else
    std::memset(begin, 0, length);
#endif
}

/// The kernel maps pages that others have brought in one by one for who writes them, but with their
/// neighbours for who reads. The first time round a term this is the greater part of the work.
void map_pages(const std::byte* begin, std::size_t length) noexcept {
    constexpr std::uintptr_t kMappedAtOnce = 64 * 1024;
    const auto end = reinterpret_cast<std::uintptr_t>(begin) + length;
    for (auto at = reinterpret_cast<std::uintptr_t>(begin); at < end;
         at = (at / kMappedAtOnce + 1) * kMappedAtOnce) {
        static_cast<void>(*reinterpret_cast<const volatile std::byte*>(at));
    }
}

void write_zeros(std::byte* begin, std::size_t length) noexcept { std::memset(begin, 0, length); }

void clean_by(auto zero, std::byte* from, std::int32_t length) noexcept {
    if (length <= 0) return;
    map_pages(from, static_cast<std::size_t>(length));
    zero(from + 8, static_cast<std::size_t>(length) - 8);
    store_release<std::int64_t>(from, 0);
}

}  // namespace

void clean_term(Bytes term, std::int32_t offset, std::int32_t length) noexcept {
    clean_by(term.size() < kUncachedTermLength ? write_zeros : stream_zeros, term.data() + offset,
             length);
}

void clean_cached(Bytes term, std::int32_t offset, std::int32_t length) noexcept {
    clean_by(write_zeros, term.data() + offset, length);
}

void clean_word(Bytes term, std::int32_t offset) noexcept {
    store_release<std::int64_t>(term.data() + offset, 0);
}

}  // namespace tern::logbuffer
