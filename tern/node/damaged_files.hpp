#pragma once
// Starts a part of a cluster member although its mark file or the archive's catalog is damaged
// (CON-21.3). A mark file holds no state. Without its catalog, the member finds its recordings
// missing, and copies them from its peers.

#include <fmt/format.h>

#include "tern/base/planted_fault.hpp"
#include "tern/base/replaceable_file.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/platform/storage.hpp"

namespace tern::node {

[[nodiscard]] inline bool has_peers(const cluster::ConsensusModuleContext& member) {
    return cluster::parse_cluster_members(member.cluster_members).size() > 1;
}

/// Returns what `start` does. A member without peers gets its exception instead.
auto start_despite_damage(const cluster::ConsensusModuleContext& member, platform::Storage& storage,
                          const auto& start) {
    constexpr int kMaxFilesOfOnePart = 2;
    for (int moved = 0;; ++moved) {
        try {
            return start();
        } catch (const ReplaceableFile& file) {
            if (moved == kMaxFilesOfOnePart || planted(Fault::damage_not_repaired) ||
                !has_peers(member)) {
                throw;
            }
            storage.rename(file.path(), file.path() + ".damaged");
            if (!member.error_handler) continue;
            member.error_handler(Error(fmt::format(
                "{0} is damaged, and was renamed to {0}.damaged. This member will replace it",
                file.path())));
        }
    }
}

}  // namespace tern::node
