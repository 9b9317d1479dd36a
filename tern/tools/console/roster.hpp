#pragma once
// Works out which members a cluster has and what is known about each, from the members that the
// console can observe. Every member has a link to every other, so one member shows how many there
// are and which of them respond.
//
// Thread safety: plain functions of values.

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tern/observe/cluster_view.hpp"

namespace tern::tools::console {

struct ConsensusLink {
    std::string endpoint;  ///< empty if the member could not open the link
    bool is_connected = false;
};

/// The member list that a member has stored, if its cluster's membership can change.
struct StoredMembership {
    std::int64_t version = 0;
    std::int32_t next_member_id = 0;  ///< Every id that a member has ever had is lower.
    std::vector<std::int32_t> member_ids;
};

/// What the files of one consensus module show.
struct MemberReport {
    std::int32_t member_id = 0;
    std::string peer = {};  ///< the console that observes the member; empty for this one
    std::string directory = {};
    /// If false, that console has stopped answering. Only the member's identity is still valid.
    bool is_current = true;
    bool is_alive = false;
    bool is_recovering = false;
    bool is_learner = false;
    std::int64_t voter_count = 0;  ///< 0 if the member does not say
    std::string problem = {};      ///< why one of its components is unhealthy
    std::string role = {};         ///< these three as cluster::to_string() spells them
    std::string election = {};
    std::string state = {};
    std::int64_t term = -1;
    std::optional<std::vector<ConsensusLink>> links = {};
    StoredMembership membership = {};
    /// Aeron reports neither of these, and gets the defaults.
    std::optional<cluster::Outage> outage = {};
    bool can_take_over = true;
};

enum class Condition : std::uint8_t {
    // The console observes the member's files:
    up,
    not_ready,   ///< running, but in an election or unhealthy
    recovering,  ///< running, but new or without its data, and not a voter yet
    cut_off,     ///< running, but it does not respond to the other members
    down,
    // The console knows of the member only through others:
    in_contact,
    no_contact,  ///< down, or cut off from the network
    unknown,
};
[[nodiscard]] std::string_view condition_name(Condition condition);

struct RosterEntry {
    std::optional<MemberReport> report = {};  ///< absent if the member has never been observed
    std::string endpoint = {};                ///< its consensus endpoint, if that is known
    Condition condition = Condition::unknown;
};

struct Roster {
    std::vector<RosterEntry> members;  ///< by id, and then those without a report
    bool is_complete = false;          ///< if false, the cluster may have further members
    /// Two reports have the same member id, so they are not all from one cluster.
    bool is_ambiguous = false;
    std::optional<MemberReport> leader;
    std::vector<MemberReport> removed;  ///< former members, whose directories are still observed

    [[nodiscard]] std::size_t count(std::initializer_list<Condition> conditions) const;
    [[nodiscard]] std::size_t count_unseen() const;
    [[nodiscard]] std::size_t voter_count() const;
    /// At least this many voters are in those conditions. Learners out of sight may be among them.
    [[nodiscard]] std::size_t count_voters(std::initializer_list<Condition> conditions) const;

    [[nodiscard]] observe::ClusterEvidence evidence() const;
    /// Whether what the console cannot observe could overturn the view that follows from
    /// evidence().
    [[nodiscard]] bool may_mislead(const observe::ClusterView& view) const;
};

/// `reports` are those of one cluster id.
[[nodiscard]] Roster roster_of(std::vector<MemberReport> reports);

/// For example "member 1 is down", or "members 0 and 2 are down". Empty if no member is in that
/// condition.
[[nodiscard]] std::string describe(std::span<const RosterEntry> members, Condition condition);

[[nodiscard]] std::string capitalised(std::string text);

}  // namespace tern::tools::console
