#pragma once
// Groups the findings of all nodes by their cause. A dead member is one problem, however many
// components it had and however many streams led to it.
//
// Thread safety: plain functions of values.

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "tern/tools/console/cluster_summary.hpp"
#include "tern/tools/console/findings.hpp"
#include "tern/tools/console/roster.hpp"

namespace tern::tools::console {

struct AssessedCluster {
    std::int32_t cluster_id = 0;
    Roster roster;
    ClusterSummary summary;
};

struct Cause {
    bool is_bad = false;
    std::string text;
    std::string advice = {};
    std::string command = {};
    std::vector<Finding> symptoms = {};
};

/// Returns problems before notices. Each finding is a cause of its own or the symptom of exactly
/// one, and its text then begins with the member and the peer that it came from.
[[nodiscard]] std::vector<Cause> causes_of(std::span<const AssessedCluster> clusters,
                                           std::vector<Finding> findings);

}  // namespace tern::tools::console
