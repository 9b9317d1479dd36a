#pragma once
// tern-spare.dat: second copies of recording.log and tern-state.dat (CLF-22.9). No peer can supply
// these two files, so without copies, damage to them on a majority would stop the cluster.
//
// The file is not synced, and may be a little older than the originals. A member that has used it
// therefore needs admission, like one whose directory has been restored.
//
// Errors: tern::Error. Thread safety: none.

#include <string>
#include <string_view>
#include <vector>

#include "tern/platform/storage.hpp"

namespace tern::cluster {

inline constexpr std::string_view kSpareFileName = "tern-spare.dat";

/// It keeps the previous copies if an original is damaged.
void write_spare_file(platform::Storage& storage, const std::string& directory);

/// Replaces the originals that are damaged, and returns their paths. It leaves a missing or
/// shortened file alone, because an operator may have meant that.
[[nodiscard]] std::vector<std::string> restore_from_spare_file(platform::Storage& storage,
                                                               const std::string& directory);

}  // namespace tern::cluster
