#include "tern/cluster/service/program_arguments.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "tern/cluster/service/data_directory.hpp"
#include "tern/platform/property_text.hpp"

namespace tern::cluster {
namespace {

const SettingFlag& find_flag(std::span<const SettingFlag> flags, std::string_view name) {
    const auto found = std::ranges::find(flags, name, &SettingFlag::flag);
    if (found != flags.end()) return *found;
    std::vector<std::string_view> known;
    for (const SettingFlag& flag : flags) known.push_back(flag.flag);
    throw ConfigurationError(
        fmt::format("unknown option {}; this program takes {}, -Dname=value and property files",
                    name, fmt::join(known, ", ")));
}

}  // namespace

void set_from_flag(Properties& properties, const SettingFlag& flag, std::string_view value) {
    if (value.find_first_not_of(" \t") == std::string_view::npos) {
        throw ConfigurationError(fmt::format("{} needs a value", flag.flag));
    }
    properties.set(flag.setting, value);
}

bool has_program_flag(int argc, const char* const* argv, std::string_view flag) {
    return std::any_of(argv, argv + argc, [&](std::string_view argument) {
        return argument.substr(0, argument.find('=')) == flag;
    });
}

Properties read_program_arguments(int argc, const char* const* argv,
                                  std::span<const SettingFlag> flags,
                                  const platform::Platform& platform) {
    Properties properties;
    properties.set_from_environment(platform.system.environment());
    std::vector<std::pair<SettingFlag, std::string_view>> given;
    for (int i = 1; i < argc; ++i) {
        const std::string_view argument = argv[i];
        if (argument.starts_with("-D")) {
            properties.set_from_define(argument.substr(2));
        } else if (argument.starts_with("--")) {
            const auto sign = argument.find('=');
            const SettingFlag& flag = find_flag(flags, argument.substr(0, sign));
            std::string_view value;
            if (sign != std::string_view::npos) {
                value = argument.substr(sign + 1);
            } else if (flag.is_switch) {
                value = "true";
            } else if (i + 1 < argc && !std::string_view(argv[i + 1]).starts_with("--")) {
                value = argv[++i];
            }
            given.emplace_back(flag, value);
        } else {
            const std::string path(argument);
            properties.set_from_text(platform::read_property_text(path, platform.storage), path);
        }
    }
    for (const auto& [flag, value] : given) set_from_flag(properties, flag, value);
    apply_data_directory(properties, platform);
    return properties;
}

}  // namespace tern::cluster
