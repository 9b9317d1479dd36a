#pragma once
// The command line of a program that runs a user's service.

#include <span>
#include <string_view>

#include "tern/base/properties.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

/// `--name VALUE` or `--name=VALUE`, which sets one property.
struct SettingFlag {
    std::string_view flag;
    std::string_view setting;
    bool is_switch = false;  ///< `--name` alone sets it to true.
};

/// Sets the flag's property. Throws ConfigurationError if the value is empty, which usually means
/// that a shell variable was not set.
void set_from_flag(Properties& properties, const SettingFlag& flag, std::string_view value);

/// Whether the arguments contain `--flag` or `--flag=VALUE`.
[[nodiscard]] bool has_program_flag(int argc, const char* const* argv, std::string_view flag);

/// Reads the environment, then -Dname=value and property files from left to right, then `flags`.
/// The last value wins. Applies the data directory. Throws ConfigurationError.
[[nodiscard]] Properties read_program_arguments(int argc, const char* const* argv,
                                                std::span<const SettingFlag> flags,
                                                const platform::Platform& platform);

}  // namespace tern::cluster
