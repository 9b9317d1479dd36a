#pragma once
// A cluster to tell a story of an election with: members with parts in it, links that are cut and
// healed, clients that speak and are quiet. Who keeps to the rules ends it well.
//
// Waits are in virtual time; what a story waits for in vain is told, and the story goes on another
// way. Thread safety: none.

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "lab/sim/scenarios/members_stage.hpp"

namespace tern::sim {

inline constexpr std::int64_t kElectionsHeartbeatNs = kNanosPerSecond;

struct StoryOptions {
    int members = 3;
    std::int64_t heartbeat_timeout_ns = kElectionsHeartbeatNs;
};

/// The leader and its followers, whose logs are the same at first, and what happens between them.
class ElectionStory {
  public:
    using Member = MembersStage::Member;
    using State = cluster::ElectionState;

    explicit ElectionStory(Run& run, const StoryOptions& options = {})
        : run_(run),
          patience_ns_(8 * options.heartbeat_timeout_ns),
          stage_(run, {.members = options.members,
                       .clients = 3,
                       .heartbeat_timeout_ns = options.heartbeat_timeout_ns,
                       .max_unanswered = kUnanswered}) {
        stage_.start_all();
        stage_.serve_again("after the start");
        stage_.await_leader();
        hush();
        until("all logs to be the same", [&] { return are_equal(); });
        cast();
    }

    [[nodiscard]] MembersStage& stage() noexcept { return stage_; }
    [[nodiscard]] Member& leader() const noexcept { return *leader_; }
    [[nodiscard]] Member& candidate() const noexcept { return *candidate_; }  ///< the next to stand
    [[nodiscard]] Member& voter() const noexcept { return *voter_; }
    /// Of five, those without a part of their own.
    [[nodiscard]] const std::vector<Member*>& extras() const noexcept { return extras_; }

    [[nodiscard]] static cluster::ConsensusModuleStatus status(const Member& member) {
        auto* node = member.node->node();
        const bool is_there = node != nullptr && node->module() != nullptr;
        return is_there ? node->module()->status() : cluster::ConsensusModuleStatus{};
    }
    [[nodiscard]] static bool is_in(const Member& member, State state) {
        return member.node->is_running() && status(member).election_state == state;
    }
    /// In its election or after it.
    [[nodiscard]] static bool is_elected(const Member& member) {
        return status(member).role == cluster::Role::leader;
    }

    /// Time passes until it is so, or for as long as a story waits: then it goes on another way.
    bool until(std::string_view what, const std::function<bool()>& is_so) {
        const std::int64_t deadline_ns = run_.now_ns() + patience_ns_;
        while (!is_so() && run_.now_ns() < deadline_ns) stage_.pass(kNanosPerMilli / 10);
        run_.tell(fmt::format("script: wait for {}{}", what, is_so() ? "" : ": timed out"));
        return is_so();
    }
    bool until_in(const Member& member, State state) {
        return until(fmt::format("{} to be in {}", member.host->name(), to_string(state)),
                     [&] { return is_in(member, state); });
    }
    bool until_not_in(const Member& member, State state) {
        return until(fmt::format("{} to leave {}", member.host->name(), to_string(state)),
                     [&] { return !is_in(member, state); });
    }
    bool until_it_commits(const Member& member) {
        const auto position = status(member).commit_position;
        return until(fmt::format("{} to commit more than {}", member.host->name(), position),
                     [&] { return status(member).commit_position > position; });
    }

    void cut(const Member& from, const Member& to) {
        run_.tell(
            fmt::format("script: {} receives nothing from {}", to.host->name(), from.host->name()));
        run_.world().network().block(from.host->index(), to.host->index());
    }
    /// What one says to the other is late, until heal(); the log goes through.
    void hold_back(const Member& from, const Member& to) {
        run_.tell(fmt::format("script: {} receives delayed messages from {}", to.host->name(),
                              from.host->name()));
        run_.world().network().block_port(from.host->index(), to.host->index(),
                                          MembersStage::kConsensusPort);
    }
    void heal(const Member& from, const Member& to) {
        run_.tell(
            fmt::format("script: {} receives from {} again", to.host->name(), from.host->name()));
        run_.world().network().unblock(from.host->index(), to.host->index());
    }
    void part(const Member& one, const Member& other) {
        cut(one, other);
        cut(other, one);
    }
    void join(const Member& one, const Member& other) {
        heal(one, other);
        heal(other, one);
    }
    void part_from_all(const Member& one) {
        for (const auto& other : stage_.members()) {
            if (&other != &one) part(one, other);
        }
    }

    void hush() { set_quiet(true); }
    void speak() { set_quiet(false); }

    /// Clients go on sending to a leader that reaches nobody, until it lets go.
    void grow_tail() {
        part(leader(), candidate());
        part(leader(), voter());
        speak();
        until("the leader to step down", [&] { return !is_in(leader(), State::closed); });
        hush();
    }
    /// Of the other two one leads the next term, and the other follows.
    void elect_without_leader() {
        leader().node->kill();
        until("the others to elect a leader",
              [&] { return candidate().node->is_in_office() && voter().node->is_in_office(); });
        if (voter().node->is_serving()) std::swap(candidate_, voter_);
    }
    void end() {
        run_.world().network().heal();
        stage_.bring_back();
        speak();
        stage_.serve_again("after the script");
        stage_.finish();
    }

  private:
    /// Clients go on sending to a leader that cannot answer.
    static constexpr std::size_t kUnanswered = 40;

    void set_quiet(bool is_quiet) {
        for (auto& client : stage_.clients()) client->set_quiet(is_quiet);
    }
    bool are_equal() {
        const auto end = status(stage_.members().front()).append_position;
        return stage_.leader() != nullptr && stage_.checks().history().pending() == 0 &&
               std::ranges::all_of(stage_.members(), [&](const Member& member) {
                   const auto now = status(member);
                   return member.node->is_in_office() && now.append_position == end &&
                          now.commit_position == end;
               });
    }
    /// Of equal logs that of the lowest id is the first to stand.
    void cast() {
        leader_ = &stage_.await_leader();
        for (auto& member : stage_.members()) {
            if (&member == leader_) continue;
            if (candidate_ == nullptr) {
                candidate_ = &member;
            } else if (voter_ == nullptr) {
                voter_ = &member;
            } else {
                extras_.push_back(&member);
            }
        }
    }

    Run& run_;
    std::int64_t patience_ns_;
    MembersStage stage_;
    Member* leader_ = nullptr;
    Member* candidate_ = nullptr;
    Member* voter_ = nullptr;
    std::vector<Member*> extras_;
};

}  // namespace tern::sim
