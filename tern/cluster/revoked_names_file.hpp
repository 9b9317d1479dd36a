#pragma once
// The file in a cluster directory that lists revoked names (SEC-14). Functions throw Error.

#include <set>
#include <string>

#include "tern/platform/storage.hpp"

namespace tern::cluster {

using NameSet = std::set<std::string>;

/// Returns no names if there is no such file.
[[nodiscard]] NameSet read_revoked_names(platform::Storage& storage, const std::string& directory);
void write_revoked_names(platform::Storage& storage, const std::string& directory,
                         const NameSet& names);

}  // namespace tern::cluster
