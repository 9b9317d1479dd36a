// Which cluster has responded, and when by its own count. Spec: chapter 54 ONC-12.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tern::cluster {

/// The default stands for any cluster at its very beginning.
struct ClusterStamp {
    std::uint64_t cluster = 0;    ///< It is 0 until the cluster has served a call.
    std::int64_t elapsed_ms = 0;  ///< the time that the cluster's log has measured

    /// Reads the result of to_string().
    [[nodiscard]] static std::optional<ClusterStamp> parse(std::string_view text) noexcept;
    [[nodiscard]] std::string to_string() const;
    /// Whether a request with this stamp may be served by that cluster.
    [[nodiscard]] bool is_for(std::uint64_t identity) const noexcept;
    bool operator==(const ClusterStamp&) const = default;
};

}  // namespace tern::cluster
