#pragma once
// Repairs the damaged parts of this member's log in place, from any peer that has them, and
// supplies such parts to the peers (CON-21.4). The member keeps its data and its vote.
//
// A peer supplies only frames that belong to the same term in both logs. One leader has written
// both, so they are the frames that were damaged.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/peers/member_links.hpp"
#include "tern/cluster/consensus/peers/member_standing.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/consensus/scrub/log_patch.hpp"
#include "tern/cluster/consensus/scrub/range_messages.hpp"

namespace tern::cluster {

class LogRepair {
  public:
    enum class Result : std::uint8_t { pending, repaired, no_damage, failed };

    /// `log_end` gives the end of this member's log, or 0 while that is unknown or changing.
    LogRepair(const ReplicaState& replica, const MemberStanding& standing,
              const std::unique_ptr<MemberLinks>& links, std::function<rules::Position()> log_end)
        : replica_(replica), standing_(standing), links_(links), log_end_(std::move(log_end)) {}

    /// Repairs the log from the frame at `from` up to `end`, which must not be truncated meanwhile.
    /// If that part is intact, it examines the part before it.
    void begin(std::int64_t from, std::int64_t end);
    [[nodiscard]] bool is_active() const { return job_.has_value(); }
    /// Whether it is reading the log, instead of waiting for a peer.
    [[nodiscard]] bool is_reading() const { return job_ && !job_->asked_since_ns; }
    /// Requires is_active(), which ends with any result but `pending`.
    [[nodiscard]] Result poll();

    void on_request(const LogRangeRequest& request);
    void on_reply(const LogRangeReply& reply);

  private:
    struct Job {
        std::int64_t from;
        std::int64_t end;
        std::unique_ptr<LogPatch> patch{};
        std::vector<std::byte> received{};  // the first bytes from the patch's position on
        std::optional<std::int64_t> asked_since_ns{};
        std::int64_t next_request_ns = INT64_MIN;
        std::size_t source = 0;  // an index of the peers
        std::int64_t repaired_bytes = 0;
    };

    [[nodiscard]] Result advance(Job& job);
    [[nodiscard]] Result fetch(Job& job);
    [[nodiscard]] StoredRecording find_log(std::int64_t end) const;
    [[nodiscard]] LogRangeRequest request_of(const Job& job) const;

    const ReplicaState& replica_;
    const MemberStanding& standing_;
    const std::unique_ptr<MemberLinks>& links_;
    std::function<rules::Position()> log_end_;
    std::optional<Job> job_;
};

}  // namespace tern::cluster
