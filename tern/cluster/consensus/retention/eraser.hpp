#pragma once
// The leader's part in erasure and in retention by age (ERA-2, ERA-3). Members delete only whole
// segments, and only before a snapshot. The leader therefore *cuts* the log: it pads it into a new
// segment, and takes a snapshot there. For retention by count, it only pads a quiet log (CON-22.2).
// An object lives for one leadership term.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "tern/base/retry_delay.hpp"
#include "tern/cluster/consensus/outcomes/outcome_log.hpp"
#include "tern/cluster/consensus/retention/retention_exchange.hpp"

namespace tern::cluster {

class Eraser {
  public:
    Eraser(const ReplicaState& replica, const MemberStanding& standing, OutcomeLog& outcomes,
           RetentionExchange& exchange, LogPublisher& log)
        : replica_(replica),
          standing_(standing),
          outcomes_(outcomes),
          exchange_(exchange),
          log_(log) {}

    /// Once it is done, the answer has the erased position, and then a blank and the names of those
    /// that have not confirmed it, if there are any.
    [[nodiscard]] ChangeAnswer on_request(std::int64_t request_id);
    /// Call it while the leader may append. Returns the work done.
    int poll();

  private:
    enum class Step : std::uint8_t { tables, changes, padding, snapshot };
    struct Job {
        std::optional<std::int64_t> request_id{};  ///< Only an erasure has one.
        std::int64_t events_before_ns = 0;
        Step step = Step::tables;
        std::int64_t begun_ns = 0;
        std::int64_t appended = 0;               ///< the end of its latest entry or padding
        std::int64_t point = 0;                  ///< Everything before it is to go.
        bool has_asked_consumers_again = false;  ///< after the time that they get
        bool has_asked_for_snapshot = false;
        bool needs_snapshot = true;
    };
    struct Result {
        std::int64_t point = 0;
        std::int64_t at_ns = 0;
        std::string refusal{};
    };

    void begin_due_job();
    [[nodiscard]] std::string_view find_obstacle() const;
    [[nodiscard]] std::int64_t shortest_age_ns() const;
    [[nodiscard]] bool lacks_cut_for_erasure() const;
    [[nodiscard]] bool do_snapshots_share_segment() const;
    [[nodiscard]] std::int64_t longest_segment() const;
    int erase_tables(Job& job);
    [[nodiscard]] bool would_outrun_follower() const;
    int pad(Job& job);
    int take_snapshot(Job& job);
    void end_job(std::string refusal);
    [[nodiscard]] ChangeAnswer await_holders(const Result& result) const;

    const ReplicaState& replica_;
    const MemberStanding& standing_;
    OutcomeLog& outcomes_;
    RetentionExchange& exchange_;
    LogPublisher& log_;
    std::optional<Job> job_;
    std::map<std::int64_t, Result> results_;  // by the id of the request
    RetryDelay retry_delay_{10 * kNanosPerSecond, 600 * kNanosPerSecond};
    std::int64_t next_retry_ns_ = replica_.now_ns() + 10 * kNanosPerSecond;
    std::int64_t next_check_ns_ = INT64_MIN;
    std::int64_t padded_ns_ = 0;  // when the padding began or last grew
};

}  // namespace tern::cluster
