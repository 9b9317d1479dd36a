#pragma once
// The votes of one ballot, as its candidate collects them (CON-6.8). Pure.

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "tern/cluster/consensus/rules/types.hpp"

namespace tern::cluster {

/// Members are named by their index in the member list, in which the voters come first. A learner
/// holds a ballot only to depose a leader that it may not follow, and never wins.
class Ballot {
  public:
    /// A candidate that is still recovering needs a quorum without its own vote.
    Ballot(rules::Term term, std::size_t voter_count, std::size_t own_index, bool is_voter)
        : term_(term), voters_(voter_count), is_learner_(own_index >= voter_count) {
        if (is_learner_) return;
        voters_[own_index] = {.is_asked = true,
                              .vote = is_voter ? std::optional(true) : std::nullopt};
    }

    [[nodiscard]] rules::Term term() const { return term_; }
    [[nodiscard]] bool is_asked(std::size_t member) const { return voters_[member].is_asked; }
    void on_asked(std::size_t member) { voters_[member].is_asked = true; }
    void on_vote(std::size_t member, bool is_granted) { voters_[member].vote = is_granted; }

    [[nodiscard]] bool has_granted(std::size_t member) const {
        return member < voters_.size() && voters_[member].vote.value_or(false);
    }
    /// A single refusal ends the ballot, because a member with a more up-to-date log is alive.
    [[nodiscard]] bool is_refused() const { return count(false) > 0; }
    [[nodiscard]] bool is_won() const {
        return !is_learner_ && !is_refused() &&
               std::cmp_greater_equal(count(true), rules::quorum_of(voters_.size()));
    }

  private:
    struct Voter {
        bool is_asked = false;
        std::optional<bool> vote;
    };
    [[nodiscard]] std::ptrdiff_t count(bool vote) const {
        return std::ranges::count(voters_, std::optional(vote), &Voter::vote);
    }

    rules::Term term_;
    std::vector<Voter> voters_;
    bool is_learner_;
};

}  // namespace tern::cluster
