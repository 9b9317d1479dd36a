// Runs this member's rounds of reads, one at a time, and confirms those of the others
// (rules/read_round.hpp). Thread safety: the module's thread.
#pragma once

#include <memory>

#include "tern/cluster/consensus/peers/member_links.hpp"
#include "tern/cluster/consensus/peers/member_standing.hpp"
#include "tern/cluster/consensus/reads/round_messages.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/consensus/rules/read_round.hpp"
#include "tern/cluster/consensus/rules/term_state.hpp"

namespace tern::cluster {

class ReadRounds {
  public:
    /// A round gets four times as long as the last one took, or twice as long as one that failed.
    static constexpr std::int64_t kMinTimeoutNs = 10 * kNanosPerMilli;
    static constexpr std::int64_t kMaxTimeoutNs = kNanosPerSecond;

    ReadRounds(const ReplicaState& replica, const MemberStanding& standing,
               const rules::TermState& terms, const std::unique_ptr<MemberLinks>& links)
        : replica_(replica), standing_(standing), terms_(terms), links_(links) {}

    /// Begins a round unless one is in flight and can still succeed. Returns whether it has.
    [[nodiscard]] bool try_begin();
    /// Returns the read index of a round that has succeeded, once.
    [[nodiscard]] std::optional<rules::Position> take_result();
    /// The leader's clock during that round, or a later one. Commands get their time from it too.
    [[nodiscard]] std::int64_t leader_time() const noexcept { return leader_time_; }
    void cancel() noexcept { round_.reset(); }
    [[nodiscard]] std::int64_t count() const noexcept { return count_; }

    void on_probe(const ReadProbe& probe, rules::ConfigurationId configuration);
    void on_confirmation(const ReadConfirmation& confirmation);

  private:
    [[nodiscard]] rules::ReadView own_view() const {
        return {replica_.term(), standing_.configuration().id};
    }
    [[nodiscard]] std::optional<rules::ReadVote> vote_on(rules::ReadView asker) const;

    const ReplicaState& replica_;
    const MemberStanding& standing_;
    const rules::TermState& terms_;
    const std::unique_ptr<MemberLinks>& links_;
    std::uint64_t number_ = 0;
    std::int64_t count_ = 0;
    std::int64_t leader_time_ = 0;
    rules::ReadView view_{};
    std::optional<rules::ReadRound> round_;
    std::optional<rules::ReadRound> last_success_;
    std::int64_t begin_ns_ = 0;
    std::int64_t asked_all_ns_ = 0;
    std::int64_t timeout_ns_ = kMinTimeoutNs;
};

}  // namespace tern::cluster
