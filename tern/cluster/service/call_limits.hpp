// The values that decide whether a service applies a call, in the form that the log and snapshots
// hold. Pure. Spec: chapter 54 ONC-9.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/service/event_options.hpp"
#include "tern/cluster/service/exactly_once_limits.hpp"

namespace tern::cluster {

/// A limit that an operator can change. Its place in kLimits identifies it in the log.
struct LimitInfo {
    std::string_view name;
    bool is_duration = false;
    std::int64_t least = 0;
};
inline constexpr auto kLimits = std::to_array<LimitInfo>({{"client_timeout", true, kNanosPerSecond},
                                                          {"max_clients", false, 1},
                                                          {"max_bytes_per_client"},
                                                          {"max_bytes"},
                                                          {"key_timeout", true, kNanosPerSecond},
                                                          {"max_key_bytes"},
                                                          {"max_event_bytes", false, 1}});
inline constexpr std::size_t kEventBytesLimit = 6;

/// In the order of kLimits. The limit for events is 0 while a service has none.
using LimitValues = std::array<std::int64_t, kLimits.size()>;

[[nodiscard]] constexpr std::int64_t limit_value(std::size_t size) {
    return static_cast<std::int64_t>(std::min<std::size_t>(size, INT64_MAX));
}
[[nodiscard]] constexpr bool is_valid_limit(std::size_t limit, std::int64_t value) {
    return limit < kLimits.size() && value >= kLimits[limit].least;
}
[[nodiscard]] LimitValues values_of(const ExactlyOnceLimits& limits);
[[nodiscard]] ExactlyOnceLimits limits_from(const LimitValues& values);
/// Returns "600s" or "256m", for example, as an operator would type it.
[[nodiscard]] std::string format_limit(std::size_t limit, std::int64_t value);

struct CallLimits {
    /// The limits of all of a member's services must fit into one entry of the shortest log.
    static constexpr std::size_t kMaxEncodedLength = 8'000;

    ExactlyOnceLimits calls{};
    std::vector<EventOptions> events{};

    [[nodiscard]] std::string encode() const;
    /// Throws Error.
    [[nodiscard]] static CallLimits read(PackedReader& reader);
};

}  // namespace tern::cluster
