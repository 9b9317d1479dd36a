// Clusters of Tern's and upstream's members, with a client of each kind that counts on through the
// death of leaders of either kind; and a cluster that moves from upstream to Tern and back, member
// by member, on its directories.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <charconv>
#include <memory>
#include <string>

#include <csignal>
#include "java_driver.hpp"

#include "java_member.hpp"
#include "tern/base/duration.hpp"
#include "tests/support/cluster_rig.hpp"

namespace tern::interop {
namespace {

using support::ClusterRig;

constexpr std::int64_t kHeartbeatTimeoutNs = 2 * kNanosPerSecond;

enum class MemberKind : std::uint8_t { tern, java };
using MemberKinds = std::array<MemberKind, ClusterRig::kMembers>;

class MixedCluster : public ::testing::Test {
  protected:
    void SetUp() override {
        ASSERT_NE(aeron_jar(), nullptr) << "set TERN_AERON_JAR, or run ./dev test interop";
    }

    void start(std::int32_t id) {
        const bool is_tern = kinds_.at(static_cast<std::size_t>(id)) == MemberKind::tern;
        rig_.start(id, is_tern ? ClusterRig::launch_tern : launch_java_member);
    }
    void start_all(MemberKinds kinds) {
        kinds_ = kinds;
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) start(id);
        rig_.await_all_in_office();
        rig_.user().open();
        java_user_ = start_java_program(
            "ClusterUser", {rig_.user().aeron_directory(), rig_.user().ingress_endpoints()}, {},
            true);
        count();
    }

    /// Until both clients have more answers.
    void count() {
        constexpr std::int64_t kAnswers = 100;
        read_java_answers();
        const std::int64_t wanted = java_answers_ + kAnswers;
        rig_.count(kAnswers);
        rig_.await("answers for upstream's client", [&] {
            read_java_answers();
            return java_answers_ >= wanted;
        });
    }
    void read_java_answers() {
        constexpr std::string_view kAnswers = "ANSWERS ";
        while (const auto line = java_user_->read_line(0)) {
            if (!line->starts_with(kAnswers)) throw Error("upstream's client: " + *line);
            std::from_chars(line->data() + kAnswers.size(), line->data() + line->size(),
                            java_answers_);
        }
    }

    void make_leader(std::int32_t id) {
        rig_.make_leader(id, [this](std::int32_t other) { start(other); });
    }

    void play_death_of_leader(std::int32_t id) {
        make_leader(id);
        rig_.expect_same_snapshots();
        count();
        rig_.kill(id);
        rig_.await_leader_after(id);
        count();
        start(id);
        rig_.await_all_in_office();
        count();
    }

    void end() {
        java_user_->write_line("end");
        rig_.await("the end of upstream's client", [&] { return !java_user_->is_running(); });
        EXPECT_EQ(java_user_->wait(0), 0);
        rig_.shut_down();
    }

    ClusterRig rig_{kHeartbeatTimeoutNs};
    MemberKinds kinds_{};
    std::unique_ptr<platform::posix::Process> java_user_;
    std::int64_t java_answers_ = 0;
};

TEST_F(MixedCluster, one_of_tern_and_two_of_upstream_survive_leaders_of_either_kind) {
    start_all({MemberKind::tern, MemberKind::java, MemberKind::java});
    play_death_of_leader(0);
    play_death_of_leader(1);
    end();
}

TEST_F(MixedCluster, two_of_tern_and_one_of_upstream_survive_leaders_of_either_kind) {
    start_all({MemberKind::tern, MemberKind::tern, MemberKind::java});
    play_death_of_leader(2);
    play_death_of_leader(1);
    end();
}

TEST_F(MixedCluster, upstreams_cluster_moves_to_tern_member_by_member_and_one_moves_back) {
    start_all({MemberKind::java, MemberKind::java, MemberKind::java});
    const auto move = [&](std::int32_t id, MemberKind kind) {
        const bool has_led = rig_.leader() == id;
        rig_.terminate(id);
        // A leader that has just been started ends all sessions.
        if (has_led) rig_.await_leader_after(id);
        kinds_.at(static_cast<std::size_t>(id)) = kind;
        start(id);
        rig_.await_all_in_office();
        count();
    };
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) move(id, MemberKind::tern);
    rig_.expect_same_snapshots();
    move(0, MemberKind::java);
    rig_.expect_same_snapshots();
    end();
}

TEST_F(MixedCluster, level_1_shuts_upstream_out_until_it_is_lowered) {
    const auto tool = [&](std::int32_t id, const char* command, int exit_code) {
        const auto process = support::start_tern(
            {"cluster-tool", rig_.member(id).files.cluster_directory(), command});
        rig_.await(command, [&] { return !process->is_running(); });
        return support::expect_exit(*process, exit_code);
    };
    start_all({MemberKind::tern, MemberKind::tern, MemberKind::java});
    make_leader(0);
    EXPECT_TRUE(tool(1, "raise-level", 255).contains("member 2 is down, or runs Aeron"));
    rig_.terminate(2);
    kinds_[2] = MemberKind::tern;
    start(2);
    rig_.await_all_in_office();
    tool(1, "raise-level", 0);
    count();
    end();

    const auto java = launch_java_member(rig_.member(2));
    rig_.await_output(2, "major version 127");
    java.front()->signal(SIGKILL);
    (void)java.front()->wait(support::kPatienceNs);
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        std::filesystem::remove(rig_.member(id).files.cluster_directory() + "/cluster-mark.dat");
        tool(id, "lower-level", 0);
    }
    kinds_[2] = MemberKind::java;
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) start(id);
    rig_.await_all_in_office();
    rig_.user().open();
    rig_.count(100);
}

// Tern has written all of this member's files, with its default checksums, and its log starts at
// the installed snapshot.
TEST_F(MixedCluster, a_member_that_installed_a_snapshot_moves_to_upstream_and_leads) {
    start_all({MemberKind::tern, MemberKind::tern, MemberKind::tern});
    rig_.expect_same_snapshots();
    count();
    const std::int32_t id = (rig_.await_all_in_office() + 1) % ClusterRig::kMembers;
    rig_.terminate(id);
    rig_.delete_directories(id);
    start(id);
    rig_.await_output(id, "is a voter");
    EXPECT_TRUE(rig_.output(id).contains("copying the snapshot at position"));
    count();
    rig_.terminate(id);
    EXPECT_TRUE(rig_.platform().storage.exists(rig_.member(id).files.archive_directory() +
                                               "/archive.catalog.checksums"));

    kinds_.at(static_cast<std::size_t>(id)) = MemberKind::java;
    start(id);
    make_leader(id);
    count();
    rig_.expect_same_snapshots();
    end();
}

}  // namespace
}  // namespace tern::interop
