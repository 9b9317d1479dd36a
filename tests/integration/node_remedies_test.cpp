// Members that refuse to start from their own files, and what docs/cluster.md tells operators to do
// about it, done as it says.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fmt/format.h>

#include <string>

#include "tern/base/version.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/logbuffer/position.hpp"
#include "tern/wire/cluster_snapshot_messages.hpp"
#include "tern/wire/data_header.hpp"
#include "tests/support/tern_process.hpp"
#include "tests/support/test_node.hpp"

namespace tern::support {
namespace {

using ::testing::ContainsRegex;

class NodeRemedies : public ::testing::Test {
  protected:
    void expect_start() {
        node_.start();
        node_.await_leader();
        EXPECT_EQ(node_.node().failure(), "");
    }
    void expect_refusal(const std::string& reason) {
        node_.start();
        node_.await([&] { return node_.node().ended(); }, "the node's end");
        node_.close();
        EXPECT_THAT(node_.node().failure(), ContainsRegex(reason));
    }
    /// Of the newest snapshot of the module, which then counts a message that it does not have.
    void damage_snapshot() {
        const cluster::RecordingLog log(platform_.storage, node_.cluster_directory(),
                                        cluster::RecordingLog::Open::read_only, 0);
        const auto recording_id = log.latest_snapshots(1).front().recording_id;
        const auto file = platform_.storage.open_mapped(
            fmt::format("{}/{}-0.rec", node_.archive_directory(), recording_id),
            platform::Access::read_write);
        std::byte* frame = file->bytes().data();
        while (const auto length = load<std::int32_t>(frame)) {
            std::byte* const message = frame + wire::kDataHeaderLength;
            const auto header = wire::MessageHeader::read(
                ConstBytes(message, static_cast<std::size_t>(length - wire::kDataHeaderLength)));
            if (header && header->template_id == wire::cluster::PendingMessageTracker::kId.id) {
                std::byte* const next_id = message + wire::MessageHeader::kLength;
                store(next_id, load<std::int64_t>(next_id) + 1);
            }
            frame += logbuffer::align_frame(length);
        }
    }

    platform::Platform platform_ = platform::posix::make_platform();
    TestNode node_{platform_, node::NodeThreading::shared};
};

TEST_F(NodeRemedies, of_a_snapshot_whose_pending_messages_are_wrong) {
    // Otherwise the checksum would find the change first.
    node_.properties().set("tern.archive.frame.checksums", "false");
    expect_start();
    node_.take_snapshot();
    node_.take_snapshot();
    node_.close();
    damage_snapshot();
    expect_refusal("snapshot has incorrect pending message");
    const auto tool =
        start_tern({"cluster-tool", node_.cluster_directory(), "invalidate-latest-snapshot"});
    expect_exit(*tool, 0);
    expect_start();
    node_.close();
}

TEST_F(NodeRemedies, of_another_application_version) {
    std::int32_t version = pack_version(1, 4, 0);
    node_.on_start = [&](node::NodeContext& context) {
        context.module.app_version = context.container->app_version = version;
    };
    for (const bool has_snapshot : {false, true}) {
        version = pack_version(1, 4, 0);
        expect_start();
        node_.await([&] { return node_.counter(memory::counter_type::kClusterCommitPosition) > 0; },
                    "the version in the log");
        if (has_snapshot) node_.take_snapshot();
        node_.close();
        version = pack_version(2, 0, 0);
        expect_refusal("incompatible (app )?version");  // module or service, whichever is first
    }
    version = pack_version(1, 5, 0);
    expect_start();
    node_.close();
}

}  // namespace
}  // namespace tern::support
