#pragma once
// Follows a position that should reach a moving target, and tells a stall from a lag. Pure.

#include <algorithm>
#include <cstdint>

namespace tern::cluster {

class ProgressWatch {
  public:
    explicit ProgressWatch(std::int64_t now_ns)
        : now_ns_(now_ns), moved_ns_(now_ns), mark_ns_(now_ns) {}

    void observe(std::int64_t position, std::int64_t target, std::int64_t now_ns) {
        // Entries that were not waiting at the last sample may have arrived just now.
        if (position > position_ || position_ >= target_) moved_ns_ = now_ns;
        if (position >= mark_ || position_ >= target_) {
            last_lag_ns_ = position >= target ? 0 : now_ns_ - mark_ns_;
            mark_ = target;
            mark_ns_ = now_ns;
        }
        position_ = position;
        target_ = target;
        now_ns_ = now_ns;
    }

    /// For how long the position has not moved although it should have.
    [[nodiscard]] std::int64_t stall_ns() const {
        return position_ >= target_ ? 0 : now_ns_ - moved_ns_;
    }
    /// How long the position takes to get to where the target has been.
    [[nodiscard]] std::int64_t lag_ns() const { return std::max(last_lag_ns_, now_ns_ - mark_ns_); }

  private:
    std::int64_t position_ = 0;
    std::int64_t target_ = 0;
    std::int64_t now_ns_;
    std::int64_t moved_ns_;
    std::int64_t mark_ = 0;  // an earlier target, which the position has not reached yet
    std::int64_t mark_ns_;
    std::int64_t last_lag_ns_ = 0;
};

}  // namespace tern::cluster
