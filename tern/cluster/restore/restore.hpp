#pragma once
// Writes the data directory of a new cluster that continues from a stored log (CON-29).
// Errors: tern::Error. Thread safety: none.

#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/restore/restore_plan.hpp"

namespace tern::cluster {

/// Throws unless `directory` is missing or empty, and lies outside the source.
void check_restore_target(const StoredLog& source, const std::string& directory);
void check_restore_target(platform::Storage& storage, const std::string& directory);
/// Keeps members from starting in the directory until restore() has completed it.
void mark_as_restoring(platform::Storage& storage, const std::string& directory);

/// Copies what the plan keeps, closes its sessions, and reads the copy back. No member starts from
/// the directory until `complete` has returned too. Returns the new cluster's identity.
ClusterIdentity restore(platform::Platform platform, const RestorePlan& plan,
                        const std::string& directory, const RestoreProgress& progress,
                        const std::function<void()>& complete = {});

}  // namespace tern::cluster
