#pragma once
// Derives facts about a cluster member that no file states directly.
//
// Thread safety: plain functions of values.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/observe/counter_samples.hpp"

namespace tern::tools::console {

struct ConsensusPublication {
    std::string endpoint;
    const CounterSample* limit = nullptr;  ///< points into the counters that were passed in
};

/// A consensus module has one exclusive publication to each other member, so these show the size of
/// its cluster. Returns nullopt if the counters do not show the size.
[[nodiscard]] std::optional<std::vector<ConsensusPublication>> consensus_publications(
    std::span<const CounterSample> counters, std::int32_t cluster_id);

/// The number of members to which a module has recently failed to add a publication, for example
/// because their host names do not resolve. It logs each failed attempt, about once a second.
[[nodiscard]] std::size_t unlinked_member_count(ConstBytes error_log, std::int64_t now_ms);

/// On a leader, the bytes that are appended but not committed. On a follower, the bytes that the
/// leader has announced as committed and the follower has not yet applied.
[[nodiscard]] std::optional<std::int64_t> commit_lag(std::span<const CounterSample> counters,
                                                     std::int32_t cluster_id);

/// Converts cluster time to epoch milliseconds. recording.log does not store the unit, but for a
/// date between 2001 and now only one unit fits. Returns nullopt for any other clock.
[[nodiscard]] std::optional<std::int64_t> cluster_time_to_epoch_ms(std::int64_t timestamp,
                                                                   std::int64_t now_ms);

}  // namespace tern::tools::console
