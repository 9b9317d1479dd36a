#pragma once
// What a member may do with the free space of its archive's disk (CON-28.2). Pure.

#include <algorithm>
#include <cstdint>

namespace tern::cluster {

struct DiskSpace {
    /// The archive starts no recording with this much space or less. 0 turns all rules off.
    std::int64_t threshold = 0;
    std::int64_t free = INT64_MAX;
    /// The room to keep for the next automatic snapshot.
    std::int64_t snapshot_length = 0;

    [[nodiscard]] bool is_known() const { return threshold > 0; }
    /// The room for commands that are in flight when the leader begins to refuse new ones.
    [[nodiscard]] std::int64_t margin() const { return std::max(threshold / 2, kMinMargin); }

    /// Old data is deleted early.
    [[nodiscard]] bool is_short() const { return is_known() && has_less_than_reserve(free / 2); }
    /// Commands are refused. What remains is enough for an election and a snapshot.
    [[nodiscard]] bool is_full() const { return is_known() && has_less_than_reserve(free); }
    [[nodiscard]] bool can_take_snapshot() const {
        return !is_known() || free - snapshot_length > threshold;
    }
    [[nodiscard]] bool can_record() const { return !is_known() || free > threshold; }
    /// A follower must stop recording while it can still write its small files.
    [[nodiscard]] bool is_exhausted() const { return is_known() && free <= threshold / 2; }

  private:
    static constexpr std::int64_t kMinMargin = 512 << 10;

    [[nodiscard]] bool has_less_than_reserve(std::int64_t space) const {
        return space - snapshot_length - margin() < threshold;
    }
};

}  // namespace tern::cluster
