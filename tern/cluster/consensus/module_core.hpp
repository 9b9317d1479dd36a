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
#include <utility>

#include "tern/cluster/consensus/access/event_rights.hpp"
#include "tern/cluster/consensus/access/revocations.hpp"
#include "tern/cluster/consensus/condition/serving_watch.hpp"
#include "tern/cluster/consensus/election/election_memory.hpp"
#include "tern/cluster/consensus/fitness/fitness.hpp"
#include "tern/cluster/consensus/fitness/suspicions.hpp"
#include "tern/cluster/consensus/leader_log.hpp"
#include "tern/cluster/consensus/outcomes/outcome_log.hpp"
#include "tern/cluster/consensus/peers/log_extent.hpp"
#include "tern/cluster/consensus/peers/member_standing.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/consensus/replication/follower_log.hpp"
#include "tern/cluster/consensus/replication/log_recording.hpp"
#include "tern/cluster/consensus/retention/retention_exchange.hpp"
#include "tern/cluster/consensus/rules/term_state.hpp"
#include "tern/wire/cluster_consensus_messages.hpp"

namespace tern::cluster {

inline constexpr std::int64_t kSlowTickIntervalNs = 10'000'000;

/// AppendPosition.flags. Upstream knows the first; the others only go between members of this kind.
namespace append_flags {
inline constexpr std::uint8_t kCatchup = 1;  ///< read from a catch-up replay
inline constexpr std::uint8_t kNative = 2;   ///< kJoined is told, or not so
/// recording.log has the term: what is reported outlives the member's end.
inline constexpr std::uint8_t kJoined = 4;
/// The member is taking a snapshot or replaying its own log, so its position may not advance.
inline constexpr std::uint8_t kBusy = 8;
/// recording.log has the term, although the member has not joined its log yet (CON-6.20).
inline constexpr std::uint8_t kTermStored = 16;
}  // namespace append_flags

/// Why a new leader is needed.
struct ElectionCause {
    std::string reason;
    /// The leader that has closed its log; the others need not wait for it. -1: none has.
    std::int32_t closed_leader_id = -1;
    bool is_expected = false;  ///< It is not logged as an error.
};

class ModuleCore : public ReplicaState {
  public:
    explicit ModuleCore(ModuleIo& io) : ReplicaState(io) {}

    Callers callers{ctx.auth_file, platform.storage};
    EventRights event_rights{ctx, callers};
    MemberStanding standing{*this};
    LogExtent log_extent{*this};
    Fitness fitness{*this, standing};
    MemberConditions conditions{*this, standing, fitness};
    ServingWatch serving{*this, standing, conditions};
    Suspicions suspicions{2 * ctx.leader_heartbeat_interval_ns};
    rules::TermState terms;  ///< set when the recovery plan is known
    ElectionMemory elections{ctx, is_single_member()};
    Confirmations confirmations{*this, links};
    OutcomeLog outcomes{*this, standing, confirmations, log_publisher};
    Revocations revocations{*this, standing, links};
    RetentionExchange retention{*this, standing, log_extent, links};

    // These exist from the election in which the member takes a role until the next one begins.
    [[nodiscard]] LogRecording* recording() { return recording_.get(); }
    [[nodiscard]] LeaderLog* leader_log() { return leader_log_.get(); }
    [[nodiscard]] const LeaderLog* leader_log() const { return leader_log_.get(); }
    [[nodiscard]] FollowerLog* follower_log() { return follower_log_.get(); }
    [[nodiscard]] const FollowerLog* follower_log() const { return follower_log_.get(); }
    void open_leader_log(LeaderLogChannel channel);
    void open_follower_log(std::int32_t session_id);
    LogRecording& open_recording();
    void close_leader_log();
    void close_follower_log() { follower_log_.reset(); }
    void close_recording() { recording_.reset(); }

    /// From now on this member appends or applies the entries of the term that it leads or follows.
    void enter_elected_term();
    /// This member's log ends here, which it counts like the report of any other member.
    ClusterMember& report_own_log(rules::Term term, rules::Position end);

    /// The part of the log that no leader can truncate, once an entry of this member's term is in
    /// it.
    [[nodiscard]] std::optional<rules::LogEnd> committed_log() const;
    /// Writes that position to tern-state.dat.
    void save_committed_position();

    /// Stores the configuration, and starts to use it. References to members become invalid unless
    /// the list is the same. Throws AgentTermination if it no longer has this member.
    void adopt(const Configuration& configuration, ClusterIdentity identity);
    /// The log endpoints of all other members.
    [[nodiscard]] std::vector<std::string> follower_log_endpoints() const;

    /// The election begins when the part of the module that is running has returned.
    void enter_election(std::string reason, std::int32_t closed_leader_id = -1,
                        bool is_expected = false);
    [[nodiscard]] std::optional<ElectionCause> take_election_cause() {
        return std::exchange(election_cause_, std::nullopt);
    }
    [[nodiscard]] bool is_election_due() const { return election_cause_.has_value(); }
    void stand_aside() { elections.stand_aside(now_ns()); }
    /// Its disk has stalled, so it must write nothing before the others know that it has resigned.
    [[nodiscard]] bool is_resigning() const {
        return role() == Role::leader && !is_electing() && suspicions.abandoned_term() == term();
    }
    /// To the event log.
    void tell_of_election(std::string_view reason) const;
    /// The leader of this term was heard.
    void hear_leader(rules::Term term);

    template <typename Message>
    bool send(const ClusterMember& to, const Message& message) const {
        return links != nullptr && links->send(to, message);
    }
    template <typename Message>
    void broadcast(const Message& message) const {
        if (links != nullptr) links->broadcast(message);
    }

    /// Leader: a quorum has reported within the heartbeat timeout. Without one, a successor may
    /// already serve this leader's clients, so their sessions must be left alone.
    [[nodiscard]] bool has_quorum() const {
        return is_single_member() ||
               has_active_quorum(voters(), now_ns(), ctx.leader_heartbeat_timeout_ns);
    }
    /// Leader: takes over what the archive has recorded, and commits what a quorum has (CON-7.7).
    int update_leader_position();
    /// Leader: makes the next update send the commit position, even if it has not changed.
    void repeat_commit_position() { next_commit_message_ns_ = INT64_MIN; }
    /// Makes the role's heartbeat due, so that it shares a wake-up with the status query.
    void advance_heartbeat() { heartbeat_advanced_ns_ = now_ns(); }
    [[nodiscard]] std::int64_t heartbeat_advanced_ns() const { return heartbeat_advanced_ns_; }
    /// Leader: for a while, it sends each new commit position at once.
    void on_read_at_follower();
    /// Leader: the end of what it has appended, whether or not that is recorded yet.
    [[nodiscard]] rules::Position published_position() const {
        return rules::Position(log_publisher.position());
    }
    /// Leader: how much of its log a quorum of active members has reported.
    [[nodiscard]] rules::Position quorum_position(std::int64_t now_ns) const {
        return rules::Position(
            cluster::quorum_position(voters(), now_ns, ctx.leader_heartbeat_timeout_ns));
    }
    /// Leader: what a follower has reported; counts for the commit when it is of this term
    /// (CON-4.3), and of this configuration.
    void on_append_position(ClusterMember& follower, const wire::cluster::AppendPosition& report,
                            rules::ConfigurationId configuration);

    /// What the archive has recorded of the log that this node leads or follows; nullopt while it
    /// does not.
    [[nodiscard]] std::optional<rules::Position> append_position() const {
        const auto position = recording_ ? recording_->append_position() : std::nullopt;
        return position ? std::optional(rules::Position(*position)) : std::nullopt;
    }

  private:
    /// Leader: returns whether it has sent what lets a follower commit early (CON-7.12).
    bool announce_recorded(rules::Position recorded);

    std::unique_ptr<LogRecording> recording_;
    std::unique_ptr<LeaderLog> leader_log_;
    std::unique_ptr<FollowerLog> follower_log_;
    std::optional<ElectionCause> election_cause_;
    std::int64_t next_commit_message_ns_ = INT64_MIN;
    std::int64_t heartbeat_advanced_ns_ = INT64_MIN;
    std::int64_t readers_end_ns_ = INT64_MIN;
    rules::Position broadcast_position_;  // the last early commit that all followers were sent
    bool has_unsent_commit_ = false;
};

}  // namespace tern::cluster
