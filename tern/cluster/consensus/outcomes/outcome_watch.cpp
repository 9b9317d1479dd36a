#include "tern/cluster/consensus/outcomes/outcome_watch.hpp"
#include "tern/cluster/consensus/condition/peer_condition.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace tern::cluster {
namespace {

/// The leader waits for one heartbeat timeout before it decides without the missing votes.
constexpr std::int64_t kTimeoutsToConfirm = 2;

std::string describe_window(const OutcomeDifference& difference) {
    return fmt::format("for the entries after position {} and up to {}", difference.begin,
                       difference.end);
}

}  // namespace

/// A member that joined with an empty directory has no log before its installed snapshot.
void OutcomeWatch::on_started(std::int64_t log_start, std::int64_t log_end) {
    const std::int64_t installed = standing_.state().installed_position;
    was_repaired_ = log_start < installed && installed == replica_.latest_snapshot_position();
    log_end_at_start_ = log_end;
}

int OutcomeWatch::poll() {
    const OutcomeReports& reports = replica_.reports;
    if (std::exchange(seen_revision_, reports.revision()) == reports.revision() ||
        !reports.is_logged())
        return 0;
    review();
    return send_vote();
}

/// Other decisions always take a member out of service. Other details do so only for one repair,
/// and only while the cluster can spare the member, because some programs' replies always differ.
void OutcomeWatch::review() {
    const auto& [decisions, details, disputed_end] = replica_.reports.findings();
    if (decisions) stop_if_alone(decisions);
    const bool is_diverged = decisions || (details && !was_repaired_ && can_step_aside());
    // A fixed position lets the repair finish although new windows keep differing.
    std::int64_t position = standing_.repair_position();
    if (position == 0 || replica_.is_electing())
        position = std::max(decisions.last_end, details.last_end);
    standing_.set_outcomes(decisions ? OtherOutcomes::decisions
                           : details ? OtherOutcomes::details
                                     : OtherOutcomes::none,
                           is_diverged ? position : 0);
    const bool is_overdue = is_verdict_overdue();
    const bool do_members_differ = details || disputed_end == decided_end_;
    announce(is_diverged         ? OutcomeCondition::diverged
             : is_overdue        ? OutcomeCondition::unconfirmed
             : do_members_differ ? OutcomeCondition::differing
                                 : OutcomeCondition::agreed);
}

bool OutcomeWatch::is_fresh(const Peer& peer) const {
    return peer.status && peer.status->identity == standing_.state().identity &&
           replica_.now_ns() - peer.status->asked_ns < replica_.ctx.leader_heartbeat_timeout_ns;
}

/// If several members differ, the one with the lowest id goes first.
bool OutcomeWatch::can_step_aside() const {
    std::size_t serving = 0;
    bool has_source = false;
    for (const Peer& peer : standing_.peers().all()) {
        if (!is_fresh(peer)) continue;
        const PeerStatus& status = *peer.status;
        const auto condition = condition_of(status);
        has_source = has_source || condition.may(rules::Permission::vouch);
        const bool is_or_will_be_sound =
            !condition.has(rules::flaw::kDiverged) ||
            (status.other_outcomes == OtherOutcomes::details && peer.id > replica_.ctx.member_id);
        if (!peer.is_learner && status.testimony.standing == rules::Standing::voter &&
            is_or_will_be_sound)
            ++serving;
    }
    return has_source && serving >= standing_.peers().quorum();
}

void OutcomeWatch::stop_if_alone(const OutcomeDifference& difference) const {
    const auto has_diverged = [&](const Peer& peer) {
        return peer.is_learner ||
               (is_fresh(peer) && peer.status->other_outcomes == OtherOutcomes::decisions);
    };
    if (!std::ranges::all_of(standing_.peers().all(), has_diverged)) return;
    throw fatal_error(fmt::format(
        "this program computes other outcomes than callers were given {}, and no voter has the "
        "recorded state. Nothing was changed. Either start the previous program, run `tern "
        "cluster-tool DIR snapshot` and start this one again, or accept the new outcomes: start "
        "with -Dtern.cluster.accept.outcomes.until={} and take a snapshot",
        describe_window(difference),
        std::max(log_end_at_start_, replica_.commit_position().value())));
}

bool OutcomeWatch::is_verdict_overdue() {
    const OutcomeVote& vote = replica_.reports.vote();
    const bool has_advanced = std::exchange(decided_end_, vote.decided_end) != vote.decided_end;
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
    const auto& [decisions, details, disputed_end] = replica_.reports.findings();
    std::string where;
    if (decisions) {
        where =
            "The status of a call, an exception or an event differs " + describe_window(decisions);
    } else if (details) {
        where = "A reply, a timer or an offered message differs " + describe_window(details);
    } else if (condition == OutcomeCondition::differing) {
        where =
            fmt::format("No quorum agrees on the window that ends at position {}", disputed_end);
    } else {
        where = fmt::format("The last verdict reaches to position {}", decided_end_);
    }
    replica_.errors.event(fmt::format("{}. {}", describe_outcomes(condition), where),
                          Severity::error);
}

/// A vote is repeated while the leader may need it, because a message can be lost.
int OutcomeWatch::send_vote() {
    const auto* leader = find_member(replica_.members, replica_.leader_id());
    if (leader == nullptr || leader->id == replica_.ctx.member_id) return 0;
    OutcomeVote vote = replica_.reports.vote();
    vote.member_id = replica_.ctx.member_id;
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
