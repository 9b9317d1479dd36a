#pragma once
// What `tern cluster-tool` and `tern admin` have in common for membership changes.

#include <cstdint>
#include <string>

#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/membership/membership_messages.hpp"

namespace tern::tools {

/// Reads "3=delta:9000", or an entry of aeron.cluster.members. Throws ConfigurationError.
[[nodiscard]] cluster::ClusterMember parse_new_member(const std::string& text);
/// The member's entry without its id.
[[nodiscard]] std::string endpoints_text(const cluster::ClusterMember& member);
/// Says what has changed, and what to do next.
[[nodiscard]] std::string change_done_text(cluster::Change change, std::int32_t member_id,
                                           const std::string& member_list);

}  // namespace tern::tools
