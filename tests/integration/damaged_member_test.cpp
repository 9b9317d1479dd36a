// A member whose log or snapshot has a flipped bit exits, names the file and the position, and
// changes nothing, so that it serves again once the file is right.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "tern/archive/checksum_file.hpp"
#include "tern/archive/segment_file.hpp"
#include "tern/client/exclusive_publication.hpp"
#include "tern/client/image.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"
#include "tests/support/test_node.hpp"

namespace tern::damaged_member {
namespace {

using platform::posix::Process;
using support::await_line;
using support::expect_exit;
using ::testing::AllOf;
using ::testing::HasSubstr;

constexpr std::int64_t kPaddingBit = 48;  // turns the first frame of a file into padding
constexpr std::int64_t kPayloadBit = 8 * 44;

std::string first_segment(const std::string& archive_directory, std::int64_t recording_id) {
    return platform::join_path(archive_directory, archive::segment_file_name(recording_id, 0));
}

void flip(const std::string& path, std::int64_t bit) {
    const auto file =
        platform::posix::make_platform().storage.open(path, platform::Access::read_write);
    std::array<std::byte, 1> byte{};
    ASSERT_EQ(file->read_at(bit / 8, byte), 1U);
    byte[0] ^= static_cast<std::byte>(1 << (bit % 8));
    file->write_at(bit / 8, byte);
}

class DamagedMember : public ::testing::Test {
  protected:
    std::unique_ptr<Process> start(std::vector<std::string> arguments) {
        for (auto& define : support::as_defines(member_.settings())) arguments.push_back(define);
        return support::start_tern(arguments);
    }
    std::unique_ptr<Process> start_node() { return start({"node", "--service", "counter"}); }

    /// Runs the node for one command of the counter's client, and returns the answer.
    std::string serve(std::vector<std::string> command, const std::string& ending = "abort") {
        const auto node = start_node();
        await_line(*node, "LEADER in leadership term");
        command.insert(command.begin(), "counter");
        command.insert(command.end(), {"--endpoints", member_.ingress_endpoint()});
        auto answer = expect_exit(*support::start_tern(command), 0);
        expect_exit(*support::start_tern({"cluster-tool", member_.cluster_directory(), ending}), 0);
        expect_exit(*node, 0);
        return answer;
    }

    static auto names(const std::string& path) {
        return AllOf(HasSubstr("position=0 "), HasSubstr(path + " failed verification"),
                     HasSubstr("restore the archive from a copy"));
    }

    void expect_refusal_until_repaired(std::int64_t recording_id, std::int64_t bit) {
        const auto path = first_segment(member_.archive_directory(), recording_id);
        flip(path, bit);
        EXPECT_THAT(expect_exit(*start_node(), 1), names(path));
        flip(path, bit);
    }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    support::MemberFiles member_{platform_, scratch_.path()};
};

TEST_F(DamagedMember, ExitsUntilItsLogIsRight) {
    EXPECT_EQ(serve({"add", "1000"}), "1000\n");
    for (const auto bit : {kPaddingBit, kPayloadBit}) expect_refusal_until_repaired(0, bit);
    EXPECT_EQ(serve({"read"}), "1000\n");
}

TEST_F(DamagedMember, ExitsUntilItsSnapshotsAreRight) {
    EXPECT_EQ(serve({"add", "1000"}, "shutdown"), "1000\n");
    for (const auto recording_id : {1, 2}) expect_refusal_until_repaired(recording_id, kPayloadBit);
    EXPECT_EQ(serve({"read"}), "1000\n");
}

TEST_F(DamagedMember, EndsAConsensusModuleInAProcessOfItsOwn) {
    EXPECT_EQ(serve({"add", "1000"}), "1000\n");
    const auto path = first_segment(member_.archive_directory(), 0);
    flip(path, kPayloadBit);
    const auto archive = start({"archive"});
    await_line(*archive, "is running");
    const auto module = start({"module"});
    const auto service = start({"service", "counter"});
    EXPECT_THAT(expect_exit(*module, 1), names(path));
    archive->terminate();
    expect_exit(*archive, 0);
}

TEST_F(DamagedMember, KeepsItsDamageWhenTheToolIsAskedForNewChecksums) {
    EXPECT_EQ(serve({"add", "1000"}), "1000\n");
    const auto path = first_segment(member_.archive_directory(), 0);
    const auto add_checksums = [&](int exit_code) {
        return expect_exit(*support::start_tern({"archive-tool", member_.archive_directory(),
                                                 "checksum", "CRC-32C", "-a"}),
                           exit_code);
    };
    flip(path, kPayloadBit);
    EXPECT_THAT(add_checksums(255), HasSubstr("the frame at position 0 is damaged"));
    flip(path, kPayloadBit);
    add_checksums(0);
    expect_refusal_until_repaired(0, kPayloadBit);
    EXPECT_EQ(serve({"read"}), "1000\n");
}

TEST_F(DamagedMember, RecordsNoChecksumsWhenTheyAreSwitchedOff) {
    member_.set("tern.archive.frame.checksums", "false");
    EXPECT_EQ(serve({"add", "1000"}), "1000\n");
    EXPECT_FALSE(platform_.storage.exists(
        platform::join_path(member_.archive_directory(), archive::kChecksumFileName)));
}

/// Has no end marker in its snapshot, and reads until the replay ends.
class TrustingService final : public cluster::ClusteredService {
  public:
    static constexpr int kMessages = 400;

    void on_start(cluster::Cluster& cluster, client::Image* snapshot) override {
        cluster_ = &cluster;
        while (snapshot != nullptr && !snapshot->is_closed() && !snapshot->is_end_of_stream()) {
            cluster.idle(snapshot->poll([](ConstBytes, const client::Header&) {}, 10));
        }
        has_loaded = snapshot != nullptr;
    }
    void on_session_message(cluster::ClientSession*, std::int64_t, ConstBytes,
                            const client::Header&) override {}
    void on_take_snapshot(client::ExclusivePublication& snapshot) override {
        const std::array<std::byte, 992> message{};
        for (int i = 0; i < kMessages; ++i) {
            while (snapshot.offer(message) < 0) cluster_->idle();
        }
    }
    void on_terminate(cluster::Cluster&) override { was_active = true; }

    std::atomic<bool> has_loaded{false};
    std::atomic<bool> was_active{false};

  private:
    cluster::Cluster* cluster_ = nullptr;
};

TEST(DamagedSnapshot, IsNotTakenForAShorterOne) {
    support::TestNode node(platform::posix::make_platform(), node::NodeThreading::single);
    node.properties().set("aeron.cluster.snapshot.channel", "aeron:ipc?term-length=64k");
    node.properties().set("aeron.archive.segment.file.length", "1m");
    std::shared_ptr<TrustingService> service;
    node.on_start = [&](node::NodeContext& context) {
        context.container->service = service = std::make_shared<TrustingService>();
    };
    node.start();
    node.await_leader();
    node.take_snapshot();
    node.close_and_expect_no_errors();

    const auto path = first_segment(node.archive_directory(), 1);
    constexpr std::int64_t kFifthTerm = 4 * 64 * 1024;
    flip(path, 8 * kFifthTerm + kPayloadBit);
    node.start();
    node.await(
        [&] {
            const auto status = node.node().container()->status();
            return status.is_closed || status.is_active;
        },
        "the service's start");
    node.close();
    EXPECT_TRUE(service->has_loaded);
    EXPECT_FALSE(service->was_active);
    EXPECT_THAT(node.errors(),
                ::testing::Contains(AllOf(HasSubstr("failed to start service"), HasSubstr(path))));
}

}  // namespace
}  // namespace tern::damaged_member
