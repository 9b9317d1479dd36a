#pragma once
// What an operator can declare about a stopped member, by editing its tern-state.dat (CON-19.5).
//
// Errors: Error, StorageError. Thread safety: none.

#include <set>
#include <string>

#include "tern/cluster/member_state_file.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

/// Makes this member's log the log of a new cluster, which empty members may join without a quorum.
/// Returns the new identity, which shuts out the members of the old cluster. At level 1, this
/// member becomes the only one. The snapshots at the given positions are invalidated.
ClusterIdentity accept_loss(platform::Platform platform, const std::string& directory,
                            const std::set<std::int64_t>& unusable_snapshots = {});

/// Returns the directory to level 0, at which Aeron and earlier releases accept it. The member then
/// goes by its configured list again.
void lower_level(platform::Storage& storage, const std::string& directory);

/// The directory is an old copy, so its member must catch up before it votes.
void mark_recovering(platform::Storage& storage, const std::string& directory);

}  // namespace tern::cluster
