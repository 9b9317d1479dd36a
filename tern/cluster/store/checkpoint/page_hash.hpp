#pragma once
// A page of a store, and the hash that identifies its content (STO-5). Pure.

#include <array>
#include <cstddef>

#include "tern/base/bytes.hpp"

namespace tern::cluster {

inline constexpr std::size_t kStorePageLength = 4096;
using StorePage = std::array<std::byte, kStorePageLength>;

/// Callers choose much of a page's content, so the hash must resist deliberate collisions.
using PageHash = std::array<std::byte, 16>;
/// The hash of a page of zeros. Such a page is never stored.
inline constexpr PageHash kZeroPageHash{};

/// BLAKE2b with a digest of 16 bytes (RFC 7693).
[[nodiscard]] PageHash hash_page(const StorePage& page) noexcept;

}  // namespace tern::cluster
