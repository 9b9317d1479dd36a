#include "tern/cluster/consensus/outcomes/outcome_log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {
namespace {

/// An older vote may come from a program that has been replaced since.
constexpr std::int64_t kFreshVoteIntervals = 3;

}  // namespace

void OutcomeLog::begin_term() {
    term_ = {.begun_ns = replica_.now_ns(),
             .elapsed_at_ns = replica_.now_ns(),
             .settled_position = log_.position()};
    seen_revision_ = 0;
}

std::optional<std::int64_t> OutcomeLog::append(OutcomeEntry::Kind kind, OutcomeEntry entry,
                                               std::optional<std::int64_t> timestamp) {
    entry.leadership_term_id = replica_.term().value();
    entry.timestamp = timestamp.value_or(replica_.cluster_time());
    entry.kind = std::to_underlying(kind);
    // Before format 4, a lower key timeout forgets keys at once, but only the next entry of elapsed
    // time makes their repeats too old.
    if ((kind == OutcomeEntry::Kind::limits || kind == OutcomeEntry::Kind::limit_change) &&
        !planted(Fault::lowered_timeout_not_logged))
        term_.next_elapsed_ns = INT64_MIN;
    return log_.append_outcome_entry(entry);
}

/// Format 2 begins before the first call, so a cluster that has only plain clients never gets it.
[[gnu::noinline]] bool OutcomeLog::log_elapsed(ConstBytes message, std::int64_t now_ns,
                                               std::int64_t timestamp) {
    // A probe begins the format only where a service might take it for a command (ONC-16).
    if (!is_logged() && CallEnvelope::read(message)->kind == CallEnvelope::Kind::probe &&
        (!replica_.ctx.offers_calls || planted(Fault::probe_before_calls_begin)))
        return true;
    // A new cluster's first command must not run before the format in which it can be undone.
    if (awaits(kBoundedWorkFormat) && common_format() < kBoundedWorkFormat) return false;
    if (!is_logged()) return !find_obstacle().empty() || begin_format(timestamp);
    return append_elapsed(now_ns, timestamp);
}

bool OutcomeLog::append_elapsed(std::int64_t now_ns, std::int64_t timestamp) {
    if (!raise_format(timestamp)) return false;
    const std::int64_t elapsed_ns = std::max<std::int64_t>(0, now_ns - term_.elapsed_at_ns);
    if (!append(OutcomeEntry::Kind::elapsed, {.value = elapsed_ns}, timestamp)) return false;
    term_.elapsed_at_ns += elapsed_ns;
    term_.next_elapsed_ns = term_.elapsed_at_ns + kElapsedStepNs;
    return true;
}

/// A cluster that already serves calls may be in a rolling upgrade, so every member must have said
/// that it is ready. Otherwise it is enough that none is known to lack the format.
std::string_view OutcomeLog::find_obstacle() const {
    if (!replica_.reports.are_complete())
        return "a service has no exactly-once calls, or runs on Aeron";
    const auto is_ready = [&](const Peer& peer) {
        return peer.status ? peer.status->log_format >= kOutcomesFormat
                           : !peer.unstamped_ns && !replica_.reports.is_used();
    };
    return std::ranges::all_of(standing_.peers().all(), is_ready)
               ? ""
               : "a member is down, runs Aeron, or has a service without exactly-once calls";
}

bool OutcomeLog::begin_format(std::int64_t timestamp) {
    if (!log_.append_fence(timestamp, kOutcomesFormat) || !log_program_limits(timestamp))
        return false;
    term_.has_begun_format = true;
    term_.elapsed_at_ns = replica_.now_ns();
    replica_.notify("the log records limits and outcomes from here on");
    if (!raise_format(timestamp)) return false;
    if (!awaits(kBoundedWorkFormat)) term_.next_elapsed_ns = term_.elapsed_at_ns + kElapsedStepNs;
    return true;
}

/// Every member must have said that it is ready, because one that is down may still run the
/// previous release. A new cluster waits only briefly for a silent member.
std::int32_t OutcomeLog::common_format() const {
    const std::int64_t wait_ns = kFreshVoteIntervals * replica_.ctx.leader_heartbeat_interval_ns;
    const bool has_waited = replica_.now_ns() - term_.begun_ns >= wait_ns;
    const bool presumes = has_waited && is_new() && find_obstacle().empty() &&
                          !planted(Fault::new_cluster_keeps_old_format);
    return common_format(presumes ? kLogFormat : 0);
}

bool OutcomeLog::awaits(std::int32_t wanted) const {
    return format() < wanted && is_new() && find_obstacle().empty() &&
           common_format(kLogFormat) >= wanted && !planted(Fault::new_cluster_keeps_old_format);
}

std::int32_t OutcomeLog::common_format(std::int32_t presumed) const {
    std::int32_t common = std::min(replica_.ctx.log_format, replica_.reports.newest_format());
    for (const Peer& peer : standing_.peers().all()) {
        if (planted(Fault::format_begun_early)) continue;
        const std::int32_t stated = peer.status ? peer.status->log_format : 0;
        const bool has_reported = peer.status && peer.status->versions;
        common = std::min(common, has_reported ? stated : std::max(stated, presumed));
    }
    return common;
}

bool OutcomeLog::raise_format(std::int64_t timestamp) {
    const std::int32_t next = common_format();
    if (next < kBoundedWorkFormat || next <= format()) return begin_undoing(timestamp);
    if (!log_.append_fence(timestamp, next) ||
        !append(OutcomeEntry::Kind::format, {.value = next}, timestamp))
        return false;
    term_.format = next;
    term_.wants_snapshot = next == kChangesFormat && replica_.reports.is_logged();
    replica_.notify(fmt::format(
        "the log has format {} from here on, which earlier releases cannot read", next));
    return begin_undoing(timestamp);
}

bool OutcomeLog::begin_undoing(std::int64_t timestamp) {
    if (format() != kBoundedWorkFormat || term_.has_begun_undoing ||
        !replica_.reports.any(&OutcomeProgress::wants_undo_rule))
        return true;
    term_.has_begun_undoing =
        append(OutcomeEntry::Kind::undo_rule, {.value = kUndoRuleVersion}, timestamp).has_value();
    return term_.has_begun_undoing;
}

/// The entry is for offline replays. The snapshot keeps the next restart short.
bool OutcomeLog::log_undone_command() {
    const std::int64_t position = replica_.reports.unlogged_undo();
    if (position == 0 || position == term_.undone_position ||
        !append(OutcomeEntry::Kind::undone, {.value = position}))
        return false;
    term_.undone_position = position;
    term_.wants_snapshot = true;
    return true;
}

/// One batch is in flight at a time, so calls get their turn in between.
bool OutcomeLog::continue_backfill() {
    constexpr std::int64_t kRetryNs = 10 * kNanosPerSecond;
    const StoreProgress::Backfill backfill = replica_.reports.first().store.backfill;
    if (backfill == StoreProgress::Backfill::none ||
        term_.backfill_position > replica_.changes.covered_position() ||
        (backfill == StoreProgress::Backfill::failing &&
         replica_.now_ns() - term_.backfill_ns < kRetryNs))
        return false;
    const auto position = append(OutcomeEntry::Kind::backfill);
    term_.backfill_position = position.value_or(0);
    term_.backfill_ns = replica_.now_ns();
    return position.has_value();
}

bool OutcomeLog::log_program_limits(std::int64_t timestamp) {
    const OutcomeReports& reports = replica_.reports;
    const bool begins_calls = replica_.ctx.offers_calls && !is_logged() && !reports.is_used();
    term_.has_logged_program_limits = append(OutcomeEntry::Kind::limits,
                                             {.value = reports.vote().limits_digest,
                                              .detail = static_cast<std::uint8_t>(begins_calls),
                                              .data = reports.program_limits()},
                                             timestamp)
                                          .has_value();
    return term_.has_logged_program_limits;
}

void OutcomeLog::on_vote(const OutcomeVote& vote) {
    if (find_member(replica_.members(), vote.member_id) == nullptr ||
        vote.digests.size() != replica_.reports.vote().digests.size())
        return;
    Vote& stored = term_.votes[vote.member_id];
    // The confirmation that this member passes on needs time to arrive.
    if (vote.has_diverged > stored.fields.has_diverged) term_.split_since_ns.reset();
    stored = {
        vote, {{}, vote.confirmed, vote.member_id == replica_.ctx.member_id}, replica_.now_ns()};
    stored.fields.digests = {};
    for (std::size_t at = 0; at < vote.digests.size(); at += sizeof(OutcomeDigest))
        stored.witness.digests.push_back(load<OutcomeDigest>(vote.digests.data() + at));
    has_news_ = true;
}

int OutcomeLog::poll(bool is_stopping) {
    const OutcomeReports& reports = replica_.reports;
    if (std::exchange(seen_revision_, reports.revision()) != reports.revision()) {
        OutcomeVote own = reports.vote();
        own.member_id = replica_.ctx.member_id;
        own.is_holding = 0;
        on_vote(own);
    }
    if (std::exchange(was_stalled_, confirmations_.is_stalled()) != confirmations_.is_stalled())
        has_news_ = true;
    if (!std::exchange(has_news_, false) || !reports.are_complete()) return 0;
    // Plain messages and timers can emit events and run SQL before any call arrives.
    const bool wants_changes =
        !logs_changes() && common_format() >= kChangesFormat && replica_.may_append();
    const bool wants_undoing = awaits(kBoundedWorkFormat) && common_format() >= kBoundedWorkFormat;
    if ((wants_changes || (wants_undoing && replica_.may_append())) && is_logged())
        return raise_format(replica_.cluster_time()) ? 1 : 0;
    if (!is_logged())
        return (reports.has_events() || wants_changes) && find_obstacle().empty() &&
                       begin_format(replica_.cluster_time())
                   ? 1
                   : 0;
    if (!reports.is_logged()) return 0;
    // Keys and clients expire as the log's time passes, and refused callers may have given up.
    const auto now_ns = replica_.now_ns();
    if ((reports.full_tables() & (full_table::kKeys | full_table::kClients)) != 0 && !is_stopping &&
        replica_.may_append() && now_ns - term_.elapsed_at_ns >= kLongestPauseNs)
        static_cast<void>(append_elapsed(now_ns, replica_.cluster_time()));
    if (!reports.has_program_limits() && !term_.has_logged_program_limits &&
        have_all_voters_same_limits() && log_program_limits(replica_.cluster_time()))
        replica_.notify("every voter's program has the new limits, which are now in force");
    if (log_undone_command()) return 1;
    const std::int64_t pending = pending_end();
    return (pending == 0 ? end_window(is_stopping) : judge(pending)) ? 1 : 0;
}

bool OutcomeLog::have_all_voters_same_limits() const {
    const std::int64_t fresh_ns =
        replica_.now_ns() - kFreshVoteIntervals * replica_.ctx.leader_heartbeat_interval_ns;
    return std::ranges::all_of(replica_.voters(), [&](const ClusterMember& member) {
        const auto vote = term_.votes.find(member.id);
        return member.id == replica_.ctx.member_id ||
               (vote != term_.votes.end() && vote->second.arrival_ns >= fresh_ns &&
                vote->second.fields.limits_digest == replica_.reports.vote().limits_digest);
    });
}

/// Returns 0 once this member's services have read the verdict.
std::int64_t OutcomeLog::pending_end() const {
    const OutcomeVote& own = replica_.reports.vote();
    const std::int64_t end = std::max(term_.window_end, own.pending_end);
    return end > own.decided_end ? end : 0;
}

bool OutcomeLog::is_settled() const {
    return !is_logged() || (replica_.reports.is_logged() && pending_end() == 0 &&
                            replica_.reports.vote().has_open_outcomes == 0 &&
                            (logs_changes() || log_.position() == term_.settled_position));
}

bool OutcomeLog::end_window(bool is_stopping) {
    bool has_outcomes = false;
    bool is_awaited = confirmations_.is_stalled();
    for (const auto& [id, vote] : term_.votes) {
        if (vote.fields.decided_end != replica_.reports.vote().decided_end ||
            vote.fields.has_diverged != 0)
            continue;
        has_outcomes = has_outcomes || vote.fields.has_open_outcomes != 0;
        // A failure is logged at once, because a corrected program would not repeat it.
        is_awaited =
            is_awaited || vote.fields.is_holding != 0 || vote.fields.open_failure != kNoFailure;
    }
    const std::int64_t now_ns = replica_.now_ns();
    if (has_outcomes && !term_.open_since_ns) term_.open_since_ns = now_ns;
    const bool is_due = (is_awaited && has_outcomes) ||
                        now_ns - term_.open_since_ns.value_or(now_ns) >= kWindowNs ||
                        (is_stopping && !is_settled());
    const auto position = is_due ? append(OutcomeEntry::Kind::window_end) : std::nullopt;
    if (!position) return false;
    term_.window_end = *position;
    term_.open_since_ns.reset();
    term_.split_since_ns.reset();
    return true;
}

bool OutcomeLog::judge(std::int64_t window_end) {
    if (window_end == term_.judged_end) return false;
    term_.window_end = window_end;
    Hearing hearing{.quorum = planted(Fault::leader_outcomes_trusted)
                                  ? 1
                                  : rules::quorum_of(replica_.voters().size()),
                    .compares_details = !replica_.reports.any(&OutcomeProgress::ignores_details)};
    std::vector<Witness> witnesses;
    for (const ClusterMember& member : replica_.voters()) {
        const auto vote = term_.votes.find(member.id);
        const bool has_vote = vote != term_.votes.end();
        if ((has_vote && vote->second.fields.has_diverged != 0) ||
            (planted(Fault::leader_outcomes_trusted) && member.id != replica_.ctx.member_id))
            continue;
        ++hearing.sound_voters;
        if (has_vote && vote->second.fields.pending_end == window_end)
            witnesses.push_back(vote->second.witness);
    }
    const std::int64_t now_ns = replica_.now_ns();
    if (witnesses.size() >= std::min(hearing.quorum, hearing.sound_voters) && !term_.split_since_ns)
        term_.split_since_ns = now_ns;
    const std::int64_t waited_ns = now_ns - term_.split_since_ns.value_or(now_ns);
    hearing.have_marks_arrived = waited_ns >= replica_.ctx.leader_heartbeat_interval_ns;
    auto verdict = reach_verdict(witnesses, hearing);
    if (!verdict) return false;
    // Tern 1.1 may have to read this log, and cannot read a choice.
    if (verdict->agreement == Agreement::chosen && format() < kBoundedWorkFormat)
        verdict->agreement = hearing.compares_details ? Agreement::all : Agreement::decisions;
    const bool is_last_entry = log_.position() == window_end;
    const auto position = append(OutcomeEntry::Kind::verdict,
                                 {.value = window_end,
                                  .detail = std::to_underlying(verdict->agreement),
                                  .data = std::as_bytes(std::span(verdict->witness->digests))});
    if (!position) return false;
    term_.judged_end = window_end;
    if (is_last_entry) term_.settled_position = *position;
    return true;
}

bool OutcomeLog::take_snapshot_request() {
    // After this snapshot, no restart has to run the service's earlier entries again.
    if (std::exchange(term_.wants_snapshot, false)) return true;
    // A member whose fault persists asks again after each repair, so the delay grows.
    const std::int64_t now_ns = replica_.now_ns();
    const auto wants_one = [&](const auto& each) {
        const Vote& vote = each.second;
        return vote.fields.wanted_snapshot > 0 &&
               now_ns - vote.arrival_ns < replica_.ctx.leader_heartbeat_timeout_ns &&
               vote.fields.wanted_snapshot > replica_.latest_snapshot_position();
    };
    // That must not last long while all responses wait for the repair.
    if (confirmations_.is_stalled())
        term_.next_snapshot_ns = std::min(term_.next_snapshot_ns, now_ns + kNanosPerSecond);
    if (now_ns < term_.next_snapshot_ns || std::ranges::none_of(term_.votes, wants_one))
        return false;
    term_.next_snapshot_ns = now_ns + term_.snapshot_delay.next(now_ns);
    replica_.notify("taking a snapshot, from which a member with other outcomes can repair itself");
    return true;
}

ChangeAnswer OutcomeLog::set_limit(const ControlRequest& request) {
    const auto limit = static_cast<std::size_t>(request.number);
    const std::int64_t value = parse_size(request.endpoints).value_or(-1);
    if (!is_valid_limit(limit, value))
        return {ChangeState::refused, "its release of Tern does not know this limit or value"};
    if (const auto obstacle = is_logged() ? "" : find_obstacle(); !obstacle.empty()) {
        return {ChangeState::refused,
                fmt::format("the log cannot record limits, because {}", obstacle)};
    }
    const OutcomeProgress& progress = replica_.reports.first();
    if (limit == kEventBytesLimit && progress.limits[limit] == 0)
        return {ChangeState::refused, "the service has no events"};
    if (request.id != term_.request_id) {
        const auto position =
            is_logged() || begin_format(replica_.cluster_time())
                ? append(OutcomeEntry::Kind::limit_change,
                         {.value = value, .detail = static_cast<std::uint8_t>(limit)})
                : std::nullopt;
        if (!position) return {ChangeState::waiting, "the log is busy"};
        term_.request_id = request.id;
        term_.request_position = *position;
    }
    if (progress.limits_position < term_.request_position)
        return {ChangeState::waiting, "the service has not applied the change yet"};
    return {ChangeState::done, std::to_string(progress.limits[limit])};
}

}  // namespace tern::cluster
