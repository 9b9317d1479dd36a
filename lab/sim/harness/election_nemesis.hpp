#pragma once
// Faults where the mistakes of a consensus are: at its elections. Whoever leads is struck soon, and
// a member that has just stood, voted or won, or begun a snapshot, may be struck at that very
// moment: killed, without power, paused, cut off in one direction or both, or slow to reach. Each
// lasts about as long as the cluster's time-outs. Often one fault ends as the next begins, so that
// those come back who know nothing of what happened meanwhile.
//
// The scenario calls step() with every step of its own while faults may happen, and stop() when
// they are over. Dead members are started again by the Nemesis beside. Thread safety: none.

#include <cstdint>
#include <functional>
#include <vector>

#include "tern/testing/sim/nemesis.hpp"
#include "tern/testing/sim/node_actor.hpp"
#include "tern/testing/sim/run.hpp"

namespace tern::sim {

class ElectionNemesis {
  public:
    /// Both outlive this object. Strikes last about as long as `heartbeat_timeout_ns`.
    ElectionNemesis(Run& run, Nemesis& nemesis, std::int64_t heartbeat_timeout_ns);

    void add_member(NodeActor& node) { members_.push_back({.node = &node}); }
    void step();
    void stop();

  private:
    struct Member {
        NodeActor* node;
        cluster::ElectionState election = cluster::ElectionState::closed;  // when last looked
        cluster::ModuleState state = cluster::ModuleState::init;
    };
    struct Lasting {
        std::int64_t until_ns;
        std::function<void()> heal;
    };

    [[nodiscard]] Member* find_turning_point();
    [[nodiscard]] static bool has_come_to_a_turn(Member& member);
    [[nodiscard]] Member& draw_victim();
    void strike(NodeActor& victim, std::int64_t duration_ns);
    void pause(NodeActor& victim, std::int64_t duration_ns);
    void cut_off(const virtual_world::Host& victim, std::int64_t duration_ns);
    void slow_down(const virtual_world::Host& victim, std::int64_t duration_ns);
    void last(std::int64_t duration_ns, std::function<void()> heal);
    void end(bool all);
    [[nodiscard]] std::int64_t draw(std::int64_t least, std::int64_t most);
    [[nodiscard]] std::vector<virtual_world::HostIndex> others_of(const virtual_world::Host& host);

    Run& run_;
    Nemesis& nemesis_;
    std::int64_t heartbeat_timeout_ns_;
    std::vector<Member> members_;
    std::vector<Lasting> lasting_;
    std::int64_t next_ns_ = 0;
};

}  // namespace tern::sim
