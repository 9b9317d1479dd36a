#pragma once
// What the host of a service decides about its store. None of it may affect a correct service.

#include <cstdint>
#include <string>

namespace tern::platform {
class Clock;
class Random;
class Storage;
}  // namespace tern::platform

namespace tern::cluster {

inline constexpr std::int64_t kDefaultStoreCacheLength = std::int64_t{128} << 20;
inline constexpr std::int64_t kDefaultStoreTimeLimitNs = 5'000'000'000;

struct StorePlace {
    platform::Storage* storage = nullptr;  ///< Without it, the whole store stays in memory.
    /// The working file has this name only while it is being created.
    std::string path{};
    std::int64_t cache_length = kDefaultStoreCacheLength;
    /// For tests: a SELECT without ORDER BY returns its rows in the opposite order.
    bool reverses_unordered_rows = false;
    /// It holds the checkpoints. Without it, a snapshot contains all the pages.
    std::string cluster_directory{};
    std::int32_t service_id = 0;
    bool is_read_only = false;  ///< The host only loads a checkpoint from that directory.
    /// Without it, a query has no time limit, and the working file is never synced.
    const platform::Clock* clock = nullptr;
    /// How long the SQL of one entry may take, once only the leader runs it.
    std::int64_t time_limit_ns = kDefaultStoreTimeLimitNs;
    platform::Random* random = nullptr;  ///< Without it, random numbers follow from the log.
};

}  // namespace tern::cluster
