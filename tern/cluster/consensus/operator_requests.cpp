#include "tern/cluster/consensus/operator_requests.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/cluster/consensus/control_toggle.hpp"

namespace tern::cluster {
namespace {

constexpr std::size_t kMaxLoggedRequests = 32;
constexpr std::string_view kSuspendedText =
    "the cluster is suspended. Run `tern cluster-tool DIR resume` on the leader";

std::string describe_request(const OperatorRequest& request) {
    switch (static_cast<OperatorAction>(request.action)) {
        case OperatorAction::raise_level:
            return "raise the cluster's level";
        case OperatorAction::add:
            return fmt::format("add member {} ({:.200})", request.member_id, request.endpoints);
        case OperatorAction::promote:
            return fmt::format("promote member {}", request.member_id);
        case OperatorAction::remove:
            return fmt::format("remove member {}", request.member_id);
        case OperatorAction::snapshot:
            return "take a snapshot";
        case OperatorAction::transfer:
            break;
    }
    return fmt::format("transfer the leadership to member {}", request.member_id);
}

}  // namespace

ChangeAnswer OperatorRequests::on_request(const OperatorRequest& request,
                                          const PeerIdentity& caller) {
    const auto action = static_cast<OperatorAction>(request.action);
    if (action > OperatorAction::transfer)
        return {ChangeState::refused, "its release of Tern does not know this request"};
    log_once(request, caller);
    if (action == OperatorAction::snapshot) return snapshot(request.position);
    if (action == OperatorAction::transfer) return transfer(request.member_id);
    return changes_.on_request({.correlation_id = request.correlation_id,
                                .member_id = request.member_id,
                                .change = request.action,
                                .endpoints = request.endpoints});
}

void OperatorRequests::log_once(const OperatorRequest& request, const PeerIdentity& caller) {
    auto line =
        fmt::format("{} asks to {}; request {:x}", caller.describe(), describe_request(request),
                    static_cast<std::uint64_t>(request.correlation_id));
    if (std::ranges::count(logged_, line) > 0) return;
    if (logged_.size() == kMaxLoggedRequests) logged_.pop_front();
    core_.notify(logged_.emplace_back(std::move(line)));
}

ChangeAnswer OperatorRequests::snapshot(std::int64_t position) {
    const auto latest = core_.files.recording_log().latest_snapshots(core_.ctx.service_count);
    if (!latest.empty() && latest.front().log_position >= position)
        return {ChangeState::done, std::to_string(latest.front().log_position)};
    if (core_.state() == ModuleState::suspended)
        return {ChangeState::refused, std::string(kSuspendedText)};
    if (core_.state() == ModuleState::active && core_.published_position().value() >= position) {
        (void)core_.counters.at(ModuleCounter::control_toggle)
            .compare_and_set(std::to_underlying(ControlToggle::neutral),
                             std::to_underlying(ControlToggle::snapshot));
    }
    return {ChangeState::waiting, "the snapshot is in progress"};
}

ChangeAnswer OperatorRequests::transfer(std::int32_t member_id) {
    if (member_id == core_.ctx.member_id) return {ChangeState::done};
    const auto* const target = find_member(core_.members, member_id);
    if (target == nullptr || target->is_learner)
        return {ChangeState::refused, fmt::format("the cluster has no voter {}", member_id)};
    if (core_.ctx.appointed_leader_id != -1)
        return {ChangeState::refused, "aeron.cluster.appointed.leader.id is set"};
    if (core_.state() == ModuleState::suspended)
        return {ChangeState::refused, std::string(kSuspendedText)};
    if (core_.standing.is_diverged(target->id))
        return {ChangeState::refused,
                fmt::format("the state of member {} has diverged", member_id)};
    if (!core_.keeps_up(*target))
        return {ChangeState::waiting, fmt::format("member {} is down or behind", member_id)};
    (void)core_.counters.at(ModuleCounter::successor).compare_and_set(-1, member_id);
    return {ChangeState::waiting, "the transfer is in progress"};
}

}  // namespace tern::cluster
