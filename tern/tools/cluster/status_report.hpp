#pragma once
// What `tern status` prints, from the replies of the members. Pure.

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tern/cluster/tool/status_poll.hpp"

namespace tern::tools {

/// `statuses` is not empty. Throws Error if they come from different clusters.
[[nodiscard]] nlohmann::ordered_json status_report(
    const std::vector<cluster::MemberStatus>& statuses);
/// The same report as a headline and a table.
[[nodiscard]] std::string status_text(const nlohmann::ordered_json& report);

}  // namespace tern::tools
