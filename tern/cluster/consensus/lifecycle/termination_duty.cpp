#include "tern/cluster/consensus/lifecycle/termination_duty.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/assert.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

namespace {
/// A member that is alive but makes no progress is awaited for this many termination timeouts.
constexpr std::int64_t kMaxTimeoutsWithoutProgress = 30;
}  // namespace

void TerminationDuty::begin() {
    pending_ = Pending{core_.term(), core_.published_position()};
    start_timeout(core_.now_ns());
    for (auto& member : core_.reporting_members()) member.has_terminated = false;
    told_ns_ = 0;
    progress_ns_ = core_.now_ns();
    tell_others();
}

void TerminationDuty::stop_work() {
    TERN_ASSERT(pending_.has_value(), "a member terminates only on request");
    core_.begin_termination();
}

/// Again and again: a message may be lost, and hearing it twice does no harm.
int TerminationDuty::tell_others() {
    const auto now_ns = core_.now_ns();
    if (told_ns_ != 0 && now_ns - told_ns_ < core_.ctx.leader_heartbeat_interval_ns) return 0;
    told_ns_ = now_ns;
    for (const auto& member : core_.members()) {
        if (member.has_terminated || member.id == core_.ctx.member_id) continue;
        core_.send(member, msg::TerminationPosition{.leadership_term_id = pending_->term.value(),
                                                    .log_position = pending_->position.value()});
    }
    return 1;
}

void TerminationDuty::on_ack(const msg::TerminationAck& ack) {
    const bool is_ours = core_.role() == Role::leader && pending_ &&
                         ack.leadership_term_id == pending_->term.value() &&
                         ack.log_position >= pending_->position.value();
    auto* member = find_member(core_.reporting_members(), ack.member_id);
    if (is_ours && member != nullptr) member->has_terminated = true;
}

bool TerminationDuty::on_position(const msg::TerminationPosition& message) {
    const rules::Term term(message.leadership_term_id);
    if (core_.is_electing() && term >= core_.term() && !core_.terms.may_follow(term)) {
        const auto now_ns = core_.now_ns();
        if (now_ns - std::exchange(stranded_until_ns_, now_ns) >
            core_.ctx.termination_timeout_ns / 4)
            stranded_since_ns_ = now_ns;
    }
    const bool is_from_leader =
        core_.role() == Role::follower && rules::Term(message.leadership_term_id) == core_.term();
    if (!is_from_leader || core_.state() == ModuleState::terminating) return false;
    pending_ = Pending{core_.term(), rules::Position(message.log_position)};
    return true;
}

/// A leader repeats its request only once the final position is committed. The wait gives a
/// majority that has not heard of it the time to elect another leader.
void TerminationDuty::leave_if_stranded() {
    if (stranded_until_ns_ - stranded_since_ns_ <= core_.ctx.termination_timeout_ns / 2) return;
    core_.errors.event(std::string(kStrandedText));
    throw AgentTermination("expected termination", true);
}

bool TerminationDuty::is_reached() const {
    return core_.role() == Role::follower && pending_ && core_.may_apply() &&
           core_.commit_position() >= pending_->position;
}

int TerminationDuty::work() {
    auto& termination = *pending_;
    if (!termination.are_services_done) check_services_gone();
    const int told = core_.role() == Role::leader ? tell_others() : 0;
    if (!termination.are_services_told) {
        termination.are_services_told =
            core_.services.termination_position(termination.position.value());
        return termination.are_services_told ? 1 : told;
    }
    if (!termination.are_services_done) {
        if (!core_.acks.is_reached(termination.position.value())) return told;
        (void)core_.acks.take();
        termination.are_services_done = true;
    }
    if (core_.role() == Role::leader) {
        if (!have_others_ended()) return told;
        tell_of_missing_members();
    }
    leave();
}

bool TerminationDuty::have_others_ended() {
    std::uint64_t sum = 0;
    for (const auto& member : core_.members()) {
        sum += static_cast<std::uint64_t>(member.progress.match().value());
    }
    if (std::exchange(members_position_sum_, sum) != sum) progress_ns_ = core_.now_ns();
    return std::ranges::none_of(core_.members(),
                                [&](const ClusterMember& member) { return is_awaited(member); });
}

/// A member that lags needs this leader and its archive to reach the final position.
bool TerminationDuty::is_awaited(const ClusterMember& member) const {
    if (member.has_terminated || member.id == core_.ctx.member_id) return false;
    const auto now_ns = core_.now_ns();
    if (now_ns < pending_->deadline_ns || core_.is_in_snapshot_grace()) return true;
    const auto timeout_ns = core_.ctx.termination_timeout_ns;
    // One that keeps asking for votes has promised a later term, and may not follow this leader.
    const auto request = vote_request_ns_.find(member.id);
    if (request != vote_request_ns_.end() && now_ns - request->second < timeout_ns) return false;
    return member.is_active(now_ns, timeout_ns) &&
           (now_ns - progress_ns_) / kMaxTimeoutsWithoutProgress < timeout_ns;
}

void TerminationDuty::tell_of_missing_members() {
    for (const auto& member : core_.members()) {
        if (member.has_terminated || member.id == core_.ctx.member_id) continue;
        core_.errors.event(fmt::format("member {}{} within {} ms", member.id, kNotAcknowledged,
                                       core_.ctx.termination_timeout_ns / kNanosPerMilli));
    }
}

/// A service goes after its ack, which may still be unread; one that went without it is lost.
void TerminationDuty::check_services_gone() {
    if (!core_.is_control_drained()) return;
    for (const auto service_id : pending_->services_gone) {
        if (core_.acks.has_ack_of(service_id)) continue;
        core_.terminate_unexpectedly(service_has_gone(service_id));
    }
}

void TerminationDuty::leave() {
    const auto& termination = *pending_;
    if (const auto* leader = find_member(core_.members(), core_.leader_id());
        leader != nullptr && core_.role() == Role::follower) {
        core_.send(*leader, msg::TerminationAck{.leadership_term_id = termination.term.value(),
                                                .log_position = termination.position.value(),
                                                .member_id = core_.ctx.member_id});
    }
    core_.files.recording_log().commit_log_position(core_.term().value(),
                                                    termination.position.value());
    core_.files.recording_log().force();
    core_.close();
    throw AgentTermination("expected termination", true);
}

}  // namespace tern::cluster
