#pragma once
// Opens the log in a member's directory, with what its member.conf adds.

#include <string>

#include "tern/cluster/log/stored_log.hpp"

namespace tern::node {

/// The arguments are those of cluster::find_member_directories(). Throws Error.
[[nodiscard]] cluster::StoredLog open_stored_log(platform::Storage& storage,
                                                 const std::string& directory,
                                                 const std::string& archive);

}  // namespace tern::node
