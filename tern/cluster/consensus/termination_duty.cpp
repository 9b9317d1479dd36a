#include "tern/cluster/consensus/termination_duty.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

namespace {
/// A member that is alive but makes no progress is awaited for this many termination timeouts.
constexpr std::int64_t kMaxTimeoutsWithoutProgress = 30;
}  // namespace

void TerminationDuty::begin() {
    core_.termination =
        Termination{.position = core_.log_publisher.position(),
                    .deadline_ns = core_.now_ns() + core_.ctx.termination_timeout_ns,
                    .leadership_term_id = core_.leadership_term_id};
    for (auto& member : core_.members) member.has_terminated = false;
    told_ns_ = 0;
    progress_ns_ = core_.now_ns();
    tell_others();
}

/// Again and again: a message may be lost, and hearing it twice does no harm.
int TerminationDuty::tell_others() {
    const auto now_ns = core_.now_ns();
    if (told_ns_ != 0 && now_ns - told_ns_ < core_.ctx.leader_heartbeat_interval_ns) return 0;
    told_ns_ = now_ns;
    for (const auto& member : core_.members) {
        if (member.has_terminated || member.id == core_.ctx.member_id) continue;
        core_.send(member, msg::TerminationPosition{
                               .leadership_term_id = core_.termination->leadership_term_id,
                               .log_position = core_.termination->position});
    }
    return 1;
}

void TerminationDuty::on_ack(const msg::TerminationAck& ack) {
    const bool is_ours = core_.role == Role::leader && core_.termination &&
                         ack.leadership_term_id == core_.termination->leadership_term_id &&
                         ack.log_position >= core_.termination->position;
    auto* member = find_member(core_.members, ack.member_id);
    if (is_ours && member != nullptr) member->has_terminated = true;
}

void TerminationDuty::on_position(const msg::TerminationPosition& message) {
    const bool is_from_leader =
        core_.role == Role::follower && message.leadership_term_id == core_.leadership_term_id;
    if (!is_from_leader || core_.state == ModuleState::terminating) return;
    core_.time_of_last_log_update_ns = core_.now_ns();
    core_.termination = Termination{.position = message.log_position,
                                    .leadership_term_id = message.leadership_term_id};
}

bool TerminationDuty::is_reached() const {
    return core_.role == Role::follower && core_.termination && core_.may_apply() &&
           core_.commit_position >= core_.termination->position;
}

bool TerminationDuty::is_irrevocable() const {
    if (!core_.termination) return false;
    const auto position = core_.termination->position;
    if (core_.commit_position >= position) return true;
    return core_.role == Role::follower && core_.follower_log != nullptr &&
           !core_.follower_log->image()->is_closed() &&
           std::min(core_.notified_commit_position(), core_.followed_position) >= position;
}

int TerminationDuty::work() {
    auto& termination = *core_.termination;
    if (!termination.are_services_done) check_services_gone();
    const int told = core_.role == Role::leader ? tell_others() : 0;
    if (!termination.are_services_told) {
        termination.are_services_told = core_.services.termination_position(termination.position);
        return termination.are_services_told ? 1 : told;
    }
    if (!termination.are_services_done) {
        if (!core_.acks.is_reached(termination.position)) return told;
        (void)core_.acks.take();
        termination.are_services_done = true;
    }
    if (core_.role == Role::leader) {
        if (!have_others_ended()) return told;
        tell_of_missing_members();
    }
    leave();
}

bool TerminationDuty::have_others_ended() {
    std::uint64_t sum = 0;
    for (const auto& member : core_.members) {
        sum += static_cast<std::uint64_t>(member.progress.match().value());
    }
    if (std::exchange(members_position_sum_, sum) != sum) progress_ns_ = core_.now_ns();
    return std::ranges::none_of(core_.members,
                                [&](const ClusterMember& member) { return is_awaited(member); });
}

/// A member that lags needs this leader and its archive to reach the final position.
bool TerminationDuty::is_awaited(const ClusterMember& member) const {
    if (member.has_terminated || member.id == core_.ctx.member_id) return false;
    const auto now_ns = core_.now_ns();
    if (now_ns < core_.termination->deadline_ns || core_.is_in_snapshot_grace()) return true;
    const auto timeout_ns = core_.ctx.termination_timeout_ns;
    // One that keeps asking for votes has promised a later term, and may not follow this leader.
    const auto request = vote_request_ns_.find(member.id);
    if (request != vote_request_ns_.end() && now_ns - request->second < timeout_ns) return false;
    return member.is_active(now_ns, timeout_ns) &&
           (now_ns - progress_ns_) / kMaxTimeoutsWithoutProgress < timeout_ns;
}

void TerminationDuty::tell_of_missing_members() {
    for (const auto& member : core_.members) {
        if (member.has_terminated || member.id == core_.ctx.member_id) continue;
        core_.errors.event(fmt::format("member {}{} within {} ms", member.id, kNotAcknowledged,
                                       core_.ctx.termination_timeout_ns / kNanosPerMilli));
    }
}

/// A service goes after its ack, which may still be unread; one that went without it is lost.
void TerminationDuty::check_services_gone() {
    if (!core_.is_control_drained) return;
    for (const auto service_id : core_.termination->services_gone) {
        if (core_.acks.has_ack_of(service_id)) continue;
        core_.terminate_unexpectedly(service_has_gone(service_id));
    }
}

void TerminationDuty::leave() {
    const auto& termination = *core_.termination;
    if (const auto* leader = find_member(core_.members, core_.leader_member_id);
        leader != nullptr && core_.role == Role::follower) {
        core_.send(*leader,
                   msg::TerminationAck{.leadership_term_id = termination.leadership_term_id,
                                       .log_position = termination.position,
                                       .member_id = core_.ctx.member_id});
    }
    core_.files.recording_log().commit_log_position(core_.leadership_term_id, termination.position);
    core_.files.recording_log().force();
    core_.set_state(ModuleState::closed);
    throw AgentTermination("expected termination", true);
}

}  // namespace tern::cluster
