#pragma once
// The members of a cluster whose membership can change (CON-24), as they are stored and sent. Pure.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/rules/membership.hpp"

namespace tern::cluster {

/// Voters and learners together.
inline constexpr std::size_t kMaxConfiguredMembers = 9;
inline constexpr std::size_t kMaxMemberListLength = std::size_t{16} * 1024;

struct Configuration {
    rules::ConfigurationId id{};
    /// Every id that a member has ever had is lower, so that none is used twice.
    std::int32_t next_member_id = 0;
    /// The list begins with this many voters. The others are learners.
    std::int32_t voter_count = 0;
    std::string member_list{};  ///< in the form of aeron.cluster.members

    /// Only for a valid configuration, like the next.
    [[nodiscard]] ClusterMembers members() const;
    [[nodiscard]] bool contains(std::int32_t member_id) const;
    /// The version that follows this one, with these members.
    [[nodiscard]] Configuration next(ClusterMembers members) const;
    /// Why no cluster can use it, as a clause. Empty if it is valid.
    [[nodiscard]] std::string problem() const;

    bool operator==(const Configuration&) const = default;
};

/// For example "voters: 0, 1, 2; learners: 3".
[[nodiscard]] std::string describe_members(std::span<const ClusterMember> members);

}  // namespace tern::cluster
