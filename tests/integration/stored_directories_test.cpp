// Directories that earlier releases wrote (tests/stored) open with all of their data. The processes
// use the stored properties files; only the ports and the Aeron directory are overridden.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tern/cluster/cluster_types.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/test_paths.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/member_hosts.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::stored_directories {
namespace {

using nlohmann::json;
using platform::posix::Process;
using support::await_line;
using support::expect_exit;
using ::testing::HasSubstr;

using Words = std::vector<std::string>;

class StoredDirectories : public ::testing::Test {
  protected:
    void unpack(const std::string& name) {
        platform::posix::ProcessOptions options;
        options.arguments = {"tar", "-xJf", TERN_SOURCE_DIR "/tests/stored/" + name + ".tar.xz",
                             "-C", scratch_.path()};
        EXPECT_EQ(Process(options).wait(support::kPatienceNs), 0);
        root_ = scratch_.path() + "/" + name;
    }

    /// Appends to a properties file, because a file takes precedence over -D options.
    void override_settings(const std::string& properties, const support::Settings& settings) const {
        std::ofstream file(root_ + "/" + properties, std::ios::app);
        for (const auto& [name, value] : settings) file << name << '=' << value << '\n';
    }

    /// Starts `tern ARGUMENTS` in the unpacked directory.
    [[nodiscard]] std::unique_ptr<Process> start(const Words& arguments) const {
        platform::posix::ProcessOptions options;
        options.arguments = arguments;
        options.arguments.insert(options.arguments.begin(), TERN_BINARY);
        options.environment = {{"AERON_CLUSTER_INGRESS_ENDPOINTS", ingress_endpoints_}};
        options.working_directory = root_;
        options.output = platform::posix::Output::pipe;
        return std::make_unique<Process>(options);
    }

    std::string run(const Words& arguments, int exit_code = 0) const {
        return expect_exit(*start(arguments), exit_code);
    }

    static void stop(Process& process) {
        process.terminate();
        expect_exit(process, 0);
    }

    /// Chooses free ports for a cluster of `count` members.
    void choose_endpoints(int count) {
        for (int id = 0; id < count; ++id) {
            const auto next = [&] { return support::free_endpoint(platform_); };
            const std::string ingress = next();
            archive_endpoints_.push_back(next());
            members_ += fmt::format("{}{},{},{},{},{},{}", id == 0 ? "" : "|", id, ingress, next(),
                                    next(), next(), archive_endpoints_.back());
            ingress_endpoints_ += fmt::format("{}{}={}", id == 0 ? "" : ",", id, ingress);
        }
    }

    /// Starts the member whose files are in `name`, relative to the unpacked directory.
    [[nodiscard]] std::unique_ptr<Process> start_member(const std::string& service,
                                                        const std::string& properties,
                                                        const std::string& name,
                                                        std::size_t id) const {
        override_settings(properties, {{"aeron.dir", fmt::format("{}/{}/aeron", root_, name)},
                                       {"aeron.cluster.members", members_},
                                       {"aeron.archive.control.channel",
                                        "aeron:udp?endpoint=" + archive_endpoints_.at(id)}});
        return start({"node", "--service", service, properties});
    }

    [[nodiscard]] std::unique_ptr<Process> start_only_member(const std::string& service) const {
        auto node = start_member(service, "node.properties", ".", 0);
        await_line(*node, "LEADER in leadership term");
        return node;
    }

    void expect_stored_keys() const {
        EXPECT_EQ(run({"kv", "get", "colour"}), "green\n");
        EXPECT_EQ(run({"kv", "get", "städte"}), "Zürich 東京\n");
        EXPECT_EQ(run({"kv", "get", "after"}), "snapshot\n");
        EXPECT_THAT(run({"kv", "get", "gone"}, 3), HasSubstr("gone"));
    }

    void expect_verified_replay(const std::string& recording_id, int messages, int length) const {
        const json summary =
            json::parse(run({"replay", recording_id, "--dir", "aeron", "--verify", "--json"}));
        EXPECT_EQ(summary["verification"]["good"], messages) << summary;
        EXPECT_EQ(summary["bytes"], messages * length) << summary;
    }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    std::string root_;
    std::string members_;
    std::string ingress_endpoints_;
    Words archive_endpoints_;
};

TEST_F(StoredDirectories, ArchiveOfTheFirstReleaseReplaysEveryMessage) {
    unpack("archive-f184efb");
    override_settings("archive.properties",
                      {{"aeron.dir", root_ + "/aeron"},
                       {"aeron.archive.control.channel",
                        "aeron:udp?endpoint=" + support::free_endpoint(platform_)}});
    const auto archive = start({"archive", "archive.properties"});
    await_line(*archive, "is running");

    const json list = json::parse(run({"replay", "--dir", "aeron", "--list", "--json"}));
    std::vector<std::int64_t> ends;
    for (const json& recording : list["recordings"]) {
        ends.push_back(recording["end_position"].get<std::int64_t>());
    }
    EXPECT_THAT(ends, ::testing::ElementsAre(96'096, 20'608, 192));
    expect_verified_replay("0", 600, 100);
    expect_verified_replay("1", 4, 5'000);
    const std::string printed = run({"replay", "2", "--dir", "aeron", "--print"});
    for (const int offset : {0, 64, 128}) {
        EXPECT_THAT(printed, HasSubstr(fmt::format("(12@{}) <<Hello World!>>", offset)));
    }
    stop(*archive);

    EXPECT_EQ(run({"archive-tool", "archive", "verify", "-a", "-checksum",
                   "io.aeron.archive.checksum.Crc32"}),
              "(recordingId=0) OK\n(recordingId=1) OK\n(recordingId=2) OK\n");
}

TEST_F(StoredDirectories, CounterOfTheFirstReleaseKeepsItsTotalAndCountsOn) {
    unpack("counter-f184efb");
    choose_endpoints(1);
    auto node = start_only_member("counter");
    EXPECT_EQ(run({"counter", "read"}), "42\n");
    EXPECT_EQ(run({"counter", "add", "1"}), "43\n");
    stop(*node);

    node = start_only_member("counter");
    EXPECT_EQ(run({"counter", "read"}), "43\n");
    stop(*node);
}

TEST_F(StoredDirectories, KeyValueStoreOfTheFirstReleaseKeepsEveryKey) {
    unpack("kv-f184efb");
    choose_endpoints(1);
    auto node = start_only_member("kv");
    expect_stored_keys();
    run({"kv", "put", "new", "value"});
    stop(*node);

    node = start_only_member("kv");
    expect_stored_keys();
    EXPECT_EQ(run({"kv", "get", "new"}), "value\n");
    stop(*node);
}

TEST_F(StoredDirectories, ClusterOfTheSecondReleaseKeepsEveryKeyAcrossAChangeOfLeader) {
    constexpr int kMembers = 3;
    unpack("kv3-e7b4c9e");
    choose_endpoints(kMembers);
    std::vector<std::unique_ptr<Process>> nodes;
    std::vector<support::MemberFiles> files;
    for (int id = 0; id < kMembers; ++id) {
        const std::string name = fmt::format("member-{}", id);
        nodes.push_back(start_member("kv", name + ".properties", name, nodes.size()));
        files.emplace_back(platform_, root_ + "/" + name, id, members_);
    }
    for (const auto& member : files) {
        member.await_counter(memory::counter_type::kClusterElectionState,
                             static_cast<std::int64_t>(cluster::ElectionState::closed));
    }
    expect_stored_keys();
    EXPECT_EQ(run({"kv", "get", "term"}), "one\n");
    run({"kv", "put", "new", "value"});

    const auto leader = std::ranges::find_if(files, [](const auto& member) {
        return member.counter(memory::counter_type::kClusterNodeRole) ==
               static_cast<std::int64_t>(cluster::Role::leader);
    });
    ASSERT_NE(leader, files.end());
    const auto leader_node = nodes.begin() + (leader - files.begin());
    stop(**leader_node);
    nodes.erase(leader_node);

    expect_stored_keys();
    EXPECT_EQ(run({"kv", "get", "term"}), "one\n");
    EXPECT_EQ(run({"kv", "get", "new"}), "value\n");
    for (const auto& node : nodes) stop(*node);
}

/// At level 1 the addresses are part of the data, so these members get a network of their own.
class StoredDataDirectories : public support::MemberHosts {
  protected:
    StoredDataDirectories() : MemberHosts(4) {}
};

TEST_F(StoredDataDirectories, EveryMemberOfTheThirdReleaseServesEveryKey) {
    const std::string root = scratch_.path() + "/data3-18747f8";
    network_->run_on_host(0, fmt::format("tar -xJf '{}/tests/stored/data3-18747f8.tar.xz' -C '{}'",
                                         TERN_SOURCE_DIR, scratch_.path()));
    const auto node = [&](int id) {
        platform_.storage.create_directories(fmt::format("{}/{}", scratch_.path(), id),
                                             platform::Visibility::shared);
        platform_.storage.rename(fmt::format("{}/member-{}", root, id), data(id));
        return spawn_on(0, {"tern", "node", "--data", data(id), root + "/node.properties"});
    };
    const auto get = [&](const std::string& key, int exit_code = 0) {
        return run_on(0,
                      {"tern", "kv", "get", key, "--endpoints",
                       "0=localhost:9000,1=localhost:9100,3=localhost:9300"},
                      exit_code);
    };
    const support::Settings values{{"colour", "green"},   {"städte", "Zürich 東京"},
                                   {"filler", "x"},       {"replaced", "2 by 3"},
                                   {"once", "second"},    {"table", "loaded"},
                                   {"after", "snapshot"}, {"term", "last"}};
    for (const int id : {0, 1, 3}) members_[id] = node(id);
    for (const int id : {0, 1, 3}) {
        if (leader() != id)
            run({"tern", "cluster-tool", data(leader()), "transfer-leadership",
                 std::to_string(id)});
        ASSERT_EQ(leader(), id);
        for (const auto& [key, value] : values) EXPECT_EQ(get(key), value + "\n");
        get("gone", 3);
        EXPECT_THAT(run({"tern", "cluster-tool", data(id), "member-state"}),
                    HasSubstr("bd0c07919e7593ccafe98be30edf8bf1"));
    }
    EXPECT_THAT(expect_exit(*node(2), 1), HasSubstr("has been removed"));
    for (const auto& [id, member] : members_) {
        member->terminate();
        EXPECT_THAT(expect_exit(*member, 0),
                    ::testing::Not(::testing::ContainsRegex("will replace|admitted")));
    }
}

}  // namespace
}  // namespace tern::stored_directories
