#include "lab/sim/checkers/call_outcomes.hpp"

#include <fmt/format.h>

namespace tern::sim {
namespace {

std::string about_call(CommandId id, std::string_view what) {
    return fmt::format("command {} of client {} {}", id.number, id.client, what);
}

}  // namespace

auto CallOutcomeChecker::advance(State& state, std::int32_t member, std::int64_t position,
                                 CommandId id, bool is_wrong) -> Finding {
    for (const State other : steps_.at(state).next) {
        const Step& step = steps_[other];
        if (step.id == id && step.position == position) {
            if (step.is_wrong != is_wrong) continue;
            state = other;
            return std::nullopt;
        }
        if (failing_.contains(position < step.position ? id : step.id)) continue;
        return about_call(
            id, fmt::format(
                    "reaches member {} at {}, but the same state got command {} of client {} at {}",
                    member, position, step.id.number, step.id.client, step.position));
    }
    const State added = steps_.size();
    latest_[id] = added;
    steps_[state].next.push_back(added);
    steps_.push_back({.parent = state, .id = id, .position = position, .is_wrong = is_wrong});
    state = added;
    return std::nullopt;
}

bool CallOutcomeChecker::contains(State state, std::int64_t position) const {
    while (steps_.at(state).position > position) state = steps_[state].parent;
    return steps_[state].position == position && !steps_[state].is_wrong;
}

auto CallOutcomeChecker::told_applied(CommandId id, std::optional<State> reply) -> Finding {
    if (!latest_.contains(id))
        return about_call(id, "was acknowledged, but no member has applied it");
    if (reply && (*reply >= steps_.size() || steps_[*reply].id != id))
        return about_call(id, "got a wrong reply");
    applied_[id] = reply;
    return std::nullopt;
}

auto CallOutcomeChecker::finish(State state) const -> Finding {
    std::set<State> path{0};  // A child has a higher number than its parent.
    for (; state != 0; state = steps_.at(state).parent) path.insert(state);

    ExactlyOnceChecker order;
    for (const CommandId id : sent_) order.sent(id);
    order.restored(0, 0);
    std::map<CommandId, State> outcomes;
    for (const State each : path) {
        if (each == 0) continue;
        const Step& step = steps_[each];
        if (auto finding = order.applied(0, step.position, step.id)) return finding;
        if (step.is_wrong) return about_call(step.id, "has the outcome of one faulty machine");
        if (not_applied_.contains(step.id))
            return about_call(step.id, "was applied, but its caller was told otherwise");
        outcomes[step.id] = each;
    }
    for (const CommandId id : failed_) {
        if (outcomes.contains(id))
            return about_call(id, "has not failed, but its caller was told so");
    }
    for (const auto& [id, reply] : applied_) {
        if (!outcomes.contains(id) || reply.value_or(outcomes.at(id)) != outcomes.at(id))
            return about_call(id, "was acknowledged with an outcome that the members do not have");
    }
    return std::nullopt;
}

}  // namespace tern::sim
