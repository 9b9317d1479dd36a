// The stream from which a slow service reads the log ends before the service has read all of it.
// Aeron's Java container cannot recover from a gap, so the member has to prevent it, or restart.

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <utility>

#include "lab/sim/actors/hooked_service.hpp"
#include "lab/sim/scenarios/minority.hpp"
#include "lab/sim/scenarios/trio.hpp"

namespace tern::sim::lost_log {
namespace {

using cluster::ElectionState;

/// The service of `trio.second` can be made slow.
struct SlowFollower {
    explicit SlowFollower(Run& its_run, NodeSettings settings = {})
        : run(its_run),
          trio(run, with_default_timeouts(
                        {.settings = std::move(settings),
                         .wrap_service = [this](std::int32_t id, const auto& kv) {
                             return std::make_shared<HookedService>(
                                 kv, HookedService::Hooks{
                                         .before_command = [this, id] { on_command(id); }});
                         }})) {}

    void on_command(std::int32_t id) {
        if (id != slow_id) return;
        ++slow_commands;
        run.world().scheduler().delay(command_ns);
    }
    void write_much() {
        for (auto& client : trio.clients()) {
            client->never_rest();
            client->set_max_value_length(4000);
        }
        trio.pass(3 * kNanosPerSecond);
    }
    /// Returns when the member is in this state after a restart, and its service is behind.
    void restart_until(ElectionState state) {
        auto& node = *trio.second->node;
        if (state == ElectionState::follower_replay) write_much();
        trio.stop(*trio.second);
        if (state == ElectionState::follower_catchup) write_much();
        for (auto& client : trio.clients()) client->set_quiet(true);
        slow_id = state == ElectionState::follower_replay ? trio.second->id : -1;
        node.start();
        run.await("the election's state", kStoryPatienceNs, [&] {
            return node.node() != nullptr && node.node()->module() != nullptr &&
                   node.node()->module()->status().election_state == state;
        });
        slow_id = trio.second->id;
        run.await("some commands", kStoryPatienceNs, [&] { return slow_commands > 3; });
        lives = node.lives();
    }
    void change_leader() {
        run.await("the transfer", kStoryPatienceNs,
                  [&] { return trio.request_transfer(*trio.leader, trio.first->id); });
    }
    void end(bool may_restart) {
        trio.pass(10 * kNanosPerSecond);
        slow_id = -1;
        for (auto& client : trio.clients()) client->set_quiet(false);
        trio.bring_back();
        trio.await_voters();
        if (!may_restart && trio.second->node->lives() != lives)
            run.violation("the member has restarted");
        trio.end();
    }

    Run& run;
    std::int32_t slow_id = -1;
    std::int64_t command_ns = 200 * kNanosPerMilli;
    int slow_commands = 0;
    int lives = 1;
    Trio trio;
};

/// Aeron's drivers ignore `drain`.
NodeSettings without_drain() {
    return {{"aeron.cluster.log.channel", "aeron:udp?term-length=64k|drain=false"}};
}

TEST(ASlowServicesLog, OutlastsALeaderThatStopsDuringTheCatchUp) {
    expect_to_depend_on(Fault::java_service_left_without_log, [](sim::Run& run) {
        SlowFollower story(run);
        story.restart_until(ElectionState::follower_catchup);
        story.trio.stop(*story.trio.leader);
        story.end(false);
    });
}

TEST(ASlowServicesLog, OutlastsALeaderThatIsKilledDuringTheCatchUp) {
    expect_to_work(
        [](sim::Run& run) {
            SlowFollower story(run);
            story.restart_until(ElectionState::follower_catchup);
            story.trio.lose(*story.trio.leader, true);
            story.end(false);
        },
        1);
}

TEST(ASlowServicesLog, OutlastsAChangeOfLeaderDuringTheReplay) {
    expect_to_depend_on(Fault::java_service_left_without_log, [](sim::Run& run) {
        SlowFollower story(run);
        story.restart_until(ElectionState::follower_replay);
        story.change_leader();
        story.end(false);
    });
}

TEST(ASlowServicesLog, IsTetheredWhateverTheDriversDefault) {
    expect_to_work(
        [](sim::Run& run) {
            SlowFollower story(run, {{"aeron.tether.subscriptions", "false"}});
            story.command_ns = 20 * kNanosPerSecond;
            story.slow_id = story.trio.second->id;
            story.write_much();
            story.end(false);
        },
        1);
}

TEST(AServiceThatHasLostItsLog, RestartsItsMemberAtTheNextJoin) {
    expect_to_depend_on(Fault::gap_in_log_awaited, [](sim::Run& run) {
        SlowFollower story(run, without_drain());
        story.restart_until(ElectionState::follower_catchup);
        story.change_leader();
        story.end(true);
    });
}

/// With no leader there is no next join, so this container says as little as Aeron's.
TEST(AServiceThatHasLostItsLog, IsNoticedByItsMember) {
    expect_to_depend_on(Fault::gap_in_log_awaited, [](sim::Run& run) {
        SlowFollower story(run, without_drain());
        story.restart_until(ElectionState::follower_catchup);
        story.trio.first->node->ask_to_end();
        story.trio.stop(*story.trio.leader);
        run.await("the member to notice", 10 * kNanosPerSecond, [&] {
            return has_line(story.trio.second->node->findings(), "a service lost its log");
        });
        story.end(true);
    });
}

}  // namespace
}  // namespace tern::sim::lost_log
