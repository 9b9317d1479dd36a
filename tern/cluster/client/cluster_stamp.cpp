#include "tern/cluster/client/cluster_stamp.hpp"

#include <fmt/format.h>

#include <charconv>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

std::optional<ClusterStamp> ClusterStamp::parse(std::string_view text) noexcept {
    constexpr std::size_t kIdentityDigits = 16;
    ClusterStamp stamp;
    if (text == "0") return stamp;
    if (text.find('-') != kIdentityDigits) return std::nullopt;
    const char* const dash = text.data() + kIdentityDigits;
    const char* const end = text.data() + text.size();
    const auto time = std::from_chars(dash + 1, end, stamp.elapsed_ms);
    const bool is_valid =
        std::from_chars(text.data(), text.data() + kIdentityDigits, stamp.cluster, 16).ptr ==
            dash &&
        time.ec == std::errc{} && time.ptr == end && stamp.elapsed_ms >= 0;
    return is_valid ? std::optional(stamp) : std::nullopt;
}

std::string ClusterStamp::to_string() const {
    return fmt::format("{:016x}-{}", cluster, elapsed_ms);
}

bool ClusterStamp::is_for(std::uint64_t identity) const noexcept {
    return cluster == 0 || cluster == identity || planted(Fault::other_cluster_followed);
}

}  // namespace tern::cluster
