#pragma once
// Which components have files in a directory, and which drivers these use: what `tern health` and
// `tern metrics` look at. Thread safety: none.

#include <string>
#include <variant>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/memory/archive_mark_file.hpp"
#include "tern/memory/cluster_mark_file.hpp"
#include "tern/platform/storage.hpp"

namespace tern::observe {

/// Of a driver there is no mark: DriverFiles opens what it has, if it is still there.
struct ComponentFiles {
    std::string directory;
    std::variant<std::monostate, memory::ArchiveMarkFile, memory::ClusterMarkFile> mark;
};

/// A directory has nothing of any component.
class NoComponentError : public Error {
    using Error::Error;
};

/// Each driver once. Throws NoComponentError; Error when a file cannot be understood.
[[nodiscard]] std::vector<ComponentFiles> find_components(
    const std::vector<std::string>& directories, platform::Storage& storage);

/// Replaces each data directory (`tern node --data`) by the member's cluster and archive
/// directories.
[[nodiscard]] std::vector<std::string> component_directories(
    const std::vector<std::string>& directories, platform::Storage& storage);
/// The cluster directory of a data directory. Any other directory is returned as it is.
[[nodiscard]] std::string cluster_directory_of(const std::string& directory,
                                               platform::Storage& storage);

}  // namespace tern::observe
