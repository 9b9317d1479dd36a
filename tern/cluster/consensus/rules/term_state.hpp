#pragma once
// What a member has promised: whom it may vote for and whom it may follow (CON-6.8, CON-6.15).
//
// A function that makes a promise takes `persist`, and calls it with the term before the state
// changes. `persist` must make that term durable, unless a higher one is, or throw.

#include <algorithm>
#include <cstdint>

#include "tern/base/assert.hpp"
#include "tern/cluster/consensus/rules/types.hpp"

namespace tern::cluster::rules {

enum class Verdict : std::uint8_t {
    stale,   ///< This member has already seen a ballot in that term or a later one.
    refuse,  ///< The candidate's log is less up to date than this member's.
    ignore,  ///< This member is not free to vote.
    grant,
};

class TermState {
  public:
    TermState() = default;
    /// The state after a start, from node-state.dat and the last term in recording.log. The member
    /// cannot know whether it voted in the persisted term, so it assumes that it did.
    TermState(Term persisted, Term log_term)
        : candidate_term_(std::max(persisted, log_term)),
          lowest_to_follow_(candidate_term_),
          term_(log_term) {}

    /// The highest term in which this member has seen a ballot or a leader.
    [[nodiscard]] Term candidate_term() const { return candidate_term_; }
    /// The term that this member leads or follows, or the last one that it did.
    [[nodiscard]] Term term() const { return term_; }
    /// The commit position that the leader of term() has announced.
    [[nodiscard]] Position notified_commit_position() const { return notified_; }

    /// Starts a ballot in a new term, which becomes candidate_term().
    void nominate(auto&& persist) { raise_candidate(Term(candidate_term_.value() + 1), persist); }

    /// Decides on a request for a vote. `is_free` is false while the member leads or follows.
    Verdict on_vote_request(Term term, LogEnd candidate, LogEnd own, bool is_free, auto&& persist) {
        if (term <= candidate_term_) return Verdict::stale;
        if (candidate < own) {
            raise_candidate(term, persist);
            return Verdict::refuse;
        }
        if (!is_free) return Verdict::ignore;
        raise_candidate(term, persist);
        lowest_to_follow_ = term;
        return Verdict::grant;
    }

    /// The member has won the ballot of candidate_term().
    void lead() {
        TERN_ASSERT(candidate_term_ >= term_, "a leader's term is the highest that it knows");
        term_ = lowest_to_follow_ = candidate_term_;
        notified_ = Position(0);
    }

    /// An older leader could commit entries that a later leader has already truncated.
    [[nodiscard]] bool may_follow(Term term) const { return term >= lowest_to_follow_; }

    /// The term is persisted because its entries may be recorded before it is in recording.log.
    void follow(Term term, auto&& persist) {
        raise_candidate(term, persist);
        lowest_to_follow_ = std::max(lowest_to_follow_, term);
        // The next leader may truncate what the last one announced during its election.
        if (term > term_) notified_ = Position(0);
        term_ = term;
    }

    /// The leader of term() has announced a commit position.
    void on_commit_position(Position position) { notified_ = std::max(notified_, position); }

  private:
    void raise_candidate(Term term, auto&& persist) {
        persist(term);
        candidate_term_ = std::max(candidate_term_, term);
    }

    Term candidate_term_;
    Term lowest_to_follow_;  // the highest term in which this member has voted, led or followed
    Term term_;
    Position notified_;
};

}  // namespace tern::cluster::rules
