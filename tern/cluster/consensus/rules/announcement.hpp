#pragma once
// How a follower's log is brought into line with its leader's, one term at a time: what the leader
// announces (CON-6.16), and what the follower does about it (CON-6.11).

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/rules/types.hpp"

namespace tern::cluster::rules {

/// A leadership term in the leader's log.
struct TermSpan {
    Term term;
    Position base;
    std::optional<Position> end;  ///< empty while the term is open
};

/// The part of a NewLeadershipTerm message that describes the leader's log.
struct Announcement {
    Term log_term;                 ///< It answers for logs that end in this term.
    std::optional<TermSpan> next;  ///< what follows `log_term` in the leader's log
    Term term;
    Position term_base;
    Position log_position;
};

/// `next` is the entry of the leader's recording.log for the term after `log_term`, if it has one.
[[nodiscard]] inline Announcement announce(Term log_term, std::optional<TermSpan> next, Term term,
                                           Position term_base, Position log_position,
                                           bool is_electing) {
    if (log_term >= term) {
        next.reset();  // An Aeron follower that read it late would truncate its log there.
    } else if (!next) {
        next = TermSpan{.term = term, .base = term_base, .end = std::nullopt};
    } else if (!next->end && is_electing) {
        next->end = term_base;  // Nothing has been appended since the ballot.
    }
    return {log_term, next, term, term_base, log_position};
}

/// The position to which a log that ends in `leader.log_term` must be truncated, if any. Nothing is
/// truncated in the leader's own term, whatever an Aeron leader announced during its election: by
/// now it may have committed those entries.
[[nodiscard]] inline std::optional<Position> truncation(const Announcement& leader, LogEnd own) {
    const bool has_surplus =
        own.term != leader.term && leader.next && leader.next->base < own.position;
    return has_surplus ? std::optional(leader.next->base) : std::nullopt;
}

struct FollowStep {
    enum class Kind : std::uint8_t {
        replay,     ///< The log reaches the leader's term.
        replicate,  ///< Fetch `term` up to `stop` from the leader's archive.
        ask_again,  ///< The leader does not know yet where the next term ends.
        invalid,    ///< The log ends before the start of a term that it claims to have.
    };
    Kind kind;
    Term term{};
    std::optional<Position> base{};  ///< empty if the log already has the start of `term`
    Position stop{};
};

/// The next step for a log that ends in `leader.log_term` and needs no truncation.
[[nodiscard]] inline FollowStep next_step(const Announcement& leader, LogEnd own) {
    using enum FollowStep::Kind;
    if (own.position >= leader.term_base) return {replay};
    if (!leader.next) return {invalid};
    const TermSpan& next = *leader.next;
    if (own.position < next.base) return {replicate, own.term, std::nullopt, next.base};
    if (next.end) return {replicate, next.term, next.base, *next.end};
    return {ask_again};
}

}  // namespace tern::cluster::rules
