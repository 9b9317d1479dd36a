#pragma once
// The `members` document: the role, election state, positions and links of each cluster member or
// backup. Thread safety: none.

#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "tern/observe/component_files.hpp"
#include "tern/platform/platform.hpp"

namespace tern::tools::console {

[[nodiscard]] nlohmann::ordered_json members_document(
    const std::vector<observe::ComponentFiles>& components, const platform::Platform& platform);

}  // namespace tern::tools::console
