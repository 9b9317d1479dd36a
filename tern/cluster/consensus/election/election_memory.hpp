#pragma once
// What one election passes on to the next, apart from the promises in rules::TermState. None of it
// is durable, and safety depends on none of it. It does no I/O; the time is passed in.

#include <algorithm>
#include <cstdint>
#include <optional>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/base/retry_delay.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/cluster/consensus/rules/types.hpp"

namespace tern::cluster {

class ElectionMemory {
  public:
    ElectionMemory(const ConsensusModuleContext& context, bool is_single_member)
        : heartbeat_interval_ns_(context.leader_heartbeat_interval_ns),
          heartbeat_timeout_ns_(context.leader_heartbeat_timeout_ns),
          election_timeout_ns_(context.election_timeout_ns),
          delay_(
              context.election_status_interval_ns,
              std::max(context.election_status_interval_ns,
                       is_single_member ? kMaxSingleMemberDelayNs : context.election_timeout_ns)) {}

    /// The delay grows, so that a lasting fault, such as a failed disk, does not fill the log.
    [[nodiscard]] std::int64_t next_retry_delay_ns(std::int64_t now_ns) {
        return delay_.next(now_ns);
    }

    void on_vote(rules::Term term, std::int32_t candidate_id) {
        voted_term_ = term;
        voted_id_ = candidate_id;
    }
    /// The term of the latest vote that this process has granted.
    [[nodiscard]] rules::Term voted_term() const { return voted_term_; }
    [[nodiscard]] bool has_voted_for(rules::Term term, std::int32_t candidate_id) const {
        return voted_term_ == term && voted_id_ == candidate_id;
    }

    void on_leader_heard(std::int64_t now_ns) { leader_heard_ns_ = now_ns; }
    [[nodiscard]] bool is_leader_overdue(std::int64_t now_ns) const {
        return !leader_heard_ns_ || now_ns >= *leader_heard_ns_ + heartbeat_timeout_ns_;
    }

    /// After this much silence from its leader, a member believes another that has lost the leader.
    /// The time doubles with each false alarm, or a member that cannot reach a busy leader would
    /// keep the others from following it.
    [[nodiscard]] std::int64_t tolerated_silence_ns(rules::Term term, std::int64_t now_ns) const {
        return (kSilentIntervals * heartbeat_interval_ns_) << false_alarms(term, now_ns);
    }
    /// The member gives up on its leader for that reason. If it follows the same term again, the
    /// alarm was false.
    void on_leader_doubted(rules::Term term, std::int64_t now_ns) {
        doubts_ = std::min(false_alarms(term, now_ns) + 1, kMaxFalseAlarms);
        doubted_term_ = term;
        doubted_ns_ = now_ns;
    }

    /// Keeps this member from becoming a candidate until the others have had time to elect one.
    void stand_aside(std::int64_t now_ns) {
        no_nomination_before_ns_ = now_ns + kTimeoutsToStandAside * heartbeat_timeout_ns_;
    }
    [[nodiscard]] bool is_standing_aside(std::int64_t now_ns) const {
        return now_ns < no_nomination_before_ns_;
    }

    /// The leader is about to hand over to this member, or to nobody if the id is -1.
    void on_successor(std::int32_t id, std::int64_t now_ns) {
        successor_id_ = id;
        successor_until_ns_ = now_ns + election_timeout_ns_;
    }
    /// The member that has the first turn as a candidate, or -1.
    [[nodiscard]] std::int32_t successor_id(std::int64_t now_ns) const {
        return now_ns < successor_until_ns_ ? successor_id_ : -1;
    }

  private:
    static constexpr std::int64_t kMaxSingleMemberDelayNs = 5 * kNanosPerSecond;
    static constexpr std::int64_t kTimeoutsToStandAside = 4;

    static constexpr std::int64_t kSilentIntervals = 2;
    static constexpr int kMaxFalseAlarms = 6;
    static constexpr std::int64_t kFalseAlarmMemoryNs = 60 * kNanosPerSecond;

    [[nodiscard]] int false_alarms(rules::Term term, std::int64_t now_ns) const {
        const bool is_recent = term == doubted_term_ && now_ns - doubted_ns_ < kFalseAlarmMemoryNs;
        return is_recent && !planted(Fault::false_alarm_repeated) ? doubts_ : 0;
    }

    std::int64_t heartbeat_interval_ns_;
    std::int64_t heartbeat_timeout_ns_;
    std::int64_t election_timeout_ns_;
    RetryDelay delay_;
    rules::Term voted_term_{-1};
    std::int32_t voted_id_ = -1;
    rules::Term doubted_term_{-1};
    std::int64_t doubted_ns_ = 0;
    int doubts_ = 0;
    std::optional<std::int64_t> leader_heard_ns_;
    std::int64_t no_nomination_before_ns_ = INT64_MIN;
    std::int32_t successor_id_ = -1;
    std::int64_t successor_until_ns_ = INT64_MIN;
};

}  // namespace tern::cluster
