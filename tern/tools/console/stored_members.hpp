#pragma once
// Reads the member list that a member has stored. Unlike its counters, the list outlasts its
// process. Thread safety: none.

#include <string>

#include "tern/cluster/configuration.hpp"
#include "tern/platform/storage.hpp"

namespace tern::tools::console {

/// The list is empty if the member has it only in its settings, and has no version if it is fixed.
/// Throws Error if a file cannot be understood.
[[nodiscard]] cluster::Configuration stored_members(platform::Storage& storage,
                                                    const std::string& cluster_directory);

}  // namespace tern::tools::console
