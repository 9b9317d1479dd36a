#pragma once
// How every tool is told where to look:
//
//     tern stat DIR        tern stat --dir DIR        tern stat -Daeron.dir=DIR
//
// Without any of them it is the variable's AERON_DIR, or this user's directory.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/observe/component_files.hpp"
#include "tern/platform/platform.hpp"

namespace tern::tools {

class Command;

struct DirectoryArgument {
    /// That name it in a define; of several the first.
    std::vector<std::string> properties = {"aeron.dir"};
    std::string directory = {};             ///< by its place or --dir; empty: not given
    std::vector<std::string> defines = {};  ///< NAME=VALUE
};

inline constexpr std::string_view kDriverDirectoryHelp =
    "Aeron directory of the driver; default: AERON_DIR, or this user's default directory";

/// Gives the command all three.
void add_directory_argument(Command& command, DirectoryArgument& argument,
                            std::string_view help = kDriverDirectoryHelp);
/// The same without the place, for a command whose words have another meaning.
void add_directory_options(Command& command, DirectoryArgument& argument,
                           std::string_view help = kDriverDirectoryHelp);

/// What has been said of it. Throws ConfigurationError when a define is malformed.
[[nodiscard]] std::optional<std::string> named_directory(const DirectoryArgument& argument);
/// That, or default_aeron_directory. A member's data directory stands for its driver's.
[[nodiscard]] std::string driver_directory(const DirectoryArgument& argument,
                                           platform::Platform& platform);

/// Of a node, for tools that look at all its parts: what has been said; else all that -D and the
/// environment name as aeron.dir, aeron.archive.dir, aeron.cluster.dir and tern.node.data; else the
/// driver's default.
[[nodiscard]] std::vector<std::string> node_directories(const DirectoryArgument& argument,
                                                        platform::Platform& platform);

}  // namespace tern::tools
