#pragma once
// Puts the verdict of observe/cluster_view.hpp into sentences that name the members. If the members
// that the console cannot observe could change that verdict, the summary says so.
//
// Thread safety: plain functions of values.

#include <optional>
#include <string>

#include "tern/observe/cluster_view.hpp"
#include "tern/tools/console/roster.hpp"

namespace tern::tools::console {

struct ClusterSummary {
    observe::ClusterView view;
    std::optional<bool> is_serving;  ///< empty if the console sees too little to trust `view`
    std::string headline;
    std::string explanation = {};
    std::string advice = {};
};

/// `name` is the subject of the headline: "The cluster", or "Cluster 7".
[[nodiscard]] ClusterSummary summary_of(const Roster& roster, const std::string& name);

}  // namespace tern::tools::console
