#pragma once
// What a follower does with its leader's log, in and after an election (CON-3.5, CON-7.7): applies
// it as far as the leader has said that it is committed, and tells the leader how far it is
// recorded here. An object lives from the moment that the member joins a leader's log until the
// next election.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/replication/log_consumer.hpp"

namespace tern::cluster {

class Follower final : public CommitSource {
  public:
    /// The services and the archive have joined core.follower_log().
    Follower(ModuleCore& core, LogReader& reader);
    Follower(const Follower&) = delete;
    Follower& operator=(const Follower&) = delete;

    /// After the election: applies, reports, and looks whether the log and its leader are there.
    int work();
    /// The leader has not been heard for too long, or its log does not arrive.
    void check_leader();
    /// Starts an election before the timeout if there is evidence that the leader has gone.
    void check_leader_gone();
    /// Sends the next report at once. If the leader has died, its host then reports a closed port.
    void probe_leader() { reported_position_ = rules::Position(kNullPosition); }
    void on_leader_heard() { leader_heard_ns_ = core_.now_ns(); }
    /// The leader has recorded its log up to here, and needs only one voter for a quorum.
    void on_leader_recorded(rules::Position position);
    [[nodiscard]] std::int64_t leader_silence_ns() const {
        return core_.now_ns() - leader_heard_ns_;
    }

    int apply() { return consumer_.poll(); }
    /// Tells how far the log is recorded: when there is news, and now and then.
    int report();
    /// The same in an election. `flags` as in append_flags.
    int report(rules::Term term, rules::Position position, std::uint8_t flags);

    /// The leader's word, and no more than is recorded here.
    [[nodiscard]] rules::Position committed_position() const override;
    /// How far this member can apply the log without any further help from its leader.
    [[nodiscard]] rules::Position reachable_position() const;

  private:
    [[nodiscard]] bool suspects_leader();
    [[nodiscard]] std::string evidence_against_leader();
    void commit_early();
    void look_for_end();
    void check_live_log();

    ModuleCore& core_;
    LogConsumer consumer_;
    rules::Position recorded_position_;  // It outlives the recording.
    rules::Position leader_recorded_;
    std::int64_t leader_recorded_ns_ = 0;
    std::int64_t leader_heard_ns_ = 0;
    rules::Position checked_commit_;
    std::int64_t committing_ns_ = 0;  // when the leader last committed, or had nothing to commit
    std::int64_t checked_ns_ = 0;
    std::int64_t listening_ns_ = 0;  // since when this member has run without a pause
    /// How often the leader's port had been reported closed when this member joined the log.
    std::int64_t unreachable_count_;
    rules::Position reported_position_{kNullPosition};
    std::int64_t reported_ns_ = 0;
    std::uint8_t reported_flags_ = 0;
    rules::ConfigurationId reported_configuration_;
    std::optional<std::int64_t> log_inactive_since_ns_;
    /// The leader has gone on during a snapshot that it delegated to this member.
    bool is_behind_for_snapshot_ = false;
};

}  // namespace tern::cluster
