// `tern health` as a probe sees it: exit code, words, and an answer in any case.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <array>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/memory/cluster_mark_file.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern {
namespace {

using support::as_defines;
using support::await_line;
using support::expect_exit;
using support::MemberFiles;
using support::start_tern;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

using Words = std::vector<std::string>;

class Health : public ::testing::Test {
  protected:
    [[nodiscard]] static std::string ask(int exit_code, Words words) {
        words.insert(words.begin(), "health");
        return expect_exit(*start_tern(words), exit_code);
    }
    [[nodiscard]] static std::unique_ptr<platform::posix::Process> start_node(
        const MemberFiles& member) {
        Words words = {"node", "--service", "echo"};
        for (const std::string& define : as_defines(member.settings())) words.push_back(define);
        return start_tern(words);
    }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
};

TEST_F(Health, OfADriver) {
    const std::string directory = scratch_.path() + "/aeron";
    EXPECT_THAT(ask(1, {directory}), HasSubstr("there is no cnc.dat"));
    auto driver = start_tern({"driver", "-Daeron.dir=" + directory});
    EXPECT_THAT(ask(0, {directory, "--wait", "--timeout", "60"}),
                HasSubstr("healthy: MEDIA_DRIVER in " + directory));
    driver->terminate();
    expect_exit(*driver, 0);
    EXPECT_THAT(ask(1, {directory}), HasSubstr("has exited: start it again"));
}

TEST_F(Health, OfADriverThatWasKilled) {
    const std::string directory = scratch_.path() + "/aeron";
    auto driver = start_tern({"driver", "-Daeron.dir=" + directory});
    await_line(*driver, "ready");
    driver->kill();
    while (start_tern({"health", directory})->wait(support::kPatienceNs) == 0) continue;
    EXPECT_THAT(ask(1, {directory, "--alive"}), HasSubstr("heartbeat is stale"));
}

TEST_F(Health, OfAMemberIsThatOfAllItsParts) {
    const MemberFiles member(platform_, scratch_.path());
    auto node = start_node(member);
    await_line(*node, "LEADER in leadership term");
    const auto report = nlohmann::json::parse(
        ask(0, {member.cluster_directory(), "--json", "--wait", "--timeout", "60"}));
    Words components;
    for (const auto& part : report["components"]) {
        EXPECT_TRUE(part["healthy"]) << part;
        components.push_back(part["component"]);
    }
    EXPECT_THAT(components,
                testing::UnorderedElementsAre("CONSENSUS_MODULE", "CONTAINER", "MEDIA_DRIVER"));
    EXPECT_THAT(ask(0, {member.cluster_directory()}), HasSubstr("member 0 is LEADER and ACTIVE"));
    EXPECT_THAT(ask(0, {member.archive_directory()}), HasSubstr("healthy: ARCHIVE"));
    // As a node has them.
    EXPECT_THAT(ask(0, as_defines(member.settings())),
                AllOf(HasSubstr("MEDIA_DRIVER"), HasSubstr("ARCHIVE"), HasSubstr("CONTAINER")));
    node->terminate();
    expect_exit(*node, 0);
    EXPECT_THAT(ask(1, {member.cluster_directory()}), HasSubstr("NOT healthy: CONSENSUS_MODULE"));
}

TEST_F(Health, AMembersToolsTakeItsDirectoriesInThreeWays) {
    const MemberFiles member(platform_, scratch_.path());
    auto node = start_node(member);
    await_line(*node, "node started");
    const std::vector<std::pair<std::string, std::string>> tools = {
        {"cluster", member.cluster_directory()}, {"archive", member.archive_directory()}};
    for (const auto& [tool, directory] : tools) {
        const std::vector<Words> ways = {
            {directory}, {"--dir", directory}, {fmt::format("-Daeron.{}.dir={}", tool, directory)}};
        for (Words words : ways) {
            words.insert(words.begin(), tool + "-tool");
            words.emplace_back("pid");
            EXPECT_EQ(expect_exit(*start_tern(words), 0), fmt::format("{}\n", node->pid()));
        }
    }
    node->terminate();
    expect_exit(*node, 0);
}

TEST_F(Health, OfAMemberWithoutAMajorityIsNone) {
    std::string members;  // the others are not there
    for (int id = 0; id < 3; ++id) {
        members += fmt::format("{}{}", id == 0 ? "" : "|", id);
        for (int i = 0; i < 5; ++i) members += "," + support::free_endpoint(platform_);
    }
    const MemberFiles member(platform_, scratch_.path(), 0, members);
    auto node = start_node(member);
    await_line(*node, "node started");
    member.await_counter(cluster::kRecoveryStageTypeId, 1);
    EXPECT_THAT(ask(0, {member.cluster_directory(), "--alive", "--wait", "--timeout", "60"}),
                AllOf(HasSubstr("not a voter"), HasSubstr("waiting for the other members")));
    EXPECT_THAT(ask(1, {member.cluster_directory()}), HasSubstr("not a voter"));
    node->terminate();
    expect_exit(*node, 0);
}

TEST_F(Health, OfAMemberWithoutItsServiceDoesNotBlameTheOtherMembers) {
    const MemberFiles member(platform_, scratch_.path());
    Words words = as_defines(member.settings());
    words.insert(words.begin(), "node");
    auto node = start_tern(words);
    member.await_counter(memory::counter_type::kClusterRecoveryState, 0);
    (void)ask(0, {member.cluster_directory(), "--alive", "--wait", "--timeout", "60"});
    EXPECT_THAT(ask(1, {member.cluster_directory()}),
                AllOf(HasSubstr("its services"), Not(HasSubstr("majority"))));
    node->terminate();
    expect_exit(*node, 0);
}

/// The test plays the consensus module: it has a mark file, and counters on a real driver.
class HealthOfTheLog : public Health {
  protected:
    void SetUp() override {
        await_line(*driver_, "ready");
        client::Context context;
        context.aeron_directory = aeron_directory_;
        aeron_ = client::Aeron::connect(std::move(context), platform_);
        mark_.signal_ready(platform_.clock.epoch_ms());
        state_ = add(memory::counter_type::kConsensusModuleState, 1);
        election_ = add(memory::counter_type::kClusterElectionState, 17);
        role_ = add(memory::counter_type::kClusterNodeRole, 0);
        commit_ = add(memory::counter_type::kClusterCommitPosition, 0);
    }
    std::unique_ptr<client::Counter> add(std::int32_t type_id, std::int64_t value) {
        auto counter = aeron_->add_counter(type_id, memory::i32_key(0).bytes(), "- clusterId=0");
        counter->set(value);
        return counter;
    }
    std::unique_ptr<platform::posix::Process> start_check() {
        mark_.update_activity(platform_.clock.epoch_ms());
        return start_tern({"health", scratch_.path(), "--timeout", "60"});
    }
    std::string check(int exit_code) { return expect_exit(*start_check(), exit_code); }

    std::string aeron_directory_ = scratch_.path() + "/aeron";
    std::unique_ptr<platform::posix::Process> driver_ =
        start_tern({"driver", "-Daeron.dir=" + aeron_directory_});
    memory::ClusterMarkFile mark_ = memory::ClusterMarkFile::acquire(
        platform_.storage, memory::ClusterComponent::consensus_module,
        {.path = scratch_.path() + "/cluster-mark.dat",
         .now_epoch_ms = platform_.clock.epoch_ms(),
         .pid = platform_.system.process_id()},
        {.member_id = 1, .aeron_directory = aeron_directory_});
    std::unique_ptr<client::Aeron> aeron_;
    std::unique_ptr<client::Counter> state_, election_, role_, commit_;
};

TEST_F(HealthOfTheLog, AFollowerThatReceivesNoLogIsUnhealthy) {
    check(0);  // like Aeron's module, it does not publish its leader's position
    const auto leader_commit = add(290, 0);
    check(0);
    leader_commit->set(4096);
    EXPECT_THAT(check(1), AllOf(HasSubstr("receives no log"), HasSubstr("4.0 KiB behind")));
    (void)ask(0, {scratch_.path(), "--alive"});
    state_->set(3);  // it applies nothing during a snapshot
    check(0);
}

TEST_F(HealthOfTheLog, AFollowerThatIsBehindButAdvancesIsHealthy) {
    const auto leader_commit = add(290, INT64_MAX);
    const auto health = start_check();
    for (std::int64_t position = 0; !health->wait(kNanosPerMilli); ++position) {
        commit_->set(position);
    }
    expect_exit(*health, 0);
}

TEST_F(HealthOfTheLog, ALeaderThatCannotCommitIsUnhealthy) {
    role_->set(2);
    const std::string channel = "aeron:ipc?term-length=64k|alias=log";
    const auto log = aeron_->add_exclusive_publication(channel, 100);
    const auto reader = aeron_->add_subscription(channel, 100);
    check(0);
    const std::array<std::byte, 32> entry{};
    const MemberFiles files(platform_, scratch_.path());
    const std::int64_t deadline_ns = platform_.clock.nano_time() + support::kPatienceNs;
    while (log->offer(ConstBytes(entry)) < 0) ASSERT_LT(platform_.clock.nano_time(), deadline_ns);
    files.await_counter(memory::counter_type::kPublisherPosition, 64);
    EXPECT_THAT(check(1), HasSubstr("commit is stalled at position 0 with 64 B uncommitted"));
    commit_->set(64);
    check(0);
}

TEST_F(Health, IsAnsweredWhateverTheFileSystemDoes) {
    // Who opens a pipe waits for somebody at its other end.
    ASSERT_EQ(::mkfifo((scratch_.path() + "/archive-mark.lnk").c_str(), 0600), 0);
    EXPECT_THAT(ask(1, {scratch_.path(), "--timeout", "0.1"}),
                HasSubstr(scratch_.path() + " does not respond"));
}

TEST_F(Health, KnowsAMistakeFromAnIllness) {
    (void)ask(2, {"--timeout", "never"});
    (void)ask(2, {"-Dnonsense"});
}

}  // namespace
}  // namespace tern
