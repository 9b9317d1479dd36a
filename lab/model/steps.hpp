#pragma once
// What can happen next in a world of the consensus model: every message that is late is read, every
// time-out comes, every member is killed, or does the next thing that there is for it to do.

#include <optional>
#include <string>

#include "lab/model/turn.hpp"
#include "lab/model/world.hpp"
#include "tern/base/function_ref.hpp"

namespace tern::model {

struct Step {
    const char* what;
    int member;
    int other;                 ///< whom it has to do with; kNone
    const std::string& story;  ///< what became of its messages, if asked for
};

class Steps {
  public:
    using Visit = FunctionRef<void(const World& next, const Step& step)>;

    /// Calls `visit` with each world that is one step from `world`; some of them more than once.
    Steps(const Options& options, const World& world, Visit visit, bool tells_story = false);

  private:
    template <typename Change>
    void play(const char* what, int self, int other, Change&& change);
    void late_messages();
    void deaths(int self);
    void lost_disk(int self);
    void inquiry(int self);
    void snapshot(int self);
    void read(int self);
    void ballot(int self);
    void leader(int self);
    void end_of_leader_election(int self);
    void follower(int self);
    void reports(int self);
    void copies(int self);
    void catchup(int self);

    [[nodiscard]] const Member& member(int id) const { return nth(world_.members, id); }
    /// The leader that this member follows, if it still leads that term.
    [[nodiscard]] const Member* leader_of(const Member& follower) const;

    const Options& options_;
    const World& world_;
    Visit visit_;
    bool tells_story_;
    std::string story_;
};

/// How the model begins:
///   0  a new cluster
///   1  term 1 is under way, its first entry is everywhere
///   2  term 1 is over; the logs have 2, 1 and 1 entries
///   3  term 1 is over; the logs have 3, 2 and 1 entries
///   4  term 1 is over; two logs have 2 entries, the third member has lost its disk
/// Of five members the last two have 1 entry.
[[nodiscard]] World initial_world(int start);

}  // namespace tern::model
