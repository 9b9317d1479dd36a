#pragma once
// When a leader takes a snapshot by itself (CON-22.1). It does no I/O. The last snapshot comes from
// recording.log, so an election does not reset the schedule.

#include <algorithm>
#include <cstdint>

#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/rules/types.hpp"

namespace tern::cluster {

class SnapshotSchedule {
  public:
    /// A moment in the log.
    struct Point {
        rules::Position position;
        std::int64_t epoch_ns = 0;
    };

    /// 0 turns either off.
    SnapshotSchedule(std::int64_t log_length, std::int64_t interval_ns)
        : log_length_(log_length), interval_ns_(interval_ns) {}

    [[nodiscard]] bool is_on() const { return log_length_ > 0 || interval_ns_ > 0; }

    /// `last` is the latest snapshot, or else the start of the log. `times` scales both limits.
    [[nodiscard]] bool is_due(Point last, Point now, std::int64_t now_ns,
                              std::int64_t times = 1) const {
        if (now_ns < not_before_ns_) return false;
        // A snapshot that has failed is not repeated at once.
        if (attempt_.position > last.position) last = attempt_;
        const auto growth = now.position.value() - last.position.value();
        return (log_length_ > 0 && growth / times >= log_length_) ||
               (interval_ns_ > 0 && growth > 0 &&
                (now.epoch_ns - last.epoch_ns) / times >= interval_ns_);
    }

    /// A snapshot has ended, whoever asked for it and whether or not it was stored.
    void on_snapshot(Point at, std::int64_t duration_ns, std::int64_t now_ns) {
        attempt_ = at;
        not_before_ns_ =
            now_ns + kServiceTimePerPause * std::min(duration_ns, kLongestCountedPauseNs);
    }

  private:
    /// Clients wait during a snapshot, so snapshots get at most a tenth of the time.
    static constexpr std::int64_t kServiceTimePerPause = 9;
    static constexpr std::int64_t kLongestCountedPauseNs = 600 * kNanosPerSecond;

    std::int64_t log_length_;
    std::int64_t interval_ns_;
    Point attempt_;
    std::int64_t not_before_ns_ = INT64_MIN;
};

}  // namespace tern::cluster
