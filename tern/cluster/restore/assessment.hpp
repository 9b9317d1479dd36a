#pragma once
// What a member's or a backup's directory can still give, and what it is known to have lost
// (CON-29.1). `tern restore`, `recover` and a backup's retention all rely on it. It never writes.
//
// Errors: tern::Error. Thread safety: none.

#include <deque>
#include <memory>

#include "tern/cluster/log/stored_store.hpp"
#include "tern/cluster/restore/restore_plan.hpp"
#include "tern/cluster/store/checkpoint/checkpoint_copy.hpp"

namespace tern::cluster {

struct Assessment {
    /// The newest usable snapshot, and the log from there to the first hole.
    RestorePlan intact;
    /// The positions of the snapshots that are damaged, or that a quorum may have outvoted.
    std::set<std::int64_t> unusable_snapshots;
    bool has_hole = false;
    /// Only an outvoted snapshot can replace the start of the log.
    bool needs_outvoted_snapshot = false;
    /// The log reaches the restore point.
    bool has_point = false;
    /// The position up to which the directory's own files say that the log was committed.
    std::int64_t committed = 0;
};

class Assessor {
  public:
    /// Throws if the directory lists no log.
    Assessor(StoredLog source, RestorePoint point, RestoreProgress progress);
    /// The caller has verified the pages of the stores, so they need not be read.
    void trust_store_pages() { reads_store_pages_ = false; }

    /// Reads a bounded part of a snapshot. Returns true once it has found the newest usable one, or
    /// knows that there is none.
    [[nodiscard]] bool poll_snapshots();
    /// The position of that snapshot, or kNullPosition.
    [[nodiscard]] std::int64_t snapshot_position() const;
    /// Why newer snapshots were passed over.
    [[nodiscard]] const std::vector<std::string>& objections() const { return objections_; }

    /// Reads all the rest. Throws if neither a snapshot nor the log gives a state to begin with.
    [[nodiscard]] Assessment finish();

  private:
    void list_candidates();
    void begin_at(std::int64_t position);
    [[nodiscard]] bool begin_snapshot_part();
    [[nodiscard]] bool read_snapshot();
    void end_snapshot_part();
    void read_store_pages();
    void read_log();
    void check_own_records();
    [[nodiscard]] bool is_omitted(std::int64_t position, std::int64_t timestamp) const;
    [[nodiscard]] bool is_outvoted(std::int64_t position) const;

    StoredLog source_;
    RestorePoint point_;
    RestoreProgress progress_;
    std::int64_t units_per_ms_;
    MemberStateFile state_;
    bool needs_snapshot_;
    std::deque<RecordingLogEntry> candidates_;  // The first is being read, or has been chosen.
    std::optional<StoredMessageReader> reader_;
    std::unique_ptr<StoredStore> store_;  // in the part that is being read
    std::unique_ptr<CheckpointCopy> pages_;
    std::int64_t store_length_ = 0;
    bool reads_store_pages_ = true;
    std::vector<std::string> objections_;
    Assessment result_;
};

}  // namespace tern::cluster
