// Each outcome that a caller was told is that of every member and of every later replay.
//
// The states of all services form a tree, which forks where a member departs from the others.
// Services with the same state must get the same next command, unless one has undone a command. In
// the end all must have the same state, and the path to it must hold exactly what the callers were
// told.
//
// Findings are one line each. No thread safety.
#pragma once

#include <array>
#include <set>

#include "lab/sim/checkers/exactly_once.hpp"

namespace tern::sim {

class CallOutcomeChecker {
  public:
    /// A service keeps it in its snapshots, and replies with it. It is 0 before the first command.
    using State = std::size_t;
    using Finding = std::optional<std::string>;

    void sent(CommandId id) { sent_.push_back(id); }
    /// Advances the state of a member's service, which has applied this command at this log
    /// position. With `is_wrong`, it has computed something else than the others.
    [[nodiscard]] Finding advance(State& state, std::int32_t member, std::int64_t position,
                                  CommandId id, bool is_wrong = false);
    /// The command has failed on some member, which therefore leaves it out.
    void failed_somewhere(CommandId id) { failing_.insert(id); }
    /// Whether the command at this position has been applied correctly on the way to the state.
    [[nodiscard]] bool contains(State state, std::int64_t position) const;

    /// `reply` is empty if it was lost.
    [[nodiscard]] Finding told_applied(CommandId id, std::optional<State> reply);
    void told_failed(CommandId id) { failed_.insert(id); }
    void told_not_applied(CommandId id) { not_applied_.insert(id); }

    /// `state` is the one that all members have in the end.
    [[nodiscard]] Finding finish(State state) const;

  private:
    struct Step {
        State parent = 0;
        CommandId id{};
        std::int64_t position = 0;
        bool is_wrong = false;
        std::vector<State> next{};
    };

    std::vector<Step> steps_{Step{}};
    std::vector<CommandId> sent_;
    std::map<CommandId, State> latest_;  // the latest step that has applied each command
    std::map<CommandId, std::optional<State>> applied_;
    std::set<CommandId> failing_;
    std::set<CommandId> failed_;
    std::set<CommandId> not_applied_;
};

}  // namespace tern::sim
