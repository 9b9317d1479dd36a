// Each outcome that a caller was told is that of every member and of every later replay.
//
// The states of all services form a tree. A state has one child for each way in which a service has
// ended the next command, so the tree forks where a member departs from the others. Services with
// the same state must get the same next command. In the end all must have the same state, and the
// path to it must hold exactly what the callers were told.
//
// Findings are one line each. No thread safety.
#pragma once

#include <array>
#include <set>

#include "sim/checkers/exactly_once.hpp"

namespace tern::sim {

class CallOutcomeChecker {
  public:
    /// A service keeps it in its snapshots, and replies with it. It is 0 before the first command.
    using State = std::size_t;
    using Finding = std::optional<std::string>;
    enum class Ending : std::uint8_t { applied, program_failed, machine_failed };

    /// Unless replies are confirmed, a quorum's exception can undo a call that only the leader has
    /// applied (docs/limits.md).
    explicit CallOutcomeChecker(bool are_replies_confirmed)
        : are_replies_confirmed_(are_replies_confirmed) {}

    void sent(CommandId id) { sent_.push_back(id); }
    /// Advances the state of a member's service, which has got this command at this log position.
    [[nodiscard]] Finding advance(State& state, std::int32_t member, std::int64_t position,
                                  CommandId id, Ending ending);
    /// It is equal for two states if the same commands have failed on the way to them.
    [[nodiscard]] State last_failure(State state) const { return steps_.at(state).last_failure; }

    /// `reply` is empty if it was lost.
    [[nodiscard]] Finding told_applied(CommandId id, std::optional<State> reply);
    void told_failed(CommandId id) { failed_.insert(id); }
    void told_not_applied(CommandId id) { not_applied_.insert(id); }

    /// `state` is the one that all members have in the end.
    [[nodiscard]] Finding finish(State state) const;

  private:
    struct Step {
        State parent = 0;
        State last_failure = 0;
        CommandId id{};
        std::int64_t position = 0;
        Ending ending = Ending::applied;
        std::uint32_t members = 0;    // a bit for each member that has had this state
        std::array<State, 3> next{};  // by Ending
    };

    /// Whether a quorum has failed on the command with which this state has left the final path.
    [[nodiscard]] bool is_outvoted(State state, const std::set<State>& path) const;

    bool are_replies_confirmed_;
    std::vector<Step> steps_{Step{}};
    std::vector<CommandId> sent_;
    std::map<CommandId, State> latest_;  // the latest step that has applied each command
    std::map<CommandId, std::optional<State>> applied_;
    std::set<CommandId> failed_;
    std::set<CommandId> not_applied_;
};

}  // namespace tern::sim
