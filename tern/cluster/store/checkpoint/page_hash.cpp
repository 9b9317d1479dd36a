#include "tern/cluster/store/checkpoint/page_hash.hpp"

#include <bit>
#include <cstdint>
#include <cstring>
#include <utility>

namespace tern::cluster {
namespace {

using BlakeState = std::array<std::uint64_t, 8>;
using BlakeWords = std::array<std::uint64_t, 16>;

constexpr BlakeState kBlakeStart{0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b,
                                 0xa54ff53a5f1d36f1, 0x510e527fade682d1, 0x9b05688c2b3e6c1f,
                                 0x1f83d9abfb41bd6b, 0x5be0cd19137e2179};
/// Each hexadecimal digit, from the left, is the index of the next word that a round mixes in.
constexpr std::array<std::uint64_t, 10> kBlakeOrders{
    0x0123456789abcdef, 0xea489fd61c02b753, 0xb8c052fdae367194, 0x7931dcbe265a40f8,
    0x905724afe1bc683d, 0x2c6a0b834d75fe19, 0xc51fed4a0763928b, 0xdb7ec13950f4862a,
    0x6fe9b308c2d714a5, 0xa2847615fb9e3cd0};

/// A round has eight steps. Four mix the columns of `work`, and four its diagonals.
template <std::size_t Step>
[[gnu::always_inline]] inline void blake_step(BlakeWords& work, const BlakeWords& block) {
    constexpr std::size_t kShift = Step % 8 / 4;
    constexpr std::uint64_t kIndexes = kBlakeOrders[Step / 8 % 10] >> (56 - (8 * (Step % 8)));
    std::uint64_t& a = work[Step % 4];
    std::uint64_t& b = work[4 + ((Step + kShift) % 4)];
    std::uint64_t& c = work[8 + ((Step + (2 * kShift)) % 4)];
    std::uint64_t& d = work[12 + ((Step + (3 * kShift)) % 4)];
    a += b + block[kIndexes >> 4 & 15];
    c += d = std::rotr(d ^ a, 32);
    b = std::rotr(b ^ c, 24);
    a += b + block[kIndexes & 15];
    c += d = std::rotr(d ^ a, 16);
    b = std::rotr(b ^ c, 63);
}

template <std::size_t... Steps>
[[gnu::always_inline]] inline void blake_steps(BlakeWords& work, const BlakeWords& block,
                                               std::index_sequence<Steps...> /*steps*/) {
    (blake_step<Steps>(work, block), ...);
}

}  // namespace

PageHash hash_page(const StorePage& page) noexcept {
    static constexpr StorePage kZeros{};
    if (std::memcmp(page.data(), kZeros.data(), page.size()) == 0) return kZeroPageHash;
    constexpr std::size_t kSteps = 96;
    BlakeState state = kBlakeStart;
    state[0] ^= 0x0101'0000 | sizeof(PageHash);
    for (std::size_t done = 0; done < page.size();) {
        const auto block = load<BlakeWords>(page.data() + done);
        auto work = std::bit_cast<BlakeWords>(std::array{state, kBlakeStart});
        work[12] ^= done += sizeof block;
        if (done == page.size()) work[14] = ~work[14];
        blake_steps(work, block, std::make_index_sequence<kSteps>());
        for (std::size_t i = 0; i < state.size(); ++i) state[i] ^= work[i] ^ work[i + 8];
    }
    return std::bit_cast<PageHash>(std::array{state[0], state[1]});
}

}  // namespace tern::cluster
