#include "tern/tools/configuration.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tern/base/error.hpp"
#include "tern/node/member_directory.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/node/source_ports.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/property_text.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/settings/upstream_profiles.hpp"

namespace tern::tools {
namespace {

constexpr std::string_view kFileScheme = "file://";

/// What people put in the place of a property file, with the form that they want.
void refuse_other_than_file(const std::string& word, const platform::Platform& platform) {
    const auto refuse = [&](const std::string& reason) {
        throw ConfigurationError(
            fmt::format("could not open properties file: {}: {}", word, reason));
    };
    if (platform.storage.is_directory(word)) {
        refuse("it is a directory; use --dir to specify the Aeron directory");
    }
    const bool is_setting = word.starts_with("aeron.") || word.starts_with("tern.");
    if (is_setting && word.contains('=')) refuse(fmt::format("to set a property, use -D{}", word));
}

}  // namespace

void add_configuration_arguments(Command& command, ConfigurationArguments& arguments) {
    command.add_option("--dir", arguments.directory, "Aeron directory; same as -Daeron.dir=DIR")
        .value_name("DIR");
    command.add_option("-D", arguments.defines, "Set one property; may be repeated")
        .value_name("NAME=VALUE")
        .one_at_a_time();
    command.add_option("PROPERTIES", arguments.files, "Property files, read after all -D")
        .value_name("FILE");
}

void add_certs_option(Command& command, std::optional<std::string>& directory) {
    command
        .add_option("--certs", directory,
                    "A secret, a granted file or a directory, from `tern certs`")
        .value_name("PATH");
}

void add_credentials_option(Command& command, std::optional<std::string>& file) {
    command
        .add_option("--credentials", file, "File with NAME:SECRET, for a cluster with a users file")
        .value_name("FILE");
}

Properties read_configuration(const ConfigurationArguments& arguments,
                              const platform::Platform& platform) {
    Properties properties;
    properties.set_from_environment(platform.system.environment());
    for (const std::string& define : arguments.defines) properties.set_from_define(define);
    for (const std::string& file : arguments.files) {
        if (file.starts_with("http://") || file.starts_with("https://")) {
            throw ConfigurationError(fmt::format(
                "{}: property files cannot be loaded from a URL; use a local copy", file));
        }
        const std::string path =
            file.starts_with(kFileScheme) ? file.substr(kFileScheme.size()) : file;
        refuse_other_than_file(path, platform);
        // Upstream's native driver looks for a file alone, its Java one in its jar as well.
        const auto profile = platform.storage.exists(path) ? std::nullopt : upstream_profile(path);
        properties.set_from_text(
            profile ? std::string(*profile) : platform::read_property_text(path, platform.storage),
            path);
    }
    if (!arguments.directory.empty()) properties.set("aeron.dir", arguments.directory);
    if (arguments.data_directory) {
        cluster::set_from_flag(properties, node::kDataFlag, *arguments.data_directory);
    }
    for (const auto& [flag, value] : {std::pair(node::kCertsFlag, arguments.certs),
                                      std::pair(node::kUsersFlag, arguments.users),
                                      std::pair(node::kCredentialsFlag, arguments.credentials)}) {
        if (value) cluster::set_from_flag(properties, flag, *value);
    }
    cluster::apply_data_directory(properties, platform);
    if (properties.find(node::kDataFlag.setting)) {  // `tern service` may share its node's file.
        for (const std::string_view name :
             {node::kIdFlag.setting, node::kMembersFlag.setting, node::kSourcePortsSetting}) {
            static_cast<void>(properties.find(name));
        }
    }
    return properties;
}

std::string_view configuration_help() {
    return "Settings are Aeron's properties, such as aeron.dir. Set them in the environment\n"
           "(AERON_DIR), with -D, or in property files. The last value wins, in this order:\n"
           "environment, -D from left to right, files from left to right. An empty value unsets. "
           "Sizes\n"
           "take the suffixes k, m and g; durations take d, h, min, s, ms, us and ns. Aeron's own "
           "files, such "
           "as\n"
           "low-latency.properties, are built in. `tern settings` lists every setting.\n\n"
           "SIGINT, SIGTERM and SIGHUP stop the process gracefully. Exit codes: 0 clean stop, 1\n"
           "failure, 2 usage or configuration error.";
}

}  // namespace tern::tools
