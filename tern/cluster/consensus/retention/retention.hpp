#pragma once
// Deletes this member's old snapshots, and the log that precedes the ones it keeps (CON-22.2).
//
// Entries of recording.log are invalidated first, and removed when their recordings are gone. Every
// round starts from what the file and the archive hold, so a round may be cut short at any point.
//
// A state machine, advanced on the slow tick of a voter outside elections.
// Thread safety: the module's thread.

#include <cstdint>
#include <string>
#include <vector>

#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/scrub/scrubber.hpp"

namespace tern::cluster {

class Retention {
  public:
    Retention(ModuleCore& core, const Scrubber& scrubber) : core_(core), scrubber_(scrubber) {}
    Retention(const Retention&) = delete;
    Retention& operator=(const Retention&) = delete;

    int poll();
    void cancel();

  private:
    enum class Step : std::uint8_t { idle, list, delete_snapshots, delete_detached, purge_log };
    /// Recordings beyond this many are not considered.
    static constexpr std::int32_t kMaxRecordings = 1 << 16;

    void begin_round();
    [[nodiscard]] std::int64_t slowest_peer_position() const;
    [[nodiscard]] bool may_purge() const;
    void report_state(const std::vector<std::int64_t>& positions);
    void plan();
    void request_next();

    ModuleCore& core_;
    const Scrubber& scrubber_;
    Step step_ = Step::idle;
    std::int64_t request_id_ = -1;
    std::int64_t next_round_ns_ = INT64_MIN;
    std::int64_t keep_from_ = kNullPosition;      // in this round
    std::int64_t deleted_up_to_ = kNullPosition;  // in the last round that was completed
    std::vector<archive::RecordingDescriptor> recordings_;
    std::vector<std::int64_t> obsolete_;
    std::int64_t new_log_start_ = kNullPosition;  // -1 if no segment of the log can go
    std::string refusal_;                         // why the last round failed, if it did
    bool is_growing_ = false;
};

}  // namespace tern::cluster
