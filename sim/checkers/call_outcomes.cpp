#include "sim/checkers/call_outcomes.hpp"

#include <fmt/format.h>

#include <bit>
#include <utility>

namespace tern::sim {
namespace {

std::string about_call(CommandId id, std::string_view what) {
    return fmt::format("command {} of client {} {}", id.number, id.client, what);
}

}  // namespace

auto CallOutcomeChecker::advance(State& state, std::int32_t member, std::int64_t position,
                                 CommandId id, Ending ending) -> Finding {
    for (const State other : steps_.at(state).next) {
        if (other == 0 || (steps_[other].id == id && steps_[other].position == position)) continue;
        return about_call(
            id, fmt::format(
                    "reaches member {} at {}, but the same state got command {} of client {} at {}",
                    member, position, steps_[other].id.number, steps_[other].id.client,
                    steps_[other].position));
    }
    if (steps_[state].next.at(std::to_underlying(ending)) == 0) {
        const State added = steps_.size();
        if (ending == Ending::applied) latest_[id] = added;
        steps_[state].next.at(std::to_underlying(ending)) = added;
        steps_.push_back({.parent = state,
                          .last_failure = ending == Ending::applied ? last_failure(state) : added,
                          .id = id,
                          .position = position,
                          .ending = ending});
    }
    state = steps_[state].next.at(std::to_underlying(ending));
    steps_[state].members |= 1U << member;
    return std::nullopt;
}

auto CallOutcomeChecker::told_applied(CommandId id, std::optional<State> reply) -> Finding {
    if (!latest_.contains(id))
        return about_call(id, "was acknowledged, but no member has applied it");
    if (reply && (*reply >= steps_.size() || steps_[*reply].id != id))
        return about_call(id, "got a wrong reply");
    applied_[id] = reply;
    return std::nullopt;
}

bool CallOutcomeChecker::is_outvoted(State state, const std::set<State>& path) const {
    if (are_replies_confirmed_ || path.contains(state)) return false;
    while (!path.contains(steps_[state].parent)) state = steps_[state].parent;
    const State failure =
        steps_[steps_[state].parent].next[std::to_underlying(Ending::program_failed)];
    return steps_[state].ending == Ending::applied && failure != 0 && path.contains(failure) &&
           std::popcount(steps_[failure].members) > 1;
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
        if (step.ending == Ending::machine_failed)
            return about_call(step.id,
                              "counts as failed, although only one machine has failed on it");
        if (not_applied_.contains(step.id))
            return about_call(step.id, "was applied, but its caller was told otherwise");
        outcomes[step.id] = each;
    }
    const auto has_ended = [&](CommandId id, Ending ending) {
        return outcomes.contains(id) && steps_[outcomes.at(id)].ending == ending;
    };
    for (const CommandId id : failed_) {
        if (!has_ended(id, Ending::program_failed))
            return about_call(id, "has not failed, but its caller was told so");
    }
    for (const auto& [id, reply] : applied_) {
        const bool is_true = has_ended(id, Ending::applied) && (!reply || reply == outcomes.at(id));
        if (!is_true && !is_outvoted(reply.value_or(latest_.at(id)), path))
            return about_call(id, "was acknowledged with an outcome that the members do not have");
    }
    return std::nullopt;
}

}  // namespace tern::sim
