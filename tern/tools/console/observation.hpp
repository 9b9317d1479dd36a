#pragma once
// What one console observes, parsed from its `overview` and `members` documents. The console may be
// a peer of an earlier release, so the fields that were added since are optional.
//
// Thread safety: plain functions of values.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/tools/console/cluster_history.hpp"
#include "tern/tools/console/findings.hpp"
#include "tern/tools/console/roster.hpp"

namespace tern::tools::console {

struct ObservedMember {
    std::int32_t cluster_id = 0;
    std::int64_t pid = -1;
    MemberReport report;
    std::optional<RequestCount> commands;
    std::optional<RequestCount> queries;
    std::optional<std::int64_t> state_bytes;
    std::optional<std::int64_t> commit_lag_bytes;
    std::optional<std::int64_t> snapshot_age_ms;
};

struct Observation {
    std::string host;
    std::vector<ObservedMember> members;  ///< consensus modules only
    std::vector<Finding> findings;
};

/// `peer` is empty for this console. Throws Error if the documents are not those of a console.
[[nodiscard]] Observation parse_observation(const std::string& peer, std::string_view overview,
                                            std::string_view members);

}  // namespace tern::tools::console
