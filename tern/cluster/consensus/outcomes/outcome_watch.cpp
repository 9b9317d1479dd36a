#include "tern/cluster/consensus/outcomes/outcome_watch.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace tern::cluster {
namespace {

constexpr std::int64_t kTimeoutsToConfirm = 2;

std::string describe_window(const OutcomeDifference& difference) {
    return fmt::format("for the entries after position {} and up to {}", difference.begin,
                       difference.end);
}

}  // namespace

int OutcomeWatch::poll() {
    const OutcomeReports& reports = replica_.reports;
    if (std::exchange(seen_revision_, reports.revision()) == reports.revision() ||
        !reports.is_logged())
        return 0;
    review();
    return send_vote();
}

void OutcomeWatch::review() {
    const OutcomeLedger::Findings& findings = replica_.reports.findings();
    if (findings.outcomes) stop_if_alone(findings);
    // A fixed position lets the repair finish although new windows keep differing.
    std::int64_t position = standing_.repair_position();
    if (position == 0 || replica_.is_electing()) position = findings.outcomes.last_end;
    standing_.set_outcomes(findings.outcomes ? OtherOutcomes::decisions : OtherOutcomes::none,
                           findings.outcomes ? position : 0);
    const bool is_overdue = is_confirmation_overdue();
    const bool is_disputed = findings.disputed_end == replica_.reports.vote().decided_end &&
                             replica_.reports.vote().is_holding != 0;
    announce(findings.outcomes ? OutcomeCondition::diverged
             : is_overdue      ? OutcomeCondition::unconfirmed
             : is_disputed     ? OutcomeCondition::differing
                               : OutcomeCondition::agreed);
}

bool OutcomeWatch::is_fresh(const Peer& peer) const {
    return peer.status && peer.status->identity == standing_.state().identity &&
           replica_.now_ns() - peer.status->asked_ns < replica_.ctx.leader_heartbeat_timeout_ns;
}

void OutcomeWatch::stop_if_alone(const OutcomeLedger::Findings& findings) const {
    const auto has_diverged = [&](const Peer& peer) {
        return peer.is_learner ||
               (is_fresh(peer) && peer.status->other_outcomes == OtherOutcomes::decisions);
    };
    if (!std::ranges::all_of(standing_.peers().all(), has_diverged)) return;
    throw fatal_error(fmt::format(
        "this program computes other outcomes than callers were given {}, and no voter has the "
        "recorded state. Nothing was changed. Either start the previous program, run `tern "
        "cluster-tool DIR snapshot` and start this one again, or accept the new outcomes: start "
        "with -Dtern.cluster.accept.outcomes.until={} and take a snapshot{}",
        describe_window(findings.outcomes),
        std::max(log_end_at_start_, replica_.commit_position().value()),
        findings.details == findings.outcomes
            ? ". If its replies are meant to vary, declare replies_depend_on_member instead"
            : ""));
}

bool OutcomeWatch::is_confirmation_overdue() {
    const OutcomeVote& vote = replica_.reports.vote();
    const bool has_advanced =
        std::exchange(confirmed_, replica_.reports.confirmed()) != replica_.reports.confirmed();
    if (has_advanced || !replica_.may_apply() || replica_.is_electing() || vote.is_holding == 0)
        confirmed_ns_ = replica_.now_ns();
    return replica_.now_ns() - confirmed_ns_ >
           kTimeoutsToConfirm * replica_.ctx.leader_heartbeat_timeout_ns;
}

/// Each condition is logged once, because it can come and go with every window.
void OutcomeWatch::announce(OutcomeCondition condition) {
    replica_.counters.set(ModuleCounter::outcomes, std::to_underlying(condition));
    if (!replica_.is_electing() && !replica_.reports.has_program_limits() &&
        !std::exchange(has_announced_limits_, true)) {
        replica_.notify(
            "this program has other limits than the log. They take effect once every voter's "
            "program has them; `tern status` shows the limits in force");
    }
    const unsigned bit = 1U << std::to_underlying(condition);
    if (condition == OutcomeCondition::agreed ||
        (std::exchange(announced_, announced_ | bit) & bit) != 0)
        return;
    const auto& [outcomes, details, disputed_end] = replica_.reports.findings();
    std::string where;
    if (outcomes && outcomes.end == details.end) {
        where = "A reply, a timer or an offered message differs " + describe_window(outcomes);
    } else if (outcomes) {
        where =
            "The status of a call, an exception or an event differs " + describe_window(outcomes);
    } else if (condition == OutcomeCondition::differing) {
        where =
            fmt::format("No quorum agrees on the window that ends at position {}", disputed_end);
    } else {
        where = fmt::format("They are confirmed up to position {}", confirmed_);
    }
    replica_.errors.event(fmt::format("{}. {}", describe_outcomes(condition), where),
                          Severity::error);
}

/// A vote is repeated while the leader may need it, because a message can be lost.
int OutcomeWatch::send_vote() {
    const auto* leader = find_member(replica_.members(), replica_.leader_id());
    if (leader == nullptr || leader->id == replica_.ctx.member_id) return 0;
    OutcomeVote vote = replica_.reports.vote();
    vote.member_id = replica_.ctx.member_id;
    vote.is_holding = confirmations_.is_stalled() ? 1 : 0;
    if (standing_.repair_position() > 0 && !replica_.is_electing()) {
        vote.wanted_snapshot =
            std::max(standing_.repair_position(), replica_.latest_snapshot_position());
    }
    const bool is_needed = vote.pending_end != 0 || vote.has_open_outcomes != 0 ||
                           standing_.repair_position() > 0 ||
                           !replica_.reports.has_program_limits();
    encode_into(vote_, vote);
    const std::int64_t now_ns = replica_.now_ns();
    const bool is_new = vote_ != sent_ || sent_term_ != replica_.term();
    if (!(is_new || (is_needed && now_ns >= repeat_ns_)) || !links_->send(*leader, vote)) return 0;
    sent_ = vote_;
    sent_term_ = replica_.term();
    repeat_ns_ = now_ns + replica_.ctx.leader_heartbeat_interval_ns;
    return 1;
}

}  // namespace tern::cluster
