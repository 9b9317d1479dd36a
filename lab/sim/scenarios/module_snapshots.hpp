#pragma once
// The snapshots that a consensus module has taken, as they lie in its archive.

#include <cstdint>
#include <string>
#include <vector>

#include "tern/platform/storage.hpp"
#include "tern/testing/sim/node_layout.hpp"

namespace tern::sim {

struct ModuleSnapshot {
    std::int64_t log_position;
    /// A message each, without what is a member's own: where in its log it had appended a message
    /// of a service that was not committed yet.
    std::vector<std::string> lines;
};

/// All that recording.log counts as valid and that are whole, oldest first.
[[nodiscard]] std::vector<ModuleSnapshot> read_module_snapshots(platform::Storage& storage,
                                                                const NodeLayout& layout);

}  // namespace tern::sim
