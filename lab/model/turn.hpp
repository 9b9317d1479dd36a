#pragma once
// What a member of the model does with a message. The decisions are made by the production code in
// tern/cluster/consensus/rules. This file stands in for the rest of the consensus module: the
// election's order of steps, the archive and recording.log.

#include <string>

#include "lab/model/world.hpp"

namespace tern::model {

/// What happens to the messages of a step is open; each combination is played once.
class Choices {
  public:
    /// One of `count`, from 0 on.
    int choose(int count);
    /// Goes on to the next combination; false when there is none.
    bool next();

  private:
    struct Choice {
        int taken = 0;
        int count = 0;
    };
    std::array<Choice, 16> choices_{};
    std::size_t at_ = 0;
    std::size_t known_ = 0;
};

/// A step of one member, in a world that it changes.
class Turn {
  public:
    /// `story`: gets what became of each message; may be null.
    Turn(const Options& options, World& world, Choices& choices, std::string* story)
        : options_(options), world_(world), choices_(choices), story_(story) {}

    [[nodiscard]] World& world() noexcept { return world_; }
    void send(int from, int to, const Message& message);
    void deliver(int from, int to, const Message& message);
    /// What a quorum has is committed, and a client may be answered.
    void commit(int leader);

  private:
    void tell(int from, int to, const Message& message, const char* fate);
    void on_canvass_position(int self, int from, const Message& message);
    void on_request_vote(int self, int from, const Message& request);
    void on_yes_vote(int self, int from, const Message& vote);
    void on_new_term(int self, int from, const Message& message);
    [[nodiscard]] bool may_follow(const Member& member, int term) const;
    void begin_following(Member& member, int from, const Message& message) const;
    void on_append_position(int self, int from, const Message& message);
    void on_commit_position(int self, int from, const Message& message) const;

    const Options& options_;
    World& world_;
    Choices& choices_;
    std::string* story_;
};

/// Gives up its role.
void begin_canvass(Member& member);
/// The process is killed and starts again on its disk.
void restart(Member& member);
void forget_leadership(Member& member);
/// The term's row in recording.log, and those that are missing before it (CON-6.18). `base` and
/// `end` may be kNone.
void write_row(Member& member, int term, int base, int end);
/// Its services read the log up to there; a replay and a catch-up write the rows that they meet.
void apply_up_to(Member& member, int position);
/// What a follower and its leader have both recorded is committed.
void commit_early(Member& follower);
/// What enough of the others have, and not more than the leader has itself.
[[nodiscard]] int quorum_position(const Member& leader, int self);
/// The leader has entries that are committed only once a quorum has stored its term (CON-6.20).
[[nodiscard]] bool must_store_term_first(const Options& options, const Member& leader);
[[nodiscard]] int announced_commit_position(const Options& options, const Member& leader, int self);

void remove_late(World& world, int index);
/// Only the order on one link matters: the same messages give the same bytes.
void sort_late(World& world);

/// Adds to world.violations what is wrong in it.
void check(World& world);

}  // namespace tern::model
