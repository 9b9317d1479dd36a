// Hashes what a service's log entries produce, one window of the log at a time, and checks each
// window against the hashes that the log records for it. It does no I/O. Spec: chapter 54 ONC-11.
//
// A window is open while entries arrive, pending from its WindowEnd entry on, and decided by its
// Verdict entry. At most one window is pending.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "tern/base/bytes.hpp"
#include "tern/cluster/word_hash.hpp"

namespace tern::cluster {

struct OutcomeDigest {
    std::uint64_t decisions = 0;  ///< the status of each call, exceptions and events
    std::uint64_t details = 0;    ///< replies, timers and offered messages
    bool operator==(const OutcomeDigest&) const = default;
};

/// The parts of an OutcomeDigest on which the members have agreed. The values are logged.
enum class Agreement : std::uint8_t { none, decisions, all };

/// The windows for which this service has computed other outcomes than the log records.
struct OutcomeDifference {
    std::int64_t begin = 0;  ///< The first such window has the positions after this one,
    std::int64_t end = 0;    ///< up to this one. It is 0 if there is no such window.
    std::int64_t last_end = 0;

    explicit operator bool() const noexcept { return end != 0; }
    bool operator==(const OutcomeDifference&) const = default;
};

class OutcomeLedger {
  public:
    /// The part that snapshots hold. It is equal on all members that have not diverged.
    struct Windows {
        std::int64_t decided_end = 0;      ///< 0 before log format 2
        std::int64_t pending_end = 0;      ///< 0 if no window is pending
        std::int64_t pending_failure = 0;  ///< the position of the window's first exception, or 0
        std::int64_t open_failure = 0;
        OutcomeDigest pending;
        OutcomeDigest open;
    };
    /// What this process has found since it started.
    struct Findings {
        OutcomeDifference decisions;
        OutcomeDifference details;
        std::int64_t disputed_end = 0;  ///< of the last window on which no quorum fully agreed
        bool operator==(const Findings&) const = default;
    };
    /// What a service can produce besides the status of a call.
    enum class Detail : std::uint8_t { reply = 1, timer, offer };

    [[nodiscard]] const Windows& windows() const noexcept { return windows_; }
    [[nodiscard]] const Findings& findings() const noexcept { return findings_; }
    [[nodiscard]] bool is_on() const noexcept { return windows_.decided_end != 0; }
    [[nodiscard]] bool has_diverged() const noexcept { return findings_.decisions.end != 0; }
    /// A response that is computed now must wait until confirmed() has reached this position. It is
    /// 0 unless an exception has no verdict yet, or any outcome after confirm_replies().
    [[nodiscard]] std::int64_t unconfirmed() const noexcept;
    [[nodiscard]] std::int64_t confirmed() const noexcept {
        return has_diverged() ? findings_.decisions.begin : windows_.decided_end;
    }

    /// The same two for the answer to a query, which a leader computes ahead of the commit.
    [[nodiscard]] std::int64_t unconfirmed_read() const noexcept;
    [[nodiscard]] std::int64_t confirmed_read() const noexcept {
        if (committed_end_ < 0) return confirmed();
        return unconfirmed() == 0 ? committed_end_ : std::min(confirmed(), committed_end_);
    }

    // From log format 5 on, the log has the outcomes themselves (CHG-1).
    void stop_hashing() noexcept { is_hashing_ = false; }
    /// The entries up to this position have run, or have a committed outcome.
    void set_uncommitted(std::int64_t position) noexcept { uncommitted_end_ = position; }
    void set_committed(std::int64_t position) noexcept { committed_end_ = position; }
    /// The changes between these positions have given other pages than the leader's.
    void note_other_pages(std::int64_t begin, std::int64_t end) noexcept {
        findings_.decisions = {begin, end, end};
    }

    /// The operator accepts any difference in the windows that end by this position.
    void accept_until(std::int64_t position) noexcept { accepted_until_ = position; }
    /// From now on, every response waits for a verdict, and other details count as other decisions.
    void confirm_replies() noexcept { confirms_replies_ = true; }
    void restore(const Windows& windows) noexcept { windows_ = windows; }

    // These do nothing before log format 2.
    void add_status(std::uint64_t status) noexcept {
        if (is_on() && is_hashing_)
            windows_.open.decisions = mix_word(windows_.open.decisions, status);
    }
    void add_detail(Detail kind, ConstBytes bytes) noexcept;
    /// A timer without a deadline is cancelled.
    void add_timer(std::int64_t id, std::optional<std::int64_t> deadline) noexcept;
    /// The callback of the entry at this position has thrown.
    void add_failure(std::int64_t position) noexcept;

    void end_window(std::int64_t position) noexcept;
    /// Returns false if that window is not the pending one.
    bool decide(std::int64_t window_end, OutcomeDigest logged, Agreement agreement) noexcept;

  private:
    Windows windows_;
    Findings findings_;
    std::int64_t accepted_until_ = 0;
    bool confirms_replies_ = false;
    bool is_hashing_ = true;
    std::int64_t uncommitted_end_ = -1;
    std::int64_t committed_end_ = -1;
};

}  // namespace tern::cluster
