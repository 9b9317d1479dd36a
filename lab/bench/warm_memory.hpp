#pragma once
// A virtual machine may give what is free of its memory to its host. Whoever gets such pages is
// several times slower than who gets those that were just freed, by chance.

#include <algorithm>
#include <cstdint>
#include <memory>

namespace tern::tools::bench {

/// Uses and frees memory for a log of the default length and `recorded` bytes, 1 GiB at most.
inline void warm_memory(std::int64_t recorded) {
    constexpr std::int64_t kLog = std::int64_t{256} << 20;  // and the driver's own files
    constexpr std::int64_t kPage = 4096;
    const std::int64_t length = std::min(recorded + kLog, std::int64_t{1} << 30);
    const auto memory = std::make_unique_for_overwrite<char[]>(static_cast<std::size_t>(length));
    volatile char* const pages = memory.get();
    for (std::int64_t at = 0; at < length; at += kPage) pages[at] = 1;
}

}  // namespace tern::tools::bench
