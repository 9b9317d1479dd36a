#pragma once
// What `tern metrics` and `tern console` have in common: nodes that they are told of, served over
// HTTP until a signal comes.

#include <string>
#include <string_view>
#include <vector>

#include "tern/observe/metrics_service.hpp"
#include "tern/tools/directory_argument.hpp"

namespace tern::tools {

struct ServedNodes {
    DirectoryArgument where;
    std::vector<std::string> directories;
    observe::MetricsServiceOptions service;
};

/// DIR..., --dir, -D, --listen and --allow-host.
void add_served_nodes(Command& command, ServedNodes& nodes);

/// Named in whatever way, or node_directories.
[[nodiscard]] std::vector<std::string> directories_of(const ServedNodes& nodes,
                                                      platform::Platform& platform);

/// `what` is at `path`. Warnings of the exporter go to standard error.
void serve(const ServedNodes& nodes, observe::ExporterOptions exporter,
           const platform::Platform& platform, std::string_view what, std::string_view path);

}  // namespace tern::tools
