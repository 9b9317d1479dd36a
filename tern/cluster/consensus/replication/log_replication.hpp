#pragma once
// Copies a part of the leader's log into the recording of this member, archive to archive
// (CON-7.6): the local archive is asked to replicate up to a position, and is watched until it is
// through.
//
// A state machine; failures, and no progress for the leader's heartbeat time-out, are thrown as
// Error. The destructor stops what still runs. Thread safety: the module's thread.

#include <cstdint>
#include <vector>

#include "tern/cluster/consensus/replica_state.hpp"

namespace tern::cluster {

class LogReplication {
  public:
    /// Into the log's recording, which ends at `position`, or into a new one when there is none.
    LogReplication(const ReplicaState& replica, const ClusterMember& leader,
                   std::int64_t leader_recording_id, std::int64_t position,
                   std::int64_t stop_position);
    ~LogReplication();
    LogReplication(const LogReplication&) = delete;
    LogReplication& operator=(const LogReplication&) = delete;

    void on_signal(const archive::RecordingSignal& signal);
    /// True at the end, be it short of the stop position. Throws Error when nothing has come.
    [[nodiscard]] bool poll();
    /// -1 while it is not known.
    [[nodiscard]] std::int64_t recording_id() const noexcept { return recording_id_; }
    /// What is recorded; -1 before anything was.
    [[nodiscard]] std::int64_t position() const noexcept { return position_; }

  private:
    /// Signals that may come before the answer to the request is taken.
    static constexpr std::size_t kMaxEarlySignals = 16;
    enum class State : std::uint8_t { await_answer, run, await_end, done };

    void begin();
    void handle(const archive::RecordingSignal& signal);
    [[nodiscard]] std::int64_t patience_ns() const;
    void watch();
    void await_end();

    const ReplicaState& replica_;
    State state_ = State::await_answer;
    std::int64_t request_id_;  // of what is awaited; -1: nothing
    std::int64_t replication_id_ = -1;
    std::vector<archive::RecordingSignal> early_;
    std::int64_t recording_id_;
    std::int64_t position_ = kNullPosition;
    std::int64_t progress_ns_;
    std::int64_t first_position_;
    bool has_ended_ = false;
};

}  // namespace tern::cluster
