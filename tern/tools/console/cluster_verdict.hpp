#pragma once
// Decides whether a cluster is serving and how many more failures it can tolerate. If the members
// that the console cannot observe could change the answer, the verdict says so.
//
// Thread safety: plain functions of values.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "tern/tools/console/roster.hpp"

namespace tern::tools::console {

enum class Availability : std::uint8_t { serving, not_serving, unknown };

struct ClusterVerdict {
    Availability availability = Availability::unknown;
    std::string headline;
    std::string explanation = {};
    std::string advice = {};
    std::optional<std::size_t> tolerated_failures = {};  ///< only while it is serving
    cluster::Outage outage = cluster::kServing;          ///< the cause, if it is known not to serve
};

/// `name` is the subject of the headline: "The cluster", or "Cluster 7".
[[nodiscard]] ClusterVerdict verdict_of_cluster(const Roster& roster, const std::string& name);

}  // namespace tern::tools::console
