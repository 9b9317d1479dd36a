// The leader's part in log format 2: it logs the limits and the elapsed time, ends the windows of
// outcomes, and logs a verdict on each (ONC-9 to ONC-11).
//
// Thread safety: the module's thread.
#pragma once

#include <algorithm>
#include <map>
#include <optional>

#include "tern/base/retry_delay.hpp"
#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/consensus/outcomes/confirmations.hpp"
#include "tern/cluster/consensus/peers/member_standing.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/control/request.hpp"
#include "tern/cluster/log_fence.hpp"

namespace tern::cluster {

class OutcomeLog {
  public:
    /// A window ends this long after its first outcome, or at once if responses wait for it.
    static constexpr std::int64_t kWindowNs = kNanosPerSecond;

    OutcomeLog(const ReplicaState& replica, const MemberStanding& standing,
               const Confirmations& confirmations, LogPublisher& log)
        : replica_(replica), standing_(standing), confirmations_(confirmations), log_(log) {}

    /// This member has begun to lead. The functions below are for that time.
    void begin_term();
    /// Whether format 2 is in force at the end of the log.
    [[nodiscard]] bool is_logged() const noexcept {
        return term_.has_begun_format || replica_.reports.is_logged();
    }
    /// Whether format 5 is in force at the end of the log.
    [[nodiscard]] bool logs_changes() const noexcept { return format() >= kChangesFormat; }
    /// Whether responses are likely to wait for the followers to apply the latest entries.
    [[nodiscard]] bool awaits_marks() const {
        return is_logged() && !logs_changes() &&
               (replica_.reports.vote().is_holding != 0 ||
                replica_.now_ns() - kElapsedStepNs < term_.next_elapsed_ns);
    }
    /// Whether every member has a release that can commit early.
    [[nodiscard]] bool allows_early_commit() const { return format() >= kBoundedWorkFormat; }
    /// Whether commands should wait for format 5, because every member would run them before it.
    [[nodiscard]] bool awaits_changes_format() const { return awaits(kChangesFormat); }
    /// Whether every entry has its changes in the log, if it needs any.
    [[nodiscard]] bool is_covered() const noexcept {
        return !logs_changes() || replica_.changes.covers(replica_.log_publisher);
    }
    /// Asks the service to run its schema scripts, and returns the position of that entry.
    [[nodiscard]] std::optional<std::int64_t> change_schema(std::int64_t version, bool is_dry_run) {
        return append(OutcomeEntry::Kind::schema_change,
                      {.value = version, .detail = static_cast<std::uint8_t>(is_dry_run)});
    }
    [[nodiscard]] bool is_covered_up_to(std::int64_t position) const noexcept {
        return !logs_changes() || position == 0 || replica_.changes.covered_position() >= position;
    }
    /// Whether every member has a release that reads entries of the kind `erase`.
    [[nodiscard]] bool can_erase() const { return format() >= kBoundedWorkFormat; }
    /// Later calls get a later elapsed time, so their replies stay.
    [[nodiscard]] std::optional<std::int64_t> append_erasure(std::int64_t events_before_ns,
                                                             ConstBytes steps) {
        term_.next_elapsed_ns = INT64_MIN;
        return append(OutcomeEntry::Kind::erase, {.value = events_before_ns, .data = steps});
    }
    /// Call it while commands are appended. Returns whether it has asked for another batch.
    bool continue_backfill();
    /// Call it before a client's message is appended. Returns false under back pressure.
    [[nodiscard]] bool prepare_for(ConstBytes message, std::int64_t now_ns,
                                   std::int64_t timestamp) {
        return now_ns < term_.next_elapsed_ns || !CallEnvelope::read(message) ||
               log_elapsed(message, now_ns, timestamp);
    }

    /// Says why the log cannot begin to record limits and outcomes. It is empty if it can.
    [[nodiscard]] std::string_view find_obstacle() const;

    void on_vote(const OutcomeVote& vote);
    /// Makes the next poll() look at the time.
    void tick() noexcept { has_news_ = true; }
    /// Call it while the leader may append. With `is_stopping`, the open window ends at once.
    int poll(bool is_stopping);
    /// Whether every outcome in the log has a verdict that this member's services have read.
    [[nodiscard]] bool is_settled() const;
    /// The end of the window that awaits its verdict, or 0.
    [[nodiscard]] std::int64_t pending_end() const;
    /// Returns true when it is time to take a snapshot for format 5, after an undone command, or
    /// for a member that repairs itself.
    [[nodiscard]] bool take_snapshot_request();
    [[nodiscard]] ChangeAnswer set_limit(const ControlRequest& request);

  private:
    struct Vote {
        OutcomeVote fields;  // without the digests, which the witness has
        Witness witness;
        std::int64_t arrival_ns = 0;
    };
    struct Term {
        std::int64_t begun_ns = 0;
        bool has_begun_format = false;
        std::int32_t format = 0;  // the latest that this term has begun
        bool wants_snapshot = false;
        bool has_begun_undoing = false;
        std::int64_t undone_position = 0;
        std::int64_t backfill_position = 0;
        std::int64_t backfill_ns = 0;
        bool has_logged_program_limits = false;
        std::int64_t elapsed_at_ns = 0;  // the time up to which the log has the elapsed time
        std::int64_t next_elapsed_ns = INT64_MIN;
        std::int64_t window_end = 0;        // the latest that this term has appended
        std::int64_t judged_end = 0;        // the end of the window that it judged last
        std::int64_t settled_position = 0;  // nothing before it needs another window
        std::optional<std::int64_t> open_since_ns{};
        std::optional<std::int64_t> split_since_ns{};  // since when the votes have differed
        std::map<std::int32_t, Vote> votes{};          // the latest of each member
        std::int64_t request_id = -1;                  // the latest request to change a limit
        std::int64_t request_position = 0;
        RetryDelay snapshot_delay{kNanosPerSecond, 600 * kNanosPerSecond};
        std::int64_t next_snapshot_ns = INT64_MIN;
    };

    [[nodiscard]] std::int32_t format() const noexcept {
        return std::max(term_.format, replica_.reports.first().format);
    }
    /// Whether no client has made a call yet, so that no rolling upgrade depends on this log.
    [[nodiscard]] bool is_new() const { return !replica_.reports.is_used(); }
    /// Whether this is a new cluster that will begin the format unless a silent member objects.
    [[nodiscard]] bool awaits(std::int32_t wanted) const;
    /// The newest format that every member lets the leader begin.
    [[nodiscard]] std::int32_t common_format() const;
    /// The same, if a member whose services have not reported allows `presumed`.
    [[nodiscard]] std::int32_t common_format(std::int32_t presumed) const;
    [[nodiscard]] bool log_elapsed(ConstBytes message, std::int64_t now_ns, std::int64_t timestamp);
    [[nodiscard]] bool append_elapsed(std::int64_t now_ns, std::int64_t timestamp);
    [[nodiscard]] bool begin_format(std::int64_t timestamp);
    /// Begins the newest format if that is due. Returns false under back pressure.
    [[nodiscard]] bool raise_format(std::int64_t timestamp);
    [[nodiscard]] bool begin_undoing(std::int64_t timestamp);
    bool log_undone_command();
    [[nodiscard]] bool log_program_limits(std::int64_t timestamp);
    [[nodiscard]] bool have_all_voters_same_limits() const;
    bool end_window(bool is_stopping);
    bool judge(std::int64_t window_end);
    std::optional<std::int64_t> append(OutcomeEntry::Kind kind, OutcomeEntry entry = {},
                                       std::optional<std::int64_t> timestamp = {});

    const ReplicaState& replica_;
    const MemberStanding& standing_;
    const Confirmations& confirmations_;
    LogPublisher& log_;
    Term term_;
    std::int64_t seen_revision_ = 0;
    bool has_news_ = false;
    bool was_stalled_ = false;
};

}  // namespace tern::cluster
