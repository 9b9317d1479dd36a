#pragma once
// The last five minutes of a cluster's key figures, for the console's graphs.
//
// Thread safety: none.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

namespace tern::tools::console {

/// A reading of the leader's command counter. Only readings from the same process are comparable.
struct CommandCount {
    std::int32_t member_id = 0;
    std::int64_t pid = 0;
    std::int64_t timestamp_ms = 0;  ///< by the clock of the leader's machine
    std::int64_t count = 0;
};

/// A figure is absent if it could not be measured, for example without a leader.
struct ClusterSample {
    std::int64_t timestamp_ms = 0;
    std::optional<std::int64_t> commit_lag_bytes = {};
    std::optional<std::int64_t> snapshot_age_ms = {};
    std::optional<double> commands_per_second = {};
};

class ClusterHistory {
  public:
    static constexpr std::int64_t kSpanMs = 300'000;
    /// Samples that come faster are ignored, which bounds their number.
    static constexpr std::int64_t kMinIntervalMs = 900;

    /// Fills in the sample's command rate from this count and the previous one.
    void add(ClusterSample sample, const std::optional<CommandCount>& commands);
    /// Oldest first.
    [[nodiscard]] const std::deque<ClusterSample>& samples() const noexcept { return samples_; }

  private:
    [[nodiscard]] std::optional<double> rate_up_to(const CommandCount& commands) const;

    std::deque<ClusterSample> samples_;
    std::optional<CommandCount> previous_;
};

}  // namespace tern::tools::console
