// The rule that lets a member answer queries without a log entry, and without a clock (QRY-3).
//
// After the queries have arrived, a quorum that includes the leader confirms that it is still in
// the asker's term. A later leader needs a vote from that quorum, so none had committed anything
// when the round began. The leader's commit position therefore covers every earlier command.
#pragma once

#include <bit>
#include <optional>

#include "tern/cluster/consensus/rules/membership.hpp"
#include "tern/cluster/consensus/rules/types.hpp"

namespace tern::cluster::rules {

/// The term that a member leads or follows outside an election, and its configuration.
struct ReadView {
    Term term;
    ConfigurationId configuration;
    constexpr bool operator==(const ReadView&) const = default;
};

struct ReadWitness {
    ReadView view;
    bool is_voter = false;  ///< It is neither a learner nor recovering.
    bool is_leader = false;
    /// Its commit position, once that is beyond the base of its term.
    std::optional<Position> committed{};
};

struct ReadVote {
    bool counts = false;
    std::optional<Position> read_index{};
};

/// The asker applies this to itself, too.
[[nodiscard]] constexpr std::optional<ReadVote> confirm_read(ReadView asker,
                                                             const ReadWitness& own) {
    if (asker != own.view || (own.is_leader && !own.committed)) return std::nullopt;
    return ReadVote{own.is_voter, own.is_leader ? own.committed : std::nullopt};
}

/// Members are named by their index in the member list. Each retry is a new round with a new
/// number.
class ReadRound {
  public:
    constexpr ReadRound(std::uint64_t number, std::size_t voter_count)
        : number_(number), quorum_(quorum_of(voter_count)) {}

    constexpr void on_vote(std::uint64_t number, std::size_t member, const ReadVote& vote) {
        if (number != number_) return;
        if (vote.counts) counted_ |= std::uint64_t{1} << member;
        if (vote.read_index) read_index_ = vote.read_index;
    }
    [[nodiscard]] constexpr bool has_counted(std::size_t member) const {
        return (counted_ >> member & 1) != 0;
    }
    /// Once the round has succeeded: how far the service must have applied the log to answer.
    [[nodiscard]] constexpr std::optional<Position> read_index() const {
        return std::cmp_greater_equal(std::popcount(counted_), quorum_) ? read_index_
                                                                        : std::nullopt;
    }

  private:
    std::uint64_t number_;
    std::size_t quorum_;
    std::uint64_t counted_ = 0;
    std::optional<Position> read_index_;
};

}  // namespace tern::cluster::rules
