#pragma once
// What a follower does with its leader's log, in and after an election (CON-3.5, CON-7.7): applies
// it as far as the leader has said that it is committed, and tells the leader how far it is
// recorded here.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/log_consumer.hpp"
#include "tern/cluster/consensus/module_core.hpp"

namespace tern::cluster {

class Follower final : public CommitSource {
  public:
    Follower(ModuleCore& core, LogReader& reader) : core_(core), consumer_(core, reader, *this) {}
    Follower(const Follower&) = delete;
    Follower& operator=(const Follower&) = delete;

    /// From now on core.follower_log, which services and archive have joined.
    void begin();
    /// After the election: applies, reports, and looks whether the log and its leader are there.
    int work();
    /// The leader has not been heard for too long, or its log does not arrive.
    void check_leader();

    int apply() { return consumer_.poll(); }
    /// Tells how far the log is recorded: when there is news, and now and then.
    int report();
    /// The same in an election. `flags` as in append_flags.
    int report(std::int64_t leadership_term_id, std::int64_t position, std::uint8_t flags);

    /// The leader's word, and no more than is recorded here.
    [[nodiscard]] std::int64_t committed_position() const override;

  private:
    void look_for_end();
    void check_live_log();

    ModuleCore& core_;
    LogConsumer consumer_;
    std::int64_t reported_position_ = kNullPosition;
    std::int64_t reported_ns_ = 0;
    std::uint8_t reported_flags_ = 0;
    std::optional<std::int64_t> log_inactive_since_ns_;
};

}  // namespace tern::cluster
