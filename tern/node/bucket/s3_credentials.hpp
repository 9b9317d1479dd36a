#pragma once
// Finds credentials where AWS's own tools do: in the environment, and then in a profile, which may
// name a command. It never asks an instance's metadata service.
//
// Errors: tern::Error, which quotes no secret. Thread safety: plain functions.

#include <map>
#include <string>
#include <string_view>

#include "tern/platform/platform.hpp"

namespace tern::node::bucket {

struct S3Credentials {
    std::string key_id;
    std::string secret;
    std::string token;
};

[[nodiscard]] S3Credentials find_credentials(const platform::Platform& platform);

/// The values in the section `[NAME]` or `[profile NAME]`.
[[nodiscard]] std::map<std::string, std::string> read_profile(std::string_view text,
                                                              std::string_view name);

}  // namespace tern::node::bucket
