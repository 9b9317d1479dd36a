#pragma once
// How every long-running command takes its configuration: as upstream's native driver does
// (DRV-1.1, TLG-13), so that its scripts, property files and environments work unchanged.
//
//     tern driver [--dir DIR] [-Dname=value]... [PROPERTIES]...
//
// Environment (AERON_..., TERN_...) < -D, left to right < property files, left to right: the last
// write wins, an empty value unsets. `aeron.dir` and `AERON_DIR` are the same setting.
//
// Thread safety: none; used at start-up.

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/base/properties.hpp"
#include "tern/memory/launch_once_free.hpp"
#include "tern/node/runtime/unknown_settings.hpp"
#include "tern/platform/platform.hpp"
#include "tern/platform/posix/signals.hpp"

namespace tern::tools {

class Command;

struct ConfigurationArguments {
    std::vector<std::string> defines;                ///< name=value
    std::vector<std::string> files;                  ///< paths, or file:// addresses
    std::string directory = {};                      ///< aeron.dir, whatever the others say
    std::optional<std::string> data_directory = {};  ///< likewise tern.node.data
    std::optional<std::string> certs = {};
    std::optional<std::string> users = {};
    std::optional<std::string> credentials = {};
};

/// Gives the command --dir, -D and the PROPERTIES arguments.
void add_configuration_arguments(Command& command, ConfigurationArguments& arguments);

void add_certs_option(Command& command, std::optional<std::string>& directory);
void add_credentials_option(Command& command, std::optional<std::string>& file);

/// Throws ConfigurationError, one line, when a define is malformed or a file cannot be used. A file
/// that is not there may be one of upstream's (upstream_profiles.hpp). Directories that are not
/// set follow from tern.node.data, if that is.
[[nodiscard]] Properties read_configuration(const ConfigurationArguments& arguments,
                                            const platform::Platform& platform);

using memory::launch_once_free;

/// What --help says about -D and PROPERTIES.
[[nodiscard]] std::string_view configuration_help();

}  // namespace tern::tools
