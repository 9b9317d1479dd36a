// Carries the marks of outcomes between this member's services and the other members (ONC-17). A
// follower sends its latest marks to the leader, and the leader sends back the confirmed ones.
//
// Thread safety: the module's thread.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "tern/cluster/consensus/peers/member_links.hpp"
#include "tern/cluster/consensus/replica_state.hpp"

namespace tern::cluster {

class Confirmations {
  public:
    /// If marks confirm nothing for this long, the members differ, and a verdict must decide.
    static constexpr std::int64_t kStallNs = 20 * kNanosPerMilli;

    Confirmations(const ReplicaState& replica, const std::unique_ptr<MemberLinks>& links)
        : replica_(replica), links_(links) {}

    void on_marks(const MemberMarks& message);
    /// Call it in every duty cycle, after the services' reports have been read.
    int poll();
    /// Whether responses are waiting for a verdict.
    [[nodiscard]] bool is_stalled() const noexcept { return is_stalled_; }

    /// Leader: sends the confirmed marks, and how far it has recorded the log unless that is 0.
    /// Without a receiver, all members get that.
    void announce(rules::Position recorded = {}, const ClusterMember* receiver = nullptr);
    /// Leader: the follower whose services are furthest, or null.
    [[nodiscard]] const ClusterMember* best_witness() const;
    [[nodiscard]] bool has_unannounced() const {
        return announced_ != replica_.reports.confirmed_marks();
    }

  private:
    struct Received {
        std::vector<OutcomeMark> marks;
        bool is_confirmed = false;
        bool is_new = false;
    };

    int tell_services();
    int send_own();
    int pass_on_confirmation();
    void watch_progress();

    const ReplicaState& replica_;
    const std::unique_ptr<MemberLinks>& links_;
    std::map<std::int32_t, Received> received_;  // the latest of each member
    bool has_new_ = false;
    std::size_t told_quorum_ = 0;
    rules::Term heard_term_{-1};
    std::vector<OutcomeMark> announced_;
    std::vector<OutcomeMark> sent_;
    rules::Term sent_term_{-1};
    std::int64_t repeat_ns_ = 0;
    std::int64_t pass_on_ns_ = 0;
    std::int64_t confirmed_ = 0;
    std::int64_t holding_ns_ = 0;  // since when it has held responses without progress, or 0
    bool is_stalled_ = false;
};

}  // namespace tern::cluster
