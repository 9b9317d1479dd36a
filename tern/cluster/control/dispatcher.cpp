#include "tern/cluster/control/dispatcher.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/call_limits.hpp"

namespace tern::cluster {
namespace {

constexpr std::size_t kMaxKnownRequests = 32;
constexpr std::int64_t kLastAnswerNs = 500 * kNanosPerMilli;

/// In the order of Operation.
constexpr std::array<std::string_view, 17> kOperationTexts{"raise the cluster's level",
                                                           "add member {0} ({1:.200})",
                                                           "promote member {0}",
                                                           "remove member {0}",
                                                           "take a snapshot",
                                                           "transfer the leadership to member {0}",
                                                           "suspend the cluster",
                                                           "resume the cluster",
                                                           "shut the cluster down",
                                                           "abort the cluster",
                                                           "raise the service version to {0}",
                                                           "move member {0} to {1:.200}",
                                                           "set {2} to {1:.200}",
                                                           "try the schema of service version {0}",
                                                           "revoke {1:.255}",
                                                           "erase the history",
                                                           "forget the backup {1:.255}"};

std::string describe_action(Operation operation, std::int64_t number, std::string_view text = {}) {
    const auto limit = static_cast<std::size_t>(number);
    return fmt::format(fmt::runtime(kOperationTexts.at(std::to_underlying(operation))), number,
                       text, limit < kLimits.size() ? kLimits.at(limit).name : "an unknown limit");
}

ChangeAnswer refuse_while_suspended() {
    return {ChangeState::refused, "the cluster is suspended. Run `tern cluster-tool DIR resume`"};
}

}  // namespace

ChangeAnswer ControlDispatcher::on_request(const ControlRequest& request, std::string_view caller) {
    if (std::to_underlying(request.operation) >= kOperationTexts.size())
        return {ChangeState::refused, "its release of Tern does not know this request"};
    Known& known = recall(request, caller);
    const LeaderFacts facts = leader_.facts();
    switch (request.operation) {
        case Operation::snapshot:
            return snapshot(known, facts);
        case Operation::transfer:
            return leader_.transfer(request.number);
        case Operation::suspend:
            return pause(known, ControlToggle::suspend, facts);
        case Operation::resume:
            return pause(known, ControlToggle::resume, facts);
        case Operation::shutdown:
            return stop(known, ControlToggle::shutdown, facts);
        case Operation::abort:
            return stop(known, ControlToggle::abort, facts);
        case Operation::raise_version:
        case Operation::try_version:
            return leader_.raise_version(request);
        case Operation::set_limit:
            return leader_.set_limit(request);
        case Operation::revoke:
            return leader_.revoke(request.endpoints);
        case Operation::erase:
            return leader_.erase(request.id);
        case Operation::forget_backup:
            return leader_.forget_backup(request.endpoints);
        default:
            return leader_.change_membership(request);
    }
}

void ControlDispatcher::on_counter(Operation operation, std::int64_t number) {
    leader_.log("a tool on this machine asks to " + describe_action(operation, number));
}

void ControlDispatcher::on_toggle(ControlToggle toggle) {
    switch (toggle) {
        case ControlToggle::suspend:
            return on_counter(Operation::suspend);
        case ControlToggle::resume:
            return on_counter(Operation::resume);
        case ControlToggle::snapshot:
        case ControlToggle::standby_snapshot:
            return on_counter(Operation::snapshot);
        case ControlToggle::shutdown:
            return on_counter(Operation::shutdown);
        case ControlToggle::abort:
            return on_counter(Operation::abort);
        case ControlToggle::inactive:
        case ControlToggle::neutral:
            return;
    }
}

ControlDispatcher::Known& ControlDispatcher::recall(const ControlRequest& request,
                                                    std::string_view caller) {
    auto line = fmt::format("{} asks to {}; request {:x}", caller,
                            describe_action(request.operation, request.number, request.endpoints),
                            static_cast<std::uint64_t>(request.id));
    if (const auto found = std::ranges::find(known_, line, &Known::line); found != known_.end())
        return *found;
    if (known_.size() == kMaxKnownRequests) known_.pop_front();
    leader_.log(line);
    return known_.emplace_back(std::move(line), leader_.facts().commit_position);
}

ChangeAnswer ControlDispatcher::start(Known& known, ControlToggle toggle,
                                      const LeaderFacts& facts) {
    if (facts.state == ModuleState::suspended && toggle != ControlToggle::resume)
        return refuse_while_suspended();
    known.is_started =
        known.is_started || (is_honoured(toggle, facts.state) && leader_.set_toggle(toggle));
    return {ChangeState::waiting,
            known.is_started ? "it is in progress" : "the leader is busy with another request"};
}

ChangeAnswer ControlDispatcher::snapshot(Known& known, const LeaderFacts& facts) {
    if (facts.snapshot_position >= known.commit_position)
        return {ChangeState::done, std::to_string(facts.snapshot_position)};
    if (known.is_started && !facts.is_toggle_pending && facts.state == ModuleState::active)
        return {ChangeState::refused,
                "the snapshot failed. For the cause, run `tern errors` on the leader"};
    return start(known, ControlToggle::snapshot, facts);
}

ChangeAnswer ControlDispatcher::pause(Known& known, ControlToggle toggle,
                                      const LeaderFacts& facts) {
    const bool is_suspended = facts.state == ModuleState::suspended;
    if (is_suspended != (toggle == ControlToggle::suspend)) return start(known, toggle, facts);
    // The log grows again after a resume, and its first new entry is the resume itself.
    const bool is_committed = facts.commit_position >= facts.end_position ||
                              (!is_suspended && facts.commit_position > known.commit_position);
    known.is_started = true;  // A late repetition must not undo the next request.
    return is_committed ? ChangeAnswer{ChangeState::done}
                        : ChangeAnswer{ChangeState::waiting, "it is not committed yet"};
}

ChangeAnswer ControlDispatcher::stop(Known& known, ControlToggle toggle, const LeaderFacts& facts) {
    is_stop_awaited_ = true;
    if (known.is_started && planted(Fault::stop_not_awaited)) return {ChangeState::done};
    if (facts.state != ModuleState::terminating) return start(known, toggle, facts);
    if (toggle == ControlToggle::shutdown && facts.snapshot_position < facts.end_position) {
        return {ChangeState::refused,
                "the cluster is stopping without a snapshot, so its next start replays the log"};
    }
    return {ChangeState::done};
}

bool ControlDispatcher::may_exit(std::int64_t now_ns) {
    if (!exit_ns_) exit_ns_ = now_ns + (is_stop_awaited_ ? kLastAnswerNs : 0);
    return now_ns >= *exit_ns_;
}

}  // namespace tern::cluster
