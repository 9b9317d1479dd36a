#pragma once
// Reads this member's snapshots and log back, so that damage is found before the data is needed
// (CON-21.1), and keeps the digest of its latest snapshot.
//
// Damage is thrown as DamagedData. Other failures are reported, and the scrub moves on.
// Thread safety: the module's thread.

#include <cstdint>
#include <deque>
#include <optional>

#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/peers/peer_messages.hpp"
#include "tern/cluster/consensus/scrub/recording_scan.hpp"

namespace tern::cluster {

class Scrubber {
  public:
    /// The first pass comes this soon, so that a member that restarts often is scrubbed too.
    static constexpr std::int64_t kFirstPassAfterNs = 3600 * kNanosPerSecond;

    explicit Scrubber(const ReplicaState& replica);

    /// Reads the latest snapshot as fast as it can, before it is loaded. Returns true when done.
    /// Throws MissingRecording, too.
    [[nodiscard]] bool verify_latest_snapshot();
    /// Goes on in the background, at the configured rate.
    int poll();
    /// Another member could not fetch the log from this position on.
    void check_log_from(std::int64_t position);
    /// Stops the replay in progress. A pass resumes where it was, and a new snapshot begins again.
    void pause();
    /// The snapshots and the log before this position are about to be deleted.
    void skip_before(std::int64_t position);
    /// While it is urgent, a new snapshot is read at full speed, because deletions wait for it.
    void set_urgent(bool is_urgent) { is_urgent_ = is_urgent; }

    [[nodiscard]] bool has_just_read() const { return scan_ && last_bytes_ > 0; }
    /// Where the log is being read. It is empty while anything else is.
    [[nodiscard]] std::optional<std::int64_t> log_position() const {
        const bool is_in_log =
            scan_ && snapshot_.empty() && pass_.front().recording_id == replica_.log_recording_id();
        return is_in_log ? std::optional(scan_->position()) : std::nullopt;
    }
    /// The length of the newest snapshot that has been read back.
    [[nodiscard]] std::int64_t snapshot_length() const { return snapshot_length_; }
    /// The digest of the newest snapshot that has been read back.
    [[nodiscard]] SnapshotDigest digest() const { return digest_; }
    /// The number of times that everything has been read.
    [[nodiscard]] std::int64_t passes() const { return passes_; }

  private:
    void plan_snapshot();
    void plan_pass();
    std::int64_t scan(bool is_needed);
    void end_scan();

    const ReplicaState& replica_;
    std::optional<RecordingScan> scan_;  // of the first in `snapshot_`, or else in `pass_`
    std::deque<RecordingScan::Spec> snapshot_;
    std::deque<RecordingScan::Spec> pass_;
    std::optional<SnapshotDigest> next_digest_;  // empty if a part could not be read
    SnapshotDigest digest_;
    std::int64_t planned_recording_id_ = -1;  // the module's part of the last snapshot planned
    std::int64_t planned_snapshot_count_ = -1;
    std::int64_t next_pass_ns_;
    std::int64_t next_read_ns_ = INT64_MIN;
    std::int64_t next_check_ns_ = INT64_MIN;
    std::int64_t last_bytes_ = 0;
    std::int64_t passes_ = 0;
    std::int64_t log_start_ = 0;
    std::int64_t snapshot_length_ = 0;
    std::int64_t next_snapshot_length_ = 0;
    bool is_urgent_ = false;
    bool is_checking_log_ = false;   // The first of `pass_` comes from check_log_from().
    bool is_pass_complete_ = false;  // `pass_` covers everything, and nothing has been skipped
};

}  // namespace tern::cluster
