// Hashes what a service's log entries produce, one window of the log at a time, and tracks which
// outcomes a quorum has confirmed. It does no I/O. Spec: chapter 54 ONC-11 and ONC-17.
//
// A window is open while entries arrive, pending from its WindowEnd entry on, and decided by its
// Verdict entry. At most one window is pending.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "tern/base/bytes.hpp"
#include "tern/cluster/service/outcome_marks.hpp"
#include "tern/cluster/word_hash.hpp"

namespace tern::cluster {

/// The parts of an OutcomeDigest on which a quorum has agreed. The values are logged.
enum class Agreement : std::uint8_t {
    none,  ///< Only Tern 1.1 logs this. It binds nobody.
    decisions,
    all,
    chosen,  ///< No quorum agrees. All members must take these outcomes, which confirms nothing.
};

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
        OutcomeDifference outcomes;
        OutcomeDifference details;      ///< those of the windows whose decisions are the log's
        std::int64_t disputed_end = 0;  ///< of the last window on which no quorum has agreed
        bool operator==(const Findings&) const = default;
    };
    /// What a service can produce besides the status of a call.
    enum class Detail : std::uint8_t { reply = 1, timer, offer };

    [[nodiscard]] const Windows& windows() const noexcept { return windows_; }
    [[nodiscard]] const Findings& findings() const noexcept { return findings_; }
    [[nodiscard]] bool is_on() const noexcept { return windows_.decided_end != 0; }
    [[nodiscard]] bool has_diverged() const noexcept { return findings_.outcomes.end != 0; }
    [[nodiscard]] bool compares_details() const noexcept { return compares_details_; }
    /// It covers all outcomes that have no verdict.
    [[nodiscard]] OutcomeDigest digest() const noexcept {
        return {3 * windows_.pending.decisions + windows_.open.decisions,
                3 * windows_.pending.details + windows_.open.details};
    }
    [[nodiscard]] const OutcomeMark& last_outcome() const noexcept { return last_outcome_; }
    [[nodiscard]] OutcomeMarks& marks() noexcept { return marks_; }

    /// A response must wait until confirmed() has reached this position, unless it is 0. During a
    /// callback, pass the position of its entry.
    [[nodiscard]] std::int64_t unconfirmed(std::int64_t position = 0) const noexcept;
    [[nodiscard]] std::int64_t confirmed() const noexcept {
        return std::max(agreed_end_, marks_.confirmed().position);
    }
    /// The first outcome that is neither confirmed nor in a verdict, or 0.
    [[nodiscard]] std::int64_t first_undecided() const noexcept {
        const std::int64_t certain = std::max(confirmed(), windows_.decided_end);
        return certain < loaded_end_ ? certain + 1 : marks_.first_outcome_after(certain);
    }
    /// Call it between entries.
    void compare_marks(std::int64_t applied_position) {
        if (!has_diverged()) marks_.compare(applied_position, compares_details_);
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

    /// The entries between these positions have had other results than they had before.
    void note_difference(std::int64_t begin, std::int64_t end) noexcept {
        if (!has_diverged()) findings_.outcomes = {begin, end};
        findings_.outcomes.last_end = std::max(findings_.outcomes.last_end, end);
    }
    /// The operator accepts any difference in the windows that end by this position.
    void accept_until(std::int64_t position) noexcept { accepted_until_ = position; }
    /// The service's replies may differ between members.
    void ignore_details() noexcept { compares_details_ = false; }
    void restore(const Windows& windows) noexcept { windows_ = windows; }
    /// Call it once a snapshot at this position, or none, has been loaded.
    void begin(std::int64_t position);

    // These do nothing before log format 2.
    /// The current entry will have an outcome, which its responses may already give away.
    void touch() noexcept { is_touched_ = is_on() && is_hashing_; }
    void add_status(std::uint64_t status) noexcept {
        touch();
        if (is_touched_) windows_.open.decisions = mix_word(windows_.open.decisions, status);
    }
    void add_detail(Detail kind, ConstBytes bytes) noexcept;
    /// A timer without a deadline is cancelled.
    void add_timer(std::int64_t id, std::optional<std::int64_t> deadline) noexcept;
    /// The callback of the entry at this position has thrown.
    void add_failure(std::int64_t position) noexcept;
    /// Call it after each callback. Returns whether that has had an outcome.
    bool end_entry(std::int64_t position) {
        if (!is_touched_) return false;
        is_touched_ = false;
        last_outcome_ = {position, digest()};
        add_mark(position, true);
        return true;
    }

    void end_window(std::int64_t position);
    /// The verdict ends at `position`. Returns false if its window is not the pending one.
    bool decide(std::int64_t window_end, OutcomeDigest logged, Agreement agreement,
                std::int64_t position);

  private:
    void add_mark(std::int64_t position, bool is_outcome) {
        marks_.add({position, digest()}, is_outcome);
    }

    Windows windows_;
    Findings findings_;
    OutcomeMarks marks_;
    OutcomeMark last_outcome_;
    std::int64_t loaded_end_ = 0;  // A snapshot does not say where its outcomes were.
    std::int64_t agreed_end_ = 0;  // The last window that a verdict has confirmed ends here.
    std::int64_t accepted_until_ = 0;
    bool compares_details_ = true;
    bool is_hashing_ = true;
    bool is_touched_ = false;
    std::int64_t uncommitted_end_ = -1;
    std::int64_t committed_end_ = -1;
};

}  // namespace tern::cluster
