#pragma once
// This member's verdict on whether the cluster serves, and on whether it could take over now
// (CON-28.6). A leader judges by what its clients experience, and the others repeat its verdict.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/condition/member_conditions.hpp"
#include "tern/cluster/consensus/condition/progress_watch.hpp"
#include "tern/cluster/consensus/replication/log_readers.hpp"
#include "tern/cluster/outage.hpp"

namespace tern::cluster {

class ServingWatch {
  public:
    /// Describes a member that leads or follows.
    struct Office {
        std::int32_t log_session_id = 0;
        std::int64_t committed = 0;  ///< as far as the leader has announced
        std::int64_t leader_silence_ns = 0;
        bool lacks_space = false;
    };

    ServingWatch(const ReplicaState& replica, const MemberStanding& standing,
                 MemberConditions& conditions)
        : replica_(replica), standing_(standing), conditions_(conditions) {}

    /// `office` is empty while the member starts or is in an election.
    void poll(const std::optional<Office>& office);

    [[nodiscard]] Outage outage() const { return outage_; }
    [[nodiscard]] bool can_take_over() const { return can_take_over_; }
    /// The position that the slowest service has reached, up to `committed`.
    [[nodiscard]] std::int64_t applied_position(std::int64_t committed) const;

  private:
    /// What is watched from one election to the next.
    struct Watched {
        ProgressWatch commits;
        ProgressWatch services;
        LogReaders readers{};
        std::int64_t next_search_ns = INT64_MIN;
        std::int64_t searched_position = kNullPosition;
        bool has_slow_callback = false;
    };

    void watch(const Office& office);
    [[nodiscard]] Outage judge_as_leader(const Office& office) const;
    [[nodiscard]] Outage repeat_leader(const std::optional<Office>& office) const;
    [[nodiscard]] std::int64_t longest_silence_ns() const;
    void announce(Outage outage);

    const ReplicaState& replica_;
    const MemberStanding& standing_;
    MemberConditions& conditions_;
    std::optional<Watched> watched_;
    Outage outage_ = find_outage({.has_leader = false});
    Outage announced_ = kServing;
    std::int64_t next_announcement_ns_ = INT64_MIN;
    bool can_take_over_ = false;
};

}  // namespace tern::cluster
