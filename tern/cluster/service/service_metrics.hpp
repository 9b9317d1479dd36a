#pragma once
// What a member measures about a service, and what the service reports about itself. None of it is
// replicated state. Thread safety: none; the container's thread.

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "tern/base/error.hpp"

namespace tern::cluster {

inline constexpr std::int32_t kHandlerRequestsTypeId = 267;
inline constexpr std::int32_t kHandlerLatencySumTypeId = 268;
inline constexpr std::int32_t kHandlerLatencyBucketTypeId = 269;
inline constexpr std::int32_t kLatencySumTypeId = 271;
inline constexpr std::int32_t kLatencyBucketTypeId = 272;
inline constexpr std::int32_t kServiceMetricTypeId = 273;

/// The time from the leader's receipt of a command until its service has applied it.
struct CommandLatency {
    static constexpr auto kBoundsMs =
        std::to_array<std::int64_t>({1, 2, 5, 10, 25, 100, 250, 1000, 5000});

    /// Each counts the commands above the previous bound. The last has no upper bound.
    std::array<std::uint64_t, kBoundsMs.size() + 1> buckets{};
    std::uint64_t sum_us = 0;

    void add(std::int64_t latency_us, std::uint64_t commands) {
        const auto bound =
            std::ranges::find_if(kBoundsMs, [&](auto ms) { return latency_us <= ms * 1000; });
        buckets.at(static_cast<std::size_t>(bound - kBoundsMs.begin())) += commands;
        sum_us += static_cast<std::uint64_t>(std::max<std::int64_t>(latency_us, 0)) * commands;
    }
};

/// The requests that one handler has run on this member, and how long they ran.
struct HandlerCounts {
    enum class Outcome : std::uint8_t { ok, refused, failed };
    static constexpr auto kOutcomeNames =
        std::to_array<std::string_view>({"ok", "refused", "failed"});

    std::array<std::uint64_t, kOutcomeNames.size()> outcomes{};
    CommandLatency latency;

    void add(Outcome outcome, std::int64_t run_us) {
        ++outcomes.at(static_cast<std::size_t>(outcome));
        latency.add(run_us, 1);
    }
};

class ServiceMetrics {
  public:
    static constexpr std::size_t kMaxNames = 256;
    static constexpr std::size_t kMaxNameLength = 64;

    /// Throws Error for an invalid name. A full table throws nothing, because members that have
    /// restarted at different times would then differ.
    void set(std::string_view name, std::int64_t value) {
        if (const auto found = values_.find(name); found != values_.end()) {
            found->second = value;
            return;
        }
        constexpr std::string_view kCharacters =
            "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";
        if (name.empty() || name.size() > kMaxNameLength ||
            name.find_first_not_of(kCharacters) != std::string_view::npos)
            throw Error("a metric's name must have 1 to 64 letters, digits, '_', '-' and '.'");
        if (values_.size() < kMaxNames) {
            values_.emplace(name, value);
        } else {
            ++values_["tern_dropped_values"];
        }
    }

    [[nodiscard]] const auto& values() const { return values_; }

    [[nodiscard]] HandlerCounts& of_handler(std::string_view name) {
        const auto found = handlers_.find(name);
        return found != handlers_.end() ? found->second : handlers_[std::string(name)];
    }
    [[nodiscard]] const auto& handlers() const { return handlers_; }

  private:
    std::map<std::string, HandlerCounts, std::less<>> handlers_;
    std::map<std::string, std::int64_t, std::less<>> values_;
};

}  // namespace tern::cluster
