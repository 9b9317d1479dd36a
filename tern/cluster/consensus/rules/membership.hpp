#pragma once
// The rules that make it safe to change the voters of a running cluster (CON-24). The configuration
// is not in the log: members pass it to each other, and elections compare it.

#include <algorithm>
#include <compare>
#include <span>
#include <utility>

#include "tern/cluster/consensus/rules/types.hpp"

namespace tern::cluster::rules {

using Version = Typed<struct VersionKind>;

/// The greater of two is the newer. The default is that of a member without a configuration.
struct ConfigurationId {
    Term term;
    Version version;

    [[nodiscard]] constexpr bool is_set() const { return version > Version(0); }
    /// The winner of a ballot claims its configuration, so that it outranks any change that an
    /// earlier leader has left unfinished.
    [[nodiscard]] constexpr ConfigurationId claimed_in(Term leader_term) const {
        return {leader_term, version};
    }
    [[nodiscard]] constexpr ConfigurationId next() const {
        return {term, Version(version.value() + 1)};
    }
    constexpr auto operator<=>(const ConfigurationId&) const = default;
};

/// Whether a request for a vote, or a report of a position, counts. An older configuration may have
/// a quorum that no longer exists. A newer one has to be stored first, so that the members that
/// helped it to a quorum can show it to one that has lost its disk.
[[nodiscard]] constexpr bool is_counted(ConfigurationId sender, ConfigurationId own) {
    return sender == own;
}

/// What an established leader knows about one member, which may be itself.
struct ChangeReport {
    bool is_voter = false;
    bool will_be_voter = false;
    /// It has stored the leader's current configuration, and has followed the leader since. Had it
    /// voted in a later term first, it might have elected a leader with an older configuration.
    bool has_configuration = false;
    bool has_log = false;  ///< It has joined the leader's term, and has all that is committed.
};

/// Whether `has` holds for a quorum of the members for which `is_in` does.
[[nodiscard]] inline bool is_quorum(std::span<const ChangeReport> members,
                                    bool ChangeReport::*is_in, bool ChangeReport::*has) {
    const auto counted = std::ranges::count(members, true, is_in);
    const auto having = std::ranges::count_if(
        members, [&](const ChangeReport& member) { return member.*is_in && member.*has; });
    return std::cmp_greater_equal(having, quorum_of(static_cast<std::size_t>(counted)));
}

/// No candidate with an earlier configuration can win any more.
[[nodiscard]] inline bool is_settled(std::span<const ChangeReport> members) {
    return is_quorum(members, &ChangeReport::is_voter, &ChangeReport::has_configuration);
}

/// Whether the leader may add or remove one voter. A quorum of the future voters must have the log,
/// because they elect the next leader, and restore a member that loses its disk.
[[nodiscard]] inline bool may_change_voters(std::span<const ChangeReport> members) {
    return is_settled(members) &&
           is_quorum(members, &ChangeReport::will_be_voter, &ChangeReport::has_log);
}

}  // namespace tern::cluster::rules
