#pragma once
// How a cluster gets its identity, and how a member gets the cluster's (CON-19.2, CON-19.4). Pure.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/peers/peer_table.hpp"

namespace tern::cluster {

/// The end of an empty log.
inline constexpr rules::LogEnd kEmptyLog{rules::Term(-1), rules::Position(0)};

/// What these rules need to know about the member that applies them.
struct OwnView {
    std::int32_t member_id;
    const MemberState& state;
    bool has_data;
    std::int64_t fresh_since_ns;  ///< A peer whose last reply is older may have stopped.
};

/// A recovering member may take part, in the cluster that has this identity.
struct Enrolment {
    rules::Admission admission;
    ClusterIdentity identity{};
    bool is_sealed = false;
    bool is_founding = false;  ///< If `identity` is not set, this member chooses one.
};

/// Who must be present to found a cluster.
enum class Founders : std::uint8_t {
    none,  ///< This member may only join a cluster that another has founded.
    all,
    majority,   ///< The startup canvass timeout has passed.
    requested,  ///< An operator has asked this member to go ahead with a majority.
};

[[nodiscard]] std::optional<Enrolment> enrol_as_founder(const OwnView& own, const PeerTable& peers,
                                                        Founders founders);
/// By the rules of admission, which never lose a committed entry to a minority's faults.
[[nodiscard]] std::optional<Enrolment> enrol_safely(const OwnView& own, const PeerTable& peers);
/// As Aeron does: the member votes at once, whatever it has forgotten.
[[nodiscard]] Enrolment enrol_at_once(const OwnView& own, const PeerTable& peers);

/// For a member that has no identity: one that a peer allows it to adopt.
[[nodiscard]] std::optional<ClusterIdentity> offered_identity(const OwnView& own,
                                                              const PeerTable& peers);
/// An existing cluster has no identity yet, and this is the member that chooses it.
[[nodiscard]] bool chooses_identity(const OwnView& own, const PeerTable& peers);
/// Another identity that a quorum of the members shares.
[[nodiscard]] std::optional<ClusterIdentity> majority_identity(const OwnView& own,
                                                               const PeerTable& peers);
/// Two members can found a cluster at the same time. For an empty voter of the cluster that has no
/// data: the identity of the other, if that one counted this process among its founders.
[[nodiscard]] std::optional<ClusterIdentity> rival_to_join(const OwnView& own,
                                                           const PeerTable& peers);
/// A member without data gives up an identity with which no cluster has come about.
[[nodiscard]] bool gives_up_identity(const OwnView& own, const PeerTable& peers);

}  // namespace tern::cluster
