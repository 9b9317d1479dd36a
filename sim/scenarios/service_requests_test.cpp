// What a service requests from its cluster takes effect exactly once, however many requests it
// makes in one callback, and a replay rebuilds the same timers without waiting at every timer
// event.

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/scenarios/members_story.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim {
namespace {

/// The control stream of these members holds about 500 requests.
constexpr std::int64_t kBurstLength = 2'000;
constexpr std::int64_t kBurstDelayMs = 500;
constexpr std::int64_t kNeverMs = 1'000'000'000;

/// What one member's service has seen since its process started.
struct SeenByService {
    std::vector<std::int64_t> timers;
    std::vector<std::int64_t> messages;
    std::int64_t cycles = 0;
    std::int64_t cycle_of_first_timer = 0;
    std::int64_t cycle_of_last_timer = 0;
};

struct ServiceScript {
    std::function<void(cluster::Cluster&)> on_first_term;
    std::function<void(cluster::Cluster&, std::int64_t id, const SeenByService&)> on_timer = {};
};

class ScriptedService final : public cluster::StateMachine {
  public:
    ScriptedService(ServiceScript script, std::shared_ptr<SeenByService> seen)
        : script_(std::move(script)), seen_(std::move(seen)) {}

    void on_new_leadership_term_event(std::int64_t, std::int64_t, std::int64_t, std::int64_t,
                                      std::int32_t, std::int32_t, cluster::TimeUnit,
                                      std::int32_t) override {
        if (!std::exchange(has_begun_, true)) script_.on_first_term(cluster());
    }
    void on_timer_event(std::int64_t id, std::int64_t /*timestamp*/) override {
        if (seen_->timers.empty()) seen_->cycle_of_first_timer = seen_->cycles;
        seen_->cycle_of_last_timer = seen_->cycles;
        seen_->timers.push_back(id);
        if (script_.on_timer) script_.on_timer(cluster(), id, *seen_);
    }
    void on_message(cluster::ClientSession* /*sender*/, ConstBytes message) override {
        seen_->messages.push_back(std::stoll(std::string(as_text(message))));
    }
    int do_background_work(std::int64_t /*now_ns*/) override {
        ++seen_->cycles;
        return 0;
    }
    // These tests take no snapshots, so every start replays the whole log.
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}

  private:
    ServiceScript script_;
    std::shared_ptr<SeenByService> seen_;
    bool has_begun_ = false;
};

/// Members that run a ScriptedService, and no clients.
class ScriptedCluster {
  public:
    ScriptedCluster(Run& run, std::size_t size, const ServiceScript& script,
                    const NodeSettings& settings = {})
        : run_(in_fair_weather(run)), seen_(size) {
        std::vector<virtual_world::Host*> hosts;
        std::string members;
        for (std::size_t id = 0; id < size; ++id) {
            hosts.push_back(&run.world().add_host(fmt::format("node-{}", id)));
            members += fmt::format("{0}{1},{2}:9002,{2}:9003,{2}:9004,{2}:0,{2}:8010",
                                   id == 0 ? "" : "|", id, ip_of(*hosts.back()));
        }
        for (std::size_t id = 0; id < size; ++id) {
            const std::string ip = ip_of(*hosts[id]);
            NodeActorOptions options;
            options.layout = {.directory = "/tern",
                              .aeron_directory = "/dev/shm/aeron-tern",
                              .host = ip,
                              .ingress_endpoint = ip + ":9002"};
            options.settings = {
                {"aeron.cluster.members", members},
                {"aeron.cluster.member.id", std::to_string(id)},
                {"aeron.archive.control.channel", "aeron:udp?endpoint=" + ip + ":8010"},
                {"aeron.dir.delete.on.shutdown", "true"}};
            options.settings.insert(options.settings.end(), settings.begin(), settings.end());
            options.make_service = [this, id, script](const virtual_world::Process&) {
                return std::make_shared<ScriptedService>(script, seen_[id]);
            };
            nodes_.push_back(std::make_unique<NodeActor>(run, *hosts[id], std::move(options)));
        }
    }

    [[nodiscard]] NodeActor& node(std::size_t id) { return *nodes_.at(id); }
    [[nodiscard]] const SeenByService& seen(std::size_t id) const { return *seen_.at(id); }
    [[nodiscard]] std::size_t scheduled(std::size_t id) {
        return node(id).node()->module()->status().timer_count;
    }
    void start() {
        for (auto& seen : seen_) seen = std::make_shared<SeenByService>();
        for (auto& node : nodes_) node->start();
    }
    /// Starts all members, and lets them run until every timer that is going to fire has fired.
    void start_and_settle() {
        start();
        run_.await("a leader", kStoryPatienceNs, [&] {
            return std::ranges::all_of(nodes_, [](auto& node) { return node->is_in_office(); });
        });
        run_.pass(4 * kBurstDelayMs * kNanosPerMilli);
    }
    void restart_and_settle() {
        for (auto& node : nodes_) node->ask_to_end();
        run_.await("all members to exit", kStoryPatienceNs, [&] {
            return std::ranges::none_of(nodes_, [](auto& node) { return node->is_running(); });
        });
        start_and_settle();
    }
    void expect(std::string_view what, std::size_t actual, std::size_t expected) {
        if (actual != expected)
            run_.violation(fmt::format("{} {}, not {}", actual, what, expected));
    }

  private:
    static std::string ip_of(const virtual_world::Host& host) {
        const std::string address = host.address().with_port(0).to_string();
        return address.substr(0, address.rfind(':'));
    }

    Run& run_;
    std::vector<std::shared_ptr<SeenByService>> seen_;
    std::vector<std::unique_ptr<NodeActor>> nodes_;
};

void schedule_burst(cluster::Cluster& cluster) {
    for (std::int64_t id = 0; id < kBurstLength; ++id) {
        cluster.schedule_timer(id, cluster.time() + kBurstDelayMs);
    }
}

void request_in_bursts(Run& run) {
    constexpr std::size_t kMembers = 3;
    const auto request = [](cluster::Cluster& cluster) {
        const auto each = [](const auto& action) {
            for (std::int64_t id = kBurstLength; id < 2 * kBurstLength; ++id) action(id);
        };
        each([&](std::int64_t id) { cluster.schedule_timer(id, cluster.time() + kNeverMs); });
        each([&](std::int64_t id) { cluster.cancel_timer(id); });
        each([&](std::int64_t id) { cluster.offer(std::to_string(id)); });
        schedule_burst(cluster);
    };
    // The log's window holds all events, so a follower whose service is still busy loses none.
    ScriptedCluster members(run, kMembers, {request},
                            {{"aeron.cluster.log.channel", "aeron:udp?term-length=1m"}});
    const auto check = [&] {
        for (std::size_t id = 0; id < kMembers; ++id) {
            const SeenByService& seen = members.seen(id);
            members.expect("timer events", seen.timers.size(), kBurstLength);
            members.expect("timers fired", std::set(seen.timers.begin(), seen.timers.end()).size(),
                           kBurstLength);
            members.expect("messages", seen.messages.size(), kBurstLength);
            members.expect("timers left", members.scheduled(id), 0);
            if (!std::ranges::is_sorted(seen.messages)) run.violation("messages out of order");
            if (seen.timers != members.seen(0).timers) run.violation("members differ");
        }
    };
    members.start_and_settle();
    check();
    members.restart_and_settle();
    check();
}

TEST(ServiceRequests, NoneIsLostLiveOrInAReplay) { expect_to_work(request_in_bursts); }

#ifdef TERN_PLANTED_FAULTS
TEST(ServiceRequests, ADroppedRequestIsFound) {
    const PlantedFault planted(Fault::service_request_dropped);
    const Report report = play({"", "", "", request_in_bursts}, {.seed = 1});
    EXPECT_THAT(report.violations, ::testing::Contains(::testing::HasSubstr("timer events, not")));
}
#endif

void stall_the_module_during_a_burst(Run& run) {
    NodeActor* node = nullptr;
    const auto request = [&](cluster::Cluster& cluster) {
        node->stall_module(5 * kNanosPerSecond);
        schedule_burst(cluster);
    };
    ScriptedCluster members(run, 1, {request}, {{"aeron.driver.timeout", "1000"}});
    node = &members.node(0);
    node->set_may_fail(true);
    members.start();
    run.await("the member to exit", kStoryPatienceNs, [&] { return !node->is_running(); });
    EXPECT_THAT(node->findings(),
                ::testing::Contains(::testing::ContainsRegex(
                    "did not accept the service's timer at log position [0-9]+ within 3s")));
}

TEST(ServiceRequests, AModuleThatAcceptsNothingStopsTheMember) {
    expect_to_work(stall_the_module_during_a_burst);
}

void replay_a_burst_of_timers(Run& run) {
    constexpr std::int64_t kMinEventsPerCycle = 10;
    ScriptedCluster members(run, 1, {schedule_burst});
    members.start_and_settle();
    members.restart_and_settle();
    const SeenByService& seen = members.seen(0);
    members.expect("timer events", seen.timers.size(), kBurstLength);
    EXPECT_LT(seen.cycle_of_last_timer - seen.cycle_of_first_timer,
              kBurstLength / kMinEventsPerCycle);
}

TEST(TimerReplay, TakesFarFewerDutyCyclesThanThereAreEvents) {
    expect_to_work(replay_a_burst_of_timers);
}

/// The callbacks of a batch reschedule timers whose events the leader may or may not have appended.
void reschedule_within_a_batch(Run& run, const std::string& timer_service) {
    const auto on_timer = [](cluster::Cluster& cluster, std::int64_t id,
                             const SeenByService& seen) {
        if (std::ranges::count(seen.timers, id) > 1) return;
        constexpr std::int64_t kAhead = 301;
        const std::int64_t now = cluster.time();
        if (id % 10 == 0) cluster.schedule_timer(id, now);
        if (id % 10 == 1) cluster.schedule_timer(id, now + kNeverMs);
        if (id + kAhead >= kBurstLength) return;
        if (id % 10 == 2) cluster.schedule_timer(id + kAhead, now);
        if (id % 10 == 4) cluster.schedule_timer(id + kAhead, now + kNeverMs);
        if (id % 10 == 6) cluster.cancel_timer(id + kAhead);
        // A timer at the end of the backlog moves to its front.
        if (id % 10 == 0) cluster.schedule_timer(kBurstLength - 1 - id, 0);
    };
    ScriptedCluster members(run, 1, {schedule_burst, on_timer},
                            {{"aeron.cluster.timer.service.supplier", timer_service}});
    members.start_and_settle();
    const std::size_t events = members.seen(0).timers.size();
    const std::size_t scheduled = members.scheduled(0);
    members.restart_and_settle();
    members.expect("timer events after the restart", members.seen(0).timers.size(), events);
    members.expect("timers left after the restart", members.scheduled(0), scheduled);
}

TEST(TimerReplay, LeavesTheTimersThatTheLeaderHad) {
    expect_to_work([](sim::Run& run) {
        reschedule_within_a_batch(run, "io.aeron.cluster.WheelTimerServiceSupplier");
    });
    expect_to_work([](sim::Run& run) {
        reschedule_within_a_batch(run, "io.aeron.cluster.PriorityHeapTimerServiceSupplier");
    });
}

}  // namespace
}  // namespace tern::sim
