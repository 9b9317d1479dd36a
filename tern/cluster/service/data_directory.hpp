#pragma once
// The directories that follow from a member's data directory (`--data DIR`). They depend on nothing
// else, so that a service in its own process finds them from the same flag.

#include <string>
#include <string_view>

#include "tern/base/properties.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

inline constexpr std::string_view kDataDirectorySetting = "tern.node.data";
inline constexpr std::string_view kClusterSubdirectory = "cluster";
inline constexpr std::string_view kArchiveSubdirectory = "archive";
/// The name of a native member's driver directory begins with this.
inline constexpr std::string_view kDriverPrefix = "aeron-member-";
/// This file marks a directory as a data directory.
inline constexpr std::string_view kMemberFileName = "member.conf";

/// If tern.node.data is set, makes it absolute and derives aeron.cluster.dir, aeron.archive.dir and
/// aeron.dir from it. Any of the three that is already set keeps its value.
void apply_data_directory(Properties& properties, const platform::Platform& platform);

}  // namespace tern::cluster
