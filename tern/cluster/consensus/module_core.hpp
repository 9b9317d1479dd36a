#pragma once
// A member among others: what election, leader and follower share, on top of the state that they
// advance (ReplicaState). ConsensusModule owns it and decides which part runs when.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "tern/base/retry_delay.hpp"
#include "tern/cluster/consensus/follower_log.hpp"
#include "tern/cluster/consensus/leader_log.hpp"
#include "tern/cluster/consensus/log_recording.hpp"
#include "tern/cluster/consensus/member_links.hpp"
#include "tern/cluster/consensus/peers/log_extent.hpp"
#include "tern/cluster/consensus/peers/member_standing.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/consensus/rules/term_state.hpp"
#include "tern/wire/cluster_consensus_messages.hpp"

namespace tern::cluster {

/// AppendPosition.flags. Upstream knows the first; the others only go between members of this kind.
namespace append_flags {
inline constexpr std::uint8_t kCatchup = 1;  ///< read from a catch-up replay
inline constexpr std::uint8_t kNative = 2;   ///< kJoined is told, or not so
/// recording.log has the term: what is reported outlives the member's end.
inline constexpr std::uint8_t kJoined = 4;
/// The member is taking a snapshot or replaying its own log, so its position may not advance.
inline constexpr std::uint8_t kBusy = 8;
}  // namespace append_flags

/// Why a new leader is needed.
struct ElectionCause {
    std::string reason;
    /// The leader that has closed its log; the others need not wait for it. -1: none has.
    std::int32_t closed_leader_id = -1;
};

struct ModuleCore : ReplicaState {
    ModuleCore(ConsensusModuleContext context, platform::Platform host);

    MemberStanding standing{*this};
    LogExtent log_extent{*this};
    std::unique_ptr<MemberLinks> links;  ///< once there is a client
    std::optional<LogRecording> recording;
    std::optional<LeaderLog> leader_log;
    std::unique_ptr<FollowerLog> follower_log;

    /// So that what fails for long, such as a disk, does not use up counters and log by elections.
    RetryDelay election_delay;
    std::optional<ElectionCause> election_cause;  ///< taken up when the part that runs returns
    std::int64_t time_of_last_log_update_ns = 0;
    /// How far the log that this member follows is recorded. It outlives the recording.
    std::int64_t followed_position = 0;

    rules::TermState terms;  ///< set when the recovery plan is known
    std::int64_t voted_term_id =
        -1;  ///< the latest vote that this process has granted, and to whom
    std::int32_t voted_member_id = -1;
    std::optional<std::int64_t> time_of_last_leader_update_ns;

    /// Others may lead as well as this member, or better.
    std::int64_t no_nomination_before_ns = INT64_MIN;

    [[nodiscard]] std::int64_t notified_commit_position() const {
        return terms.notified_commit_position().value();
    }

    /// The part of the log that no leader can truncate, once an entry of this member's term is in
    /// it.
    [[nodiscard]] std::optional<rules::LogEnd> committed_log() const;
    /// Writes that position to tern-state.dat.
    void save_committed_position();

    void enter_election(std::string reason, std::int32_t closed_leader_id = -1);
    /// Keeps this member from becoming a candidate until the others have had time to elect one.
    void stand_aside();
    [[nodiscard]] bool is_standing_aside() const { return now_ns() < no_nomination_before_ns; }
    /// To the event log.
    void tell_of_election(std::string_view reason) const;
    /// The leader of this term was heard.
    void hear_leader(std::int64_t term_id);

    template <typename Message>
    bool send(const ClusterMember& to, const Message& message) {
        return links != nullptr && links->send(to, message);
    }
    template <typename Message>
    void broadcast(const Message& message) {
        if (links != nullptr) links->broadcast(message);
    }

    /// Leader: a quorum has reported within the heartbeat timeout. Without one, a successor may
    /// already serve this leader's clients, so their sessions must be left alone.
    [[nodiscard]] bool has_quorum() const {
        return is_single_member() ||
               has_active_quorum(members, now_ns(), ctx.leader_heartbeat_timeout_ns);
    }
    /// Leader: takes over what the archive has recorded, and commits what a quorum has (CON-7.7).
    int update_leader_position();
    /// Leader: what a follower has reported; counts for the commit when it is of this term
    /// (CON-4.3).
    void on_append_position(ClusterMember& follower, const wire::cluster::AppendPosition& report);

    /// What the archive has recorded of the log that this node leads or follows; nullopt while it
    /// does not.
    [[nodiscard]] std::optional<std::int64_t> append_position() const {
        return recording ? recording->append_position() : std::nullopt;
    }
};

}  // namespace tern::cluster
