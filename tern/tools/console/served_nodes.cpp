#include "tern/tools/console/served_nodes.hpp"

#include <utility>

#include "tern/node/runtime/service_process.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools {
namespace {

constexpr std::int64_t kServingTurnNs = 100'000'000;  // between two looks at whether to go on

}  // namespace

void add_served_nodes(Command& command, ServedNodes& nodes) {
    command.add_option("DIR", nodes.directories, "Directories of one or more nodes");
    add_directory_options(command, nodes.where, "Same as DIR");
    command
        .add_option("--listen", nodes.service.listen,
                    "Address to listen on; port 0 picks a free port")
        .value_name("HOST:PORT")
        .show_default();
    command
        .add_option("--allow-host", nodes.service.host_names,
                    "Also accept this name in the Host header; may be repeated")
        .value_name("NAME")
        .one_at_a_time();
}

std::vector<std::string> directories_of(const ServedNodes& nodes, platform::Platform& platform) {
    std::vector<std::string> named = nodes.directories;
    if (!nodes.where.directory.empty()) named.push_back(nodes.where.directory);
    if (named.empty()) named = node_directories(nodes.where, platform);
    return observe::component_directories(named, platform.storage);
}

void serve(const ServedNodes& nodes, observe::ExporterOptions exporter,
           const platform::Platform& platform, std::string_view what, std::string_view path) {
    node::ServiceProcess process(platform);
    observe::MetricsService service(nodes.service, std::move(exporter), platform);
    observe::tell_of(service, what, path);
    process.ready({});
    while (process.goes_on()) service.serve_for(kServingTurnNs);
    process.closing();
}

}  // namespace tern::tools
