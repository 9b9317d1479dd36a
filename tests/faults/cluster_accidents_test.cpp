// Three members as processes, whose directories are lost or swapped while a client counts on.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>

#include "tern/archive/tool/catalog_file.hpp"
#include "tern/base/duration.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tests/support/cluster_rig.hpp"

namespace tern::support {
namespace {

using ::testing::HasSubstr;

class ClusterAccidents : public ::testing::Test {
  protected:
    void start_all() {
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id);
        leader_ = rig_.await_all_in_office();
        first_ = (leader_ + 1) % ClusterRig::kMembers;
        second_ = (leader_ + 2) % ClusterRig::kMembers;
        rig_.user().open();
        rig_.count(100);
    }
    void wipe(std::int32_t id) {
        rig_.terminate(id);
        rig_.delete_directories(id);
        rig_.start(id);
    }
    void await_line(std::int32_t id, const std::string& part) {
        rig_.await("the line: " + part, [&] { return output(id).contains(part); });
    }
    std::string output(std::int32_t id) const {
        std::ostringstream text;
        text << std::ifstream(rig_.member(id).output_path).rdbuf();
        return text.str();
    }
    static std::string run(const std::vector<std::string>& words, int exit_code) {
        return expect_exit(*start_tern(words), exit_code);
    }
    std::string tool(std::int32_t id, std::vector<std::string> words, int exit_code) {
        words.insert(words.begin(), {"cluster-tool", rig_.member(id).files.cluster_directory()});
        return run(words, exit_code);
    }
    nlohmann::json state(std::int32_t id) {
        return nlohmann::json::parse(tool(id, {"member-state", "--json"}, 0));
    }

    ClusterRig rig_{kNanosPerSecond};
    std::int32_t leader_ = -1;
    std::int32_t first_ = -1;
    std::int32_t second_ = -1;
};

TEST_F(ClusterAccidents, AnEmptyMemberWaitsForAQuorumAndThenCopiesASnapshot) {
    start_all();
    rig_.expect_same_snapshots();
    rig_.terminate(second_);
    rig_.count(100);
    wipe(first_);
    await_line(first_, "may have forgotten votes or log entries");
    EXPECT_EQ(state(first_)["standing"], "lost");
    const auto health = run({"health", rig_.member(first_).files.cluster_directory()}, 1);
    EXPECT_THAT(health, HasSubstr("not a voter"));
    rig_.start(second_);
    rig_.await_all_in_office();
    await_line(first_, "has caught up, and is a voter");
    EXPECT_THAT(output(first_), HasSubstr("copying the snapshot at position"));
    EXPECT_EQ(state(first_)["identity"], state(leader_)["identity"]);
    rig_.count(100);
    rig_.expect_same_snapshots();
}

TEST_F(ClusterAccidents, AnEmptyMemberFetchesNoLogFromBeforeASnapshotOfAnEarlierTerm) {
    start_all();
    rig_.expect_same_snapshots();
    rig_.count(100);
    wipe(leader_);
    await_line(leader_, "has caught up, and is a voter");
    rig_.terminate(leader_);

    auto& storage = rig_.platform().storage;
    const auto& files = rig_.member(leader_).files;
    const cluster::RecordingLog log(storage, files.cluster_directory(),
                                    cluster::RecordingLog::Open::read_only, 0);
    const archive::CatalogFile catalog(storage, files.archive_directory(),
                                       platform::Access::read_only);
    const auto recording = std::ranges::find(catalog.entries(), log.find_last_term()->recording_id,
                                             &archive::CatalogEntry::id);
    ASSERT_NE(recording, catalog.entries().end());
    EXPECT_EQ(recording->summary.start_position, log.latest_snapshots(1).at(0).log_position);
}

TEST_F(ClusterAccidents, ASnapshotWithADamagedStopPositionIsReplacedAndDeleted) {
    start_all();
    rig_.expect_same_snapshots();
    rig_.terminate(first_);
    const auto directory = rig_.member(first_).files.archive_directory();
    {
        archive::CatalogFile catalog(rig_.platform().storage, directory,
                                     platform::Access::read_write);
        catalog.set_stop(catalog.entries().back(), std::int64_t{3} << 60, 0);
    }
    const auto segment = directory + "/2-0.rec";
    ASSERT_TRUE(std::filesystem::exists(segment));
    rig_.start(first_);
    rig_.await("the deletion of the snapshot", [&] { return !std::filesystem::exists(segment); });
    rig_.count(100);
    rig_.expect_same_snapshots();
}

TEST_F(ClusterAccidents, ANodeThatIsBehindEveryLogRestartsItselfAndCopiesASnapshot) {
    start_all();
    rig_.terminate(second_);
    const auto directory = rig_.member(second_).directory;
    std::filesystem::copy(directory, directory + ".early",
                          std::filesystem::copy_options::recursive);
    rig_.start(second_);
    rig_.await_all_in_office();
    rig_.count(100);
    rig_.expect_same_snapshots();
    for (const auto id : {first_, leader_}) {
        wipe(id);
        await_line(id, "is a voter");
    }
    rig_.terminate(second_);
    std::filesystem::remove_all(directory);
    std::filesystem::rename(directory + ".early", directory);
    rig_.start(second_);
    rig_.await_all_in_office();
    EXPECT_THAT(output(second_), HasSubstr("restarting the node"));
    rig_.count(100);
    rig_.expect_same_snapshots();
}

TEST_F(ClusterAccidents, ALostQuorumIsRecoveredFromOneMemberWhoseOldPeersAreRefused) {
    start_all();
    EXPECT_THAT(tool(leader_, {"recover", "--accept-loss"}, 255), HasSubstr("is running"));
    const std::string before = state(leader_)["identity"];
    for (const auto id : {second_, leader_, first_}) rig_.terminate(id);
    tool(leader_, {"recover"}, 255);
    EXPECT_EQ(state(leader_)["identity"], before);
    tool(leader_, {"recover", "--accept-loss"}, 0);
    const std::string after = state(leader_)["identity"];
    rig_.delete_directories(first_);
    rig_.start(leader_);
    rig_.start(first_);
    rig_.await_all_in_office();
    rig_.count(100);

    rig_.start(second_);
    EXPECT_EQ(rig_.await_end(second_), 1);
    EXPECT_THAT(output(second_), HasSubstr("has cluster identity " + before +
                                           ", but the other members have " + after));
    rig_.count(100);
}

TEST_F(ClusterAccidents, BootstrapFoundsAClusterWithAMajorityOnce) {
    rig_.set("tern.cluster.founding.needs.all", "true");
    rig_.start(1);
    await_line(1, "cluster-tool");
    EXPECT_THAT(tool(1, {"bootstrap", "-Daeron.cluster.tool.timeout=300ms"}, 255),
                HasSubstr("No cluster was founded"));
    rig_.start(2);
    await_line(2, "No reply from member 0.");
    tool(2, {"bootstrap"}, 0);
    rig_.await_all_in_office();
    tool(1, {"bootstrap"}, 255);
    rig_.start(0);
    rig_.await_all_in_office();
    EXPECT_EQ(state(0)["identity"], state(2)["identity"]);
}

}  // namespace
}  // namespace tern::support
