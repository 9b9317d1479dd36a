#pragma once
// How much of its log a leader may count on each member to hold, and what follows from that for a
// quorum (CON-4.3, CON-6.10).

#include <algorithm>
#include <functional>
#include <limits>
#include <optional>
#include <span>

#include "tern/base/assert.hpp"
#include "tern/cluster/consensus/rules/types.hpp"

namespace tern::cluster::rules {

/// The position up to which a log that ends in `term` can match the leader's. `next_base` is where
/// the following term begins in the leader's log, if the leader has that term.
[[nodiscard]] inline Position match_limit(Term term, Term leader_term, Term leader_log_term,
                                          std::optional<Position> next_base) {
    if (term == leader_term || term == leader_log_term) {
        return Position(std::numeric_limits<Number>::max());
    }
    return term < leader_log_term ? next_base.value_or(Position(0)) : Position(0);
}

/// An AppendPosition message, as its leader sees it.
struct Report {
    Position position;
    bool is_of_leaders_term = false;
    bool is_from_catchup = false;  ///< The position was reached by a replay from the leader.
    bool has_term_entry =
        false;  ///< The follower has stored the term that it names, and joined it.
    bool has_stored_term = false;  ///< It has stored that term, but may not have joined it yet.
};

/// A leader's view of one member. It starts afresh with each leadership term.
class Progress {
  public:
    /// The member's log matches the leader's up to this position.
    [[nodiscard]] Position match() const { return match_; }
    /// The member has persisted the leader's term, so its log outranks those of earlier terms.
    [[nodiscard]] bool has_joined() const { return has_joined_; }
    [[nodiscard]] bool is_catching_up() const { return is_catching_up_; }

    /// The member has voted for the leader, or follows it, and its log ends at `end`. The part
    /// beyond `limit` (see match_limit) belongs to a term that the leader's log ends earlier.
    void on_log_end(Position end, Position limit) { match_ = std::min(end, limit); }
    /// The member is looking for a leader again.
    void on_canvass() { is_catching_up_ = has_joined_ = has_stored_term_ = false; }
    void on_catchup_request() { is_catching_up_ = true; }

    /// A position from an earlier term may lie in entries that the leader does not have, unless the
    /// follower has read them from this leader's catch-up replay.
    void on_report(const Report& report) {
        if (report.is_of_leaders_term || (is_catching_up_ && report.is_from_catchup)) {
            match_ = report.position;
        }
        if (report.is_of_leaders_term && report.has_term_entry) has_joined_ = true;
        if (has_joined_ || (report.is_of_leaders_term && report.has_stored_term))
            has_stored_term_ = true;
    }

    /// The member would refuse every candidate that lacks the log up to `term_base`. That part of
    /// the log is committed once this holds for a quorum (CON-6.20).
    [[nodiscard]] bool protects(Position term_base) const {
        return has_stored_term_ && match_ >= term_base;
    }

    /// The leader may append its term's first entry at `term_base` once this holds for a quorum.
    [[nodiscard]] bool is_ready_at(Position term_base) const {
        return has_joined_ && match_ >= term_base;
    }

  private:
    Position match_;
    bool has_stored_term_ = false;
    bool has_joined_ = false;
    bool is_catching_up_ = false;
};

/// Whether the leader needs exactly one more voter. That voter then knows by itself that an entry
/// is committed, once both have recorded it (CON-7.12).
[[nodiscard]] constexpr bool is_pair_a_quorum(std::size_t voter_count) {
    return quorum_of(voter_count) == 2;
}

/// The highest position that a quorum holds. `matches` has one element for each member, the leader
/// included, and is reordered.
[[nodiscard]] inline Position quorum_match(std::span<Position> matches) {
    TERN_ASSERT(!matches.empty(), "a cluster has a member");
    const auto nth = matches.begin() + static_cast<std::ptrdiff_t>(quorum_of(matches.size()) - 1);
    std::ranges::nth_element(matches, nth, std::greater<>{});
    return *nth;
}

}  // namespace tern::cluster::rules
