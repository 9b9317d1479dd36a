#include "tern/tools/directory_argument.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tern/base/properties.hpp"
#include "tern/cluster/tool/cluster_directory.hpp"
#include "tern/node/member_directory.hpp"
#include "tern/node/runtime/misspelling.hpp"
#include "tern/observe/driver_files.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools {

void add_directory_options(Command& command, DirectoryArgument& argument, std::string_view help) {
    command.add_option("--dir", argument.directory, std::string(help)).value_name("DIR");
    command
        .add_option("-D", argument.defines,
                    fmt::format("-D{}=DIR is the same as --dir DIR",
                                fmt::join(argument.properties, "=DIR or -D")))
        .value_name("NAME=VALUE")
        .one_at_a_time();
}

void add_directory_argument(Command& command, DirectoryArgument& argument, std::string_view help) {
    command.add_option("DIR", argument.directory, "Same as --dir DIR");
    add_directory_options(command, argument, help);
}

std::optional<std::string> named_directory(const DirectoryArgument& argument) {
    if (!argument.directory.empty()) return argument.directory;
    Properties properties;
    for (const std::string& define : argument.defines) properties.set_from_define(define);
    std::optional<std::string> directory;
    for (const std::string& name : argument.properties) {
        const auto named = properties.find(name);
        if (!directory) directory = named;
    }
    for (const std::string& name : properties.unused()) {
        if (const auto meant = node::meant_setting(name, properties)) {
            warn("{} is not a setting: did you mean {}?", name, *meant);
        }
    }
    return directory;
}

std::string driver_directory(const DirectoryArgument& argument, platform::Platform& platform) {
    const auto named = named_directory(argument);
    if (!named) return default_aeron_directory(platform);
    std::string directory = observe::cluster_directory_of(*named, platform.storage);
    if (directory == *named) return directory;
    const cluster::ClusterDirectory member(platform.storage, directory);
    return member.open_module().fields().aeron_directory;
}

std::vector<std::string> node_directories(const DirectoryArgument& argument,
                                          platform::Platform& platform) {
    if (!argument.directory.empty()) return {argument.directory};
    Properties properties;
    properties.set_from_environment(platform.system.environment());
    for (const std::string& define : argument.defines) properties.set_from_define(define);
    std::vector<std::string> named;
    for (const char* name :
         {"aeron.dir", "aeron.archive.dir", "aeron.cluster.dir", "tern.node.data"}) {
        if (const auto directory = properties.find(name)) named.push_back(*directory);
    }
    if (named.empty()) named.push_back(default_aeron_directory(platform));
    return named;
}

}  // namespace tern::tools
