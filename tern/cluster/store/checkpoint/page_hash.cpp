#include "tern/cluster/store/checkpoint/page_hash.hpp"

#include <bit>
#include <cstdint>
#include <cstring>
#include <utility>

namespace tern::cluster {
namespace {

using BlakeRow [[gnu::vector_size(32)]] = std::uint64_t;
struct BlakeMatrix {
    BlakeRow a, b, c, d;
};

/// Each hexadecimal digit, from the left, is the index of the next word that a round mixes in.
constexpr std::array<std::uint64_t, 10> kBlakeOrders{
    0x0123456789abcdef, 0xea489fd61c02b753, 0xb8c052fdae367194, 0x7931dcbe265a40f8,
    0x905724afe1bc683d, 0x2c6a0b834d75fe19, 0xc51fed4a0763928b, 0xdb7ec13950f4862a,
    0x6fe9b308c2d714a5, 0xa2847615fb9e3cd0};

template <int Bits>
[[gnu::always_inline]] inline void xor_and_rotate(BlakeRow& row, const BlakeRow& other) {
    row ^= other;
    row = row >> Bits | row << (64 - Bits);
}

/// A round has four steps. Two mix the columns, and two the diagonals. The other rows move to make
/// columns of those, because `b` is the last to be ready.
template <std::size_t Step>
[[gnu::always_inline]] inline void blake_step(BlakeMatrix& work, const std::byte* block) {
    constexpr std::size_t kDiagonal = Step / 2 % 2;
    const auto word = [block](std::size_t column) {
        const std::size_t digit = (8 * kDiagonal) + (2 * ((column - kDiagonal) % 4)) + (Step % 2);
        const std::size_t index = kBlakeOrders[Step / 4 % 10] >> (60 - (4 * digit)) & 15;
        return load<std::uint64_t>(block + (8 * index));
    };
    auto& [a, b, c, d] = work;
    a += BlakeRow{word(0), word(1), word(2), word(3)};
    a += b;
    xor_and_rotate<Step % 2 == 0 ? 32 : 16>(d, a);
    c += d;
    xor_and_rotate<Step % 2 == 0 ? 24 : 63>(b, c);
    if constexpr (Step % 2 == 1) {
        BlakeRow& rightward = kDiagonal == 0 ? a : c;
        BlakeRow& leftward = kDiagonal == 0 ? c : a;
        rightward = __builtin_shufflevector(rightward, rightward, 3, 0, 1, 2);
        leftward = __builtin_shufflevector(leftward, leftward, 1, 2, 3, 0);
        d = __builtin_shufflevector(d, d, 2, 3, 0, 1);
    }
}

template <std::size_t... Steps>
[[gnu::always_inline]] inline PageHash blake(const StorePage& page,
                                             std::index_sequence<Steps...> /*steps*/) {
    constexpr std::size_t kBlockLength = 128;
    const BlakeRow first{0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b,
                         0xa54ff53a5f1d36f1};
    const BlakeRow second{0x510e527fade682d1, 0x9b05688c2b3e6c1f, 0x1f83d9abfb41bd6b,
                          0x5be0cd19137e2179};
    BlakeRow low = first ^ BlakeRow { 0x0101'0000 | sizeof(PageHash) };
    BlakeRow high = second;
    for (std::size_t done = kBlockLength; done <= page.size(); done += kBlockLength) {
        const BlakeRow progress{done, 0, done == page.size() ? UINT64_MAX : 0, 0};
        BlakeMatrix work{low, high, first, second ^ progress};
        (blake_step<Steps>(work, page.data() + done - kBlockLength), ...);
        low ^= work.a ^ work.c;
        high ^= work.b ^ work.d;
    }
    return std::bit_cast<PageHash>(std::array<std::uint64_t, 2>{low[0], low[1]});
}

using BlakeSteps = std::make_index_sequence<48>;

#ifdef __x86_64__
[[gnu::target("avx2")]] PageHash blake_with_avx2(const StorePage& page) {
    return blake(page, BlakeSteps());
}

[[gnu::target("avx512vl")]] PageHash blake_with_avx512(const StorePage& page) {
    return blake(page, BlakeSteps());
}
#endif

}  // namespace

PageHash hash_page(const StorePage& page) noexcept {
    static constexpr StorePage kZeros{};
    if (std::memcmp(page.data(), kZeros.data(), page.size()) == 0) return kZeroPageHash;
#ifdef __x86_64__
    if (__builtin_cpu_supports("avx512vl")) return blake_with_avx512(page);
    if (__builtin_cpu_supports("avx2")) return blake_with_avx2(page);
#endif
    return blake(page, BlakeSteps());
}

}  // namespace tern::cluster
