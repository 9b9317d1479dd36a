#pragma once
// When a member that may have forgotten its votes or a part of its log can take part again
// (CON-19.3). It first asks the other members, and decides from what they report.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>

#include "tern/cluster/consensus/rules/types.hpp"

namespace tern::cluster::rules {

/// The values are stored and sent.
enum class Standing : std::uint8_t {
    voter,
    incomplete,  ///< It has a log, but may have lost the end of it or its latest votes.
    lost,        ///< It has lost its log, or has never had one.
};

/// The part that a member plays outside an election. The values are sent.
enum class Office : std::uint8_t { none, follower, leader };

/// What another member has reported since this one started.
struct Testimony {
    bool is_given = false;
    /// It was requested so late that no ballot could still count a vote that this member forgot.
    bool is_after_wait = false;
    bool accepts_loss = false;  ///< An operator has declared its log to be the cluster's.
    bool has_data = false;      ///< It has a log or a snapshot.
    Standing standing = Standing::voter;
    Office office = Office::none;
    Term candidate_term{};
    LogEnd log{};  ///< A leader reports all that it has sent, whether or not it has recorded it.
};

/// Permission to follow a leader and to report positions again.
struct Admission {
    /// To be persisted first, so that the member neither votes nor follows in an earlier term.
    Term term;
    /// A log that is at least this up to date holds every committed entry that the member forgot.
    LogEnd floor;
    /// No leader can be elected without this member, so it votes before it has caught up.
    bool is_needed = false;

    [[nodiscard]] bool may_vote_for(LogEnd candidate) const {
        return is_needed && candidate >= floor;
    }
    /// Whether the member is a voter again. `committed` is the part of its log that is final.
    [[nodiscard]] bool is_caught_up(LogEnd log, std::optional<LogEnd> committed) const {
        return may_vote_for(log) || (committed && *committed >= floor);
    }
};

/// The usual way: a quorum of other voters, the leader among them, serves in one term. Every quorum
/// that included this member shares a member with that one, so no later term has had a leader.
/// `others` are the other voters.
[[nodiscard]] inline std::optional<Admission> admit_by_leader(std::span<const Testimony> others,
                                                              bool is_learner = false) {
    const auto quorum = quorum_of(others.size() + (is_learner ? 0 : 1));
    for (const Testimony& leader : others) {
        const auto confirms = [&](const Testimony& other) {
            return other.is_given && other.standing == Standing::voter &&
                   other.office != Office::none && other.log.term == leader.log.term;
        };
        const auto confirms_late = [&](const Testimony& other) {
            return confirms(other) && other.is_after_wait;
        };
        if (leader.office != Office::leader || !confirms(leader)) continue;
        // A member that does not confirm may be a candidate that holds a forgotten vote.
        const auto count =
            std::ranges::all_of(others, confirms)
                ? others.size()
                : static_cast<std::size_t>(std::ranges::count_if(others, confirms_late));
        if (count >= quorum) return Admission{leader.log.term, leader.log};
    }
    return std::nullopt;
}

/// The highest term and the most up-to-date log among those that have answered. `empty` is the end
/// of an empty log.
[[nodiscard]] inline Admission admit_by_best(std::span<const Testimony> others, LogEnd empty) {
    Admission admission{.term = empty.term, .floor = empty, .is_needed = true};
    for (const Testimony& other : others) {
        if (!other.is_given) continue;
        admission.term = std::max(admission.term, other.candidate_term);
        if (other.standing != Standing::lost)
            admission.floor = std::max(admission.floor, other.log);
    }
    return admission;
}

/// Too few voters are left to elect a leader. Once every member has answered, the best log among
/// them is the best that exists. It holds all committed entries if fewer than a quorum of members
/// have forgotten anything. If a quorum has lost its log altogether, only an operator can go on.
[[nodiscard]] inline std::optional<Admission> admit_by_all(Standing own,
                                                           std::span<const Testimony> others,
                                                           LogEnd empty) {
    const auto quorum = quorum_of(others.size() + 1);
    const auto count = [&](Standing standing) {
        return static_cast<std::size_t>(
                   std::ranges::count(others, standing, &Testimony::standing)) +
               (own == standing ? 1U : 0U);
    };
    const bool is_stuck = std::ranges::all_of(others, &Testimony::is_given) &&
                          count(Standing::voter) < quorum && count(Standing::lost) < quorum;
    if (!is_stuck && std::ranges::none_of(others, &Testimony::accepts_loss)) return std::nullopt;
    return admit_by_best(others, empty);
}

/// The two ways together, for a cluster that may have learners. A testimony counts only if it is
/// from a member with this member's configuration. If no leader confirms that configuration, a
/// later term may have ignored it, which perhaps only one of its learners can tell.
[[nodiscard]] inline std::optional<Admission> admit(Standing own, bool is_learner,
                                                    std::span<const Testimony> other_voters,
                                                    std::span<const Testimony> other_learners,
                                                    LogEnd empty) {
    auto admission = admit_by_leader(other_voters, is_learner);
    if (admission || is_learner) return admission;
    admission = admit_by_all(own, other_voters, empty);
    for (const Testimony& learner : other_learners) {
        if (!admission || !learner.is_given) return std::nullopt;
        admission->term = std::max(admission->term, learner.candidate_term);
    }
    return admission;
}

/// A cluster is new if no member has any data.
[[nodiscard]] inline bool is_new_cluster(bool has_data, std::span<const Testimony> others) {
    return !has_data && std::ranges::all_of(others, [](const Testimony& other) {
        return other.is_given && !other.has_data;
    });
}

}  // namespace tern::cluster::rules
