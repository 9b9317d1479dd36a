#pragma once
// The table of the cluster tool's commands, shared by the files that implement them.

#include <variant>

#include "tern/cluster/recording_log.hpp"
#include "tern/tools/cluster_tool.hpp"

namespace tern::tools {

struct ClusterTool::Command {
    std::string_view name;
    std::string_view help;
    int (*run)(ClusterTool& tool, std::span<const std::string> arguments);
};

/// A command that sets a control toggle (CST-11.6): the cluster's, which only its leader takes, or
/// the node's own.
struct ClusterTool::ToggleCommand {
    std::variant<cluster::ControlToggle, cluster::NodeControlToggle> value;
    cluster::ModuleState expected_state;
    std::int64_t wait_ns;  ///< how long it may take to have an effect; 0: the default
};

[[nodiscard]] nlohmann::ordered_json rows_json(std::span<const cluster::RecordingLogEntry> rows);

}  // namespace tern::tools
