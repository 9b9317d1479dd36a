#pragma once
// The last five minutes of a cluster's key figures, for the console's graphs.
//
// Thread safety: none.

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "tern/cluster/service/service_metrics.hpp"

namespace tern::tools::console {

/// What a member has counted since it started. Only readings from one process are comparable.
struct RequestCount {
    std::int32_t member_id = 0;
    std::int64_t pid = 0;
    std::int64_t timestamp_ms = 0;  ///< by the clock of the member's machine
    std::uint64_t count = 0;
    cluster::CommandLatency latency = {};  ///< empty if the member does not time its requests
};

/// The commands or the queries of the last few seconds.
struct RequestFigures {
    std::optional<double> per_second = {};
    std::optional<double> mean_latency_us = {};
    /// A bound that 99% have met. It is absent if they exceed the highest of CommandLatency.
    std::optional<std::int64_t> p99_bound_ms = {};
};

/// Turns successive counts into figures, over a window that evens out rare requests.
class RequestWindow {
  public:
    static constexpr std::int64_t kSpanMs = 5'000;

    /// Takes one count for each member whose requests are to be added up.
    [[nodiscard]] RequestFigures add(std::int64_t now_ms, std::vector<RequestCount> counts);

  private:
    struct Reading {
        std::int64_t timestamp_ms;
        std::vector<RequestCount> counts;
    };
    [[nodiscard]] const RequestCount* earliest_before(const RequestCount& count) const;

    std::deque<Reading> readings_;
};

/// A figure is absent if it could not be measured, for example without a leader.
struct ClusterSample {
    std::int64_t timestamp_ms = 0;
    std::optional<std::int64_t> commit_lag_bytes = {};
    std::optional<std::int64_t> snapshot_age_ms = {};
    std::optional<std::int64_t> state_bytes = {};
    RequestFigures commands = {};
    RequestFigures queries = {};
};

class ClusterHistory {
  public:
    static constexpr std::int64_t kSpanMs = 300'000;
    /// Samples that come faster are ignored, which bounds their number.
    static constexpr std::int64_t kMinIntervalMs = 900;

    /// Fills in the sample's commands and queries from these counts and the earlier ones.
    void add(ClusterSample sample, std::vector<RequestCount> commands,
             std::vector<RequestCount> queries);
    /// Oldest first.
    [[nodiscard]] const std::deque<ClusterSample>& samples() const noexcept { return samples_; }

  private:
    std::deque<ClusterSample> samples_;
    RequestWindow commands_;
    RequestWindow queries_;
};

}  // namespace tern::tools::console
