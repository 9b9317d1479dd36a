#pragma once
// A static receiver window that does not count bytes which have arrived but are not yet read
// (`rcv-backlog`, DSR-9.4).
//
// The plain window protects the socket's buffer and limits unread data at the same time. A
// cluster's follower reads its log only after the commit, so it needs room for more unread data
// than its socket's buffer may hold.
//
// Thread safety: as CongestionControl.

#include <algorithm>
#include <cstdint>

#include "tern/base/planted_fault.hpp"
#include "tern/driver/congestion_control.hpp"

namespace tern::driver {

class BacklogWindow final : public StaticWindowCongestionControl {
  public:
    /// A receiver accepts half a term beyond what was read. The backlog takes at most a quarter of
    /// that, so that the slower receivers of a group can still follow the fastest one.
    BacklogWindow(std::int32_t window_length, std::int32_t backlog, std::int32_t term_length)
        : StaticWindowCongestionControl(window_length),
          max_backlog_(std::min({backlog, term_length / 8, term_length / 2 - window_length})) {}

    [[nodiscard]] std::int32_t max_window_length() const noexcept override {
        return initial_window_length() + max_backlog_;
    }

    [[nodiscard]] Decision on_track_rebuild(std::int64_t,
                                            const Progress& progress) noexcept override {
        const std::int32_t window = initial_window_length();
        // Every change costs a status message, so the window moves in steps.
        const std::int64_t step = std::max(window / 4, 1);
        const std::int64_t unread = progress.received_position - progress.consumed_position;
        if (unread < step || planted(Fault::unread_bytes_fill_window)) {
            return {.window_length = window};
        }
        const auto backlog = std::min<std::int64_t>(unread - unread % step, max_backlog_);
        return {.window_length = window + static_cast<std::int32_t>(backlog)};
    }

  private:
    std::int32_t max_backlog_;
};

}  // namespace tern::driver
