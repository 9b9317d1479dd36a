#pragma once
// Replays a part of the local log to this module and its services before it leads or follows
// (CON-7.4): asks the archive, joins the services, applies the messages, moves the commit position
// along. A state machine; failures are thrown as Error.
//
// Thread safety: the module's thread.

#include <cstdint>

#include "tern/cluster/consensus/archive_replay.hpp"
#include "tern/cluster/consensus/replication/log_consumer.hpp"

namespace tern::cluster {

class LogReplay final : public CommitSource {
  public:
    /// Of [start, stop) of the log's recording, all of it committed.
    LogReplay(ReplicaState& replica, LogReader& reader, rules::Position start,
              rules::Position stop);
    LogReplay(const LogReplay&) = delete;
    LogReplay& operator=(const LogReplay&) = delete;

    /// True when everything was applied, and a snapshot that was met has been taken again.
    [[nodiscard]] bool poll();
    [[nodiscard]] std::int64_t position() const noexcept { return position_; }
    [[nodiscard]] std::int64_t stop_position() const noexcept { return stop_position_; }
    [[nodiscard]] rules::Position committed_position() const override {
        return rules::Position(stop_position_);
    }

    [[nodiscard]] bool has_ended() const {
        return state_ != State::await_image && replay_.image().is_closed();
    }

  private:
    enum class State : std::uint8_t { await_image, await_services, replay, done };
    void await_image();
    void await_services();
    void replay();

    ReplicaState& replica_;
    std::int64_t start_position_;
    std::int64_t stop_position_;
    std::int64_t position_;
    State state_ = State::await_image;
    ArchiveReplay replay_;
    LogConsumer consumer_;
};

}  // namespace tern::cluster
