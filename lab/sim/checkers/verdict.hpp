#pragma once
// Compares what a cluster says about itself with what its clients experience. The clients must
// always have a command to send. Thread safety: none.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "tern/cluster/outage.hpp"

namespace tern::sim {

class VerdictChecker {
  public:
    /// A wrong verdict may last this long.
    static constexpr std::int64_t kToleranceNs = 2'000'000'000;
    /// Clients are being served while their replies are no further apart than this.
    static constexpr std::int64_t kLongestGapNs = 500'000'000;

    /// `replies` counts those of all clients so far. Returns a finding.
    [[nodiscard]] std::optional<std::string> observe(std::int64_t now_ns, cluster::Outage verdict,
                                                     std::int64_t replies) {
        const bool says_serving = verdict == cluster::kServing;
        if (!verdict_ns_ || says_serving != says_serving_) verdict_ns_ = now_ns;
        says_serving_ = says_serving;
        if (now_ns - reply_ns_ > kLongestGapNs) gap_ns_ = now_ns;
        if (replies != replies_) reply_ns_ = now_ns;
        replies_ = replies;

        if (now_ns - std::max(*verdict_ns_, says_serving ? reply_ns_ : gap_ns_) <= kToleranceNs)
            return std::nullopt;
        return says_serving ? "the cluster says that it serves, but no client gets a reply"
                            : "clients are being served, but the cluster says that " +
                                  std::string(cluster::cause_of(verdict).text);
    }

  private:
    bool says_serving_ = false;
    std::optional<std::int64_t> verdict_ns_;  // since when it has said so
    std::int64_t replies_ = 0;
    std::int64_t reply_ns_ = 0;
    std::int64_t gap_ns_ = 0;  // the last moment at which clients were not being served
};

}  // namespace tern::sim
