// Members are upgraded one at a time, and an operator raises the service version.

#include <gtest/gtest.h>

#include <algorithm>

#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/testing/sim/node_operator.hpp"

namespace tern::sim::service_versions {
namespace {

using cluster::ServiceVersions;

/// The version under which each of a service's timers has fired, with a mark for each change.
using Trace = std::shared_ptr<std::string>;

class TracingService final : public cluster::StateMachine {
  public:
    TracingService(std::optional<ServiceVersions> versions, Trace trace)
        : versions_(versions), trace_(std::move(trace)) {}

  private:
    [[nodiscard]] std::optional<ServiceVersions> implemented_versions() const override {
        return versions_;
    }
    void on_new_leadership_term_event(std::int64_t, std::int64_t, std::int64_t, std::int64_t,
                                      std::int32_t, std::int32_t, cluster::TimeUnit,
                                      std::int32_t) override {
        cluster().schedule_timer(1, cluster().time() + 50);
    }
    void on_timer_event(std::int64_t id, std::int64_t timestamp) override {
        *trace_ += std::to_string(cluster().service_version());
        cluster().schedule_timer(id, timestamp + 50);
    }
    void on_service_version_change(std::int32_t previous) override {
        *trace_ += fmt::format("<{}>", previous);
    }
    void on_message(cluster::ClientSession* /*sender*/, ConstBytes /*message*/) override {}
    void save(cluster::SnapshotWriter& snapshot) override { snapshot.write(*trace_); }
    void load(ConstBytes record) override { *trace_ = as_text(record); }

    std::optional<ServiceVersions> versions_;
    Trace trace_;
};

class VersionedCluster {
  public:
    VersionedCluster(sim::Run& run, std::size_t size, std::optional<ServiceVersions> versions)
        : run_(in_fair_weather(run)), members_(size) {
        std::vector<std::string> ips;
        for (std::size_t id = 0; id < size; ++id) {
            members_[id].host = &run.world().add_host(fmt::format("node-{}", id));
            ips.push_back(ip_of(*members_[id].host));
        }
        for (std::size_t id = 0; id < size; ++id) {
            auto& member = members_[id];
            auto options = member_options(ips, id);
            options.make_service = [&member](const virtual_world::Process&) {
                member.trace = std::make_shared<std::string>();
                return std::make_shared<TracingService>(member.versions, member.trace);
            };
            options.is_expected = [&member](std::string_view failure) {
                member.failures += failure;
                return member.may_refuse;
            };
            member.versions = versions;
            member.node = std::make_unique<NodeActor>(run, *member.host, std::move(options));
            member.node->start();
        }
        await_equal_traces();
    }

    [[nodiscard]] std::size_t leader() {
        const auto is_leader = [](auto& member) { return member.node->is_serving(); };
        run_.await("a leader", kStoryPatienceNs,
                   [&] { return std::ranges::count_if(members_, is_leader) == 1; });
        return static_cast<std::size_t>(std::ranges::find_if(members_, is_leader) -
                                        members_.begin());
    }
    [[nodiscard]] std::size_t follower() { return (leader() + 1) % members_.size(); }
    [[nodiscard]] const std::string& trace(std::size_t id) const { return *members_[id].trace; }
    void kill(std::size_t id) { members_[id].node->kill(); }
    void start(std::size_t id) { members_[id].node->start(); }
    void stop(std::size_t id) {
        auto& node = *members_[id].node;
        if (node.is_running()) node.ask_to_end();
        run_.await("a member to exit", kStoryPatienceNs, [&] { return !node.is_running(); });
    }
    void install(std::size_t id, std::optional<ServiceVersions> versions) {
        stop(id);
        members_[id].versions = versions;
        start(id);
        await_equal_traces();
    }
    void install_everywhere(std::optional<ServiceVersions> versions) {
        for (std::size_t id = 0; id < members_.size(); ++id) install(id, versions);
    }
    void expect_refusal(std::size_t id, std::optional<ServiceVersions> versions,
                        std::string_view reason) {
        auto& member = members_[id];
        stop(id);
        member.versions = versions;
        member.may_refuse = true;
        member.failures.clear();
        start(id);
        run_.await("the member to refuse", kStoryPatienceNs,
                   [&] { return !member.node->is_running(); });
        member.may_refuse = false;
        for (const auto& entry : operator_of(id).error_log_entries()) member.failures += entry;
        if (!member.failures.contains(reason)) run_.violation("it said: " + member.failures);
    }
    /// Returns the leader's operator, once the leader has accepted the request.
    NodeOperator request(std::int32_t version) {
        auto at_leader = operator_of(leader());
        if (!at_leader.request_version(version)) run_.violation("the request was not accepted");
        return at_leader;
    }
    /// Returns the version that is in force afterwards.
    std::int64_t raise(std::int32_t version) {
        const auto at_leader = request(version);
        run_.await("the outcome", kStoryPatienceNs,
                   [&] { return at_leader.counter(cluster::kRequestedVersionTypeId) == -1; });
        return at_leader.counter(cluster::kServiceVersionTypeId).value_or(-1);
    }
    void take_snapshot() {
        const auto count = [](auto& member) {
            return member.node->node()->module()->status().snapshot_count;
        };
        auto at_leader = operator_of(leader());
        run_.await("the request", kStoryPatienceNs,
                   [&] { return at_leader.request(cluster::ControlToggle::snapshot); });
        run_.await("a snapshot", kStoryPatienceNs, [&] {
            return std::ranges::all_of(members_, [&](auto& member) { return count(member) > 0; });
        });
    }
    /// Waits until all members have applied the same new timers.
    void await_equal_traces() {
        std::size_t length = 0;
        for (const auto& member : members_) length = std::max(length, member.trace->size());
        run_.await("equal states", kStoryPatienceNs, [&] {
            return std::ranges::all_of(members_, [&](auto& member) {
                return member.node->is_in_office() && member.trace->size() > length + 4 &&
                       *member.trace == trace(0);
            });
        });
    }

  private:
    struct Member {
        virtual_world::Host* host = nullptr;
        std::optional<ServiceVersions> versions;
        Trace trace = std::make_shared<std::string>();
        std::string failures;
        bool may_refuse = false;
        std::unique_ptr<NodeActor> node;
    };

    NodeOperator operator_of(std::size_t id) {
        NodeOperator result(members_[id].host->start("operator").platform(),
                            members_[id].node->layout());
        (void)result.attach();
        return result;
    }

    sim::Run& run_;
    std::vector<Member> members_;
};

constexpr ServiceVersions kBoth{0, 1};
constexpr ServiceVersions kOnlyNew{1, 1};

/// Replaces each run of one digit by that digit.
std::string outline(std::string trace) {
    trace.erase(std::ranges::unique(trace).begin(), trace.end());
    return trace;
}

TEST(ServiceVersions, AreRaisedOnlyWhenEveryMemberImplementsThem) {
    expect_to_depend_on(Fault::version_raised_unasked, [](sim::Run& run) {
        VersionedCluster cluster(run, 3, std::nullopt);
        cluster.install_everywhere(kBoth);
        const auto other = cluster.follower();
        cluster.install(other, std::nullopt);
        if (cluster.raise(1) != 0) return run.violation("raised despite an old program");
        cluster.install(other, kBoth);
        const auto absent = cluster.follower();
        cluster.stop(absent);
        if (cluster.raise(1) != 0) return run.violation("raised while a member is down");
        cluster.install(absent, kBoth);
        EXPECT_EQ(cluster.raise(2), 0);
        const auto leader = cluster.leader();
        EXPECT_EQ(cluster.raise(1), 1);
        EXPECT_EQ(cluster.leader(), leader);
        cluster.install_everywhere(kBoth);  // Each replays the whole log.
        EXPECT_EQ(outline(cluster.trace(0)), "0<0>1");
    });
}

void start_unfit_programs(sim::Run& run, std::size_t size) {
    VersionedCluster cluster(run, size, std::nullopt);
    cluster.install_everywhere(kBoth);
    ASSERT_EQ(cluster.raise(1), 1);
    cluster.await_equal_traces();
    cluster.expect_refusal(0, std::nullopt, "log needs service version 1");
    cluster.expect_refusal(0, kOnlyNew, "log needs service version 0");
    cluster.install(0, kBoth);
    cluster.take_snapshot();
    cluster.expect_refusal(0, std::nullopt, "snapshot needs service version 1");
    cluster.expect_refusal(0, ServiceVersions{2, 1}, "oldest <= newest");
    cluster.install_everywhere(kOnlyNew);
    EXPECT_EQ(outline(cluster.trace(0)), "0<0>1");
}

TEST(ServiceVersions, StopAProgramThatDoesNotImplementTheLogOrTheSnapshot) {
    expect_to_work([](sim::Run& run) { start_unfit_programs(run, 1); });
    expect_to_work([](sim::Run& run) { start_unfit_programs(run, 3); });
}

TEST(ServiceVersions, OfANewClusterStartAtTheNewest) {
    expect_to_work([](sim::Run& run) {
        VersionedCluster cluster(run, 3, ServiceVersions{0, 2});
        EXPECT_EQ(cluster.raise(1), 2);
        EXPECT_EQ(outline(cluster.trace(0)), "2");
    });
}

TEST(ServiceVersions, ChangeOnceOnAllMembersIfTheLeaderDiesDuringARaise) {
    expect_to_work([](sim::Run& run) {
        VersionedCluster cluster(run, 3, std::nullopt);
        cluster.install_everywhere(ServiceVersions{0, 9});
        std::string expected = "0";
        for (std::int32_t version = 1; version <= 9; ++version) {
            const auto leader = cluster.leader();
            (void)cluster.request(version);
            run.pass(version * 25 * kNanosPerMilli);
            cluster.kill(leader);
            (void)cluster.leader();
            cluster.start(leader);
            cluster.await_equal_traces();
            ASSERT_EQ(cluster.raise(version), version);
            cluster.await_equal_traces();
            expected += fmt::format("<{}>{}", version - 1, version);
        }
        EXPECT_EQ(outline(cluster.trace(0)), expected);
    });
}

}  // namespace
}  // namespace tern::sim::service_versions
