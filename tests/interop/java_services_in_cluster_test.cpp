// Snapshots that are copied between Tern nodes whose services run in Aeron's Java containers.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "java_driver.hpp"
#include "tern/base/duration.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/test_paths.hpp"
#include "tests/support/cluster_rig.hpp"

namespace tern::interop {
namespace {

using support::ClusterRig;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class JavaServicesInCluster : public ::testing::Test {
  protected:
    void SetUp() override {
        ASSERT_NE(aeron_jar(), nullptr) << "set TERN_AERON_JAR, or run ./dev test interop";
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) start(id);
        leader_ = rig_.await_all_in_office();
        first_ = (leader_ + 1) % ClusterRig::kMembers;
        second_ = (leader_ + 2) % ClusterRig::kMembers;
        rig_.user().open();
        rig_.count(100);
    }

    void start(std::int32_t id) {
        rig_.start(id, [](const support::RigMember& member) {
            return ClusterRig::launch_node(TERN_BINARY, "none", member);
        });
        rig_.await_output(id, "waiting for 1 service container");
        start_service(id);
    }

    void start_service(std::int32_t id) {
        const auto& files = rig_.member(id).files;
        // A container refuses to start within ten seconds of its predecessor's last heartbeat.
        service(id).reset();
        std::filesystem::remove(files.cluster_directory() + "/cluster-mark-service-0.dat");
        service(id) = start_java(
            "CounterServiceContainer", {"aeron.cluster.control.channel=aeron:ipc?term-length=64k"},
            service_output(id), {files.aeron_directory(), files.cluster_directory()});
    }

    void wipe(std::int32_t id) {
        rig_.kill(id);
        service(id).reset();
        rig_.delete_directories(id);
        start(id);
        rig_.await_output(id, "is a voter");
        rig_.await_all_in_office();
    }

    /// Returns the total in the snapshot.
    std::string take_snapshot() {
        rig_.expect_same_snapshots();
        rig_.count(100);
        const auto totals = reported(rig_.await_all_in_office(), "SNAPSHOT ");
        return totals.empty() ? "no snapshot" : totals.back();
    }

    /// The totals that the member's service has printed for this event since it was started.
    std::vector<std::string> reported(std::int32_t id, std::string_view event) const {
        std::vector<std::string> totals;
        std::ifstream output(service_output(id));
        for (std::string line; std::getline(output, line);) {
            if (line.starts_with(event)) totals.push_back(line.substr(event.size()));
        }
        return totals;
    }

    std::string service_output(std::int32_t id) const {
        return rig_.member(id).output_path + "-service";
    }
    std::unique_ptr<platform::posix::Process>& service(std::int32_t id) {
        return services_.at(static_cast<std::size_t>(id));
    }

    ClusterRig rig_{2 * kNanosPerSecond};
    std::array<std::unique_ptr<platform::posix::Process>, ClusterRig::kMembers> services_;
    std::int32_t leader_ = -1;
    std::int32_t first_ = -1;
    std::int32_t second_ = -1;
};

TEST_F(JavaServicesInCluster, AnEmptyMemberInstallsTheLatestSnapshotAndCanLead) {
    take_snapshot();
    const std::string total = take_snapshot();
    wipe(first_);
    EXPECT_THAT(rig_.output(first_), HasSubstr("copying the snapshot at position"));
    EXPECT_THAT(reported(first_, "START "), ElementsAre(total));

    // The client fails if a total is lower than an earlier one, or higher than what it has sent.
    rig_.make_leader(first_, [this](std::int32_t id) { start(id); });
    rig_.count(100);
    EXPECT_THAT(reported(first_, "SNAPSHOT "), IsEmpty());
    rig_.expect_same_snapshots();
    rig_.shut_down();
}

TEST_F(JavaServicesInCluster, AServiceExitsAndIsRestartedWhenItsMemberIsBehindEveryLog) {
    rig_.terminate(second_);
    const auto directory = rig_.member(second_).directory;
    std::filesystem::copy(directory, directory + ".early",
                          std::filesystem::copy_options::recursive);
    start(second_);
    rig_.await_all_in_office();
    rig_.count(100);
    const std::string total = take_snapshot();
    wipe(first_);
    wipe(leader_);
    rig_.terminate(second_);
    service(second_).reset();
    std::filesystem::remove_all(directory);
    std::filesystem::rename(directory + ".early", directory);

    start(second_);
    rig_.await("the exit of the service", [&] { return !service(second_)->is_running(); });
    rig_.await_output(second_, "copying the snapshot at position");
    start_service(second_);
    rig_.await_all_in_office();
    EXPECT_THAT(reported(second_, "START "), ::testing::Contains(total));
    EXPECT_THAT(reported(second_, "SNAPSHOT "), IsEmpty());
    rig_.count(100);
    rig_.expect_same_snapshots();
}

class JavaServicesWithSnapshots : public JavaServicesInCluster,
                                  public ::testing::WithParamInterface<bool> {
  protected:
    JavaServicesWithSnapshots() {
        rig_.set(
            GetParam() ? "tern.cluster.snapshot.read.only" : "tern.cluster.snapshot.on.follower",
            "true");
        rig_.set("tern.cluster.snapshot.background.length", "1");
        rig_.set("tern.cluster.snapshot.interval", "2s");
    }
};

INSTANTIATE_TEST_SUITE_P(On, JavaServicesWithSnapshots, ::testing::Bool(), [](const auto& test) {
    return test.param ? "AllFollowers" : "OneFollower";
});

TEST_P(JavaServicesWithSnapshots, TheLeaderTakesNoneAndRestartsFromTheCopy) {
    const auto copies = [&] {
        return rig_.member(leader_).files.counter(memory::counter_type::kClusterSnapshotCount);
    };
    // The first snapshot may be due before every service has started.
    const auto before = copies();
    const auto taken_by_leader = reported(leader_, "SNAPSHOT ");
    rig_.await("two more snapshots", [&] { return copies() >= before + 2; });
    EXPECT_THAT(rig_.output(leader_), HasSubstr("copying the snapshot at position"));
    EXPECT_EQ(reported(leader_, "SNAPSHOT "), taken_by_leader);

    rig_.terminate(leader_);
    auto taken = reported(first_, "SNAPSHOT ");
    std::ranges::copy(reported(second_, "SNAPSHOT "), std::back_inserter(taken));
    start(leader_);
    rig_.await_all_in_office();
    EXPECT_THAT(reported(leader_, "START "), ElementsAre(::testing::AnyOfArray(taken)));
    rig_.count(100);
    rig_.shut_down();
}

}  // namespace
}  // namespace tern::interop
