// A node whose recording.log or log was lost does not start as if nothing had ever been
// acknowledged.

#include <gmock/gmock.h>

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "tern/archive/catalog.hpp"
#include "tern/cluster/client/cluster_client.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/tool/recording_log_rewrite.hpp"
#include "tests/support/test_node.hpp"

namespace tern {
namespace {

using support::TestNode;

class LostRecordingLog : public ::testing::Test {
  protected:
    /// Adds to the counter service's total, and returns it.
    std::int64_t add(std::int64_t value) {
        std::optional<std::int64_t> total;
        cluster::ClusterClientContext context;
        context.ingress_channel = "aeron:udp?term-length=64k";
        context.ingress_endpoints = node_.ingress_endpoints();
        context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=64k";
        context.listener.on_message = [&](const cluster::EgressMessage& message) {
            total = load<std::int64_t>(message.payload.data());
        };
        client::Context aeron;
        aeron.aeron_directory = node_.aeron_directory();
        aeron.use_conductor_invoker = true;
        const auto client = cluster::ClusterClient::connect(context, aeron, platform_);
        std::array<std::byte, sizeof(value)> bytes;
        store(bytes.data(), value);
        client->send(bytes);
        client->poll_until([&] { return total.has_value(); }, "the total");
        return *total;
    }
    void serve_and_lose_the_file() {
        node_.start();
        node_.await_leader();
        EXPECT_EQ(add(7), 7);
        node_.close_and_expect_no_errors();
        const std::string path = node_.cluster_directory() + "/recording.log";
        platform_.storage.open(path, platform::Access::read_write)->truncate(0);
    }

    void expect_refusal(const std::vector<std::string>& texts) {
        node_.start();
        node_.await([&] { return node_.node().ended(); }, "the node's end");
        const std::string failure = node_.node().failure();
        for (const auto& text : texts) EXPECT_THAT(failure, ::testing::HasSubstr(text));
        node_.close();
    }

    platform::Platform platform_ = platform::posix::make_platform();
    TestNode node_{platform_, node::NodeThreading::shared};
};

TEST_F(LostRecordingLog, IsNoticedAndTheStartRefused) {
    serve_and_lose_the_file();
    expect_refusal({"recording.log in " + node_.cluster_directory(), "tern.cluster.new.log"});
}

TEST_F(LostRecordingLog, IsForgottenWhenTheOperatorSaysSo) {
    serve_and_lose_the_file();
    node_.properties().set("tern.cluster.new.log", "true");
    node_.start();
    node_.await_leader();
    EXPECT_EQ(add(1), 1);
    node_.close_and_expect_no_errors();
}

// What upstream's seed-recording-log-from-snapshot makes of the file: its log begins anew.
TEST_F(LostRecordingLog, IsReplacedByOneSeededFromTheSnapshot) {
    node_.start();
    node_.await_leader();
    EXPECT_EQ(add(7), 7);
    node_.take_snapshot();
    node_.close_and_expect_no_errors();
    const auto open = [&] {
        return cluster::RecordingLog(platform_.storage, node_.cluster_directory(),
                                     cluster::RecordingLog::Open::create_or_read_write, 0);
    };
    const auto snapshots = open().latest_snapshots(1);
    platform_.storage.remove(node_.cluster_directory() + "/recording.log");
    cluster::RecordingLog seeded = open();
    for (const std::size_t i : {1U, 0U}) {
        seeded.append_snapshot(snapshots[i].recording_id, snapshots[i].leadership_term_id, 0, 0,
                               snapshots[i].timestamp, snapshots[i].service_id);
    }
    seeded.close();

    for (const std::int64_t total : {8, 9}) {  // and once more, with a log of its own
        node_.start();
        node_.await_leader();
        EXPECT_EQ(add(1), total);
        node_.close_and_expect_no_errors();
    }
}

// As after a power failure, or with an old copy of the archive.
TEST_F(LostRecordingLog, IsNoticedWhenTheLogItselfEndsBeforeTheSnapshot) {
    node_.start();
    node_.await_leader();
    EXPECT_EQ(add(7), 7);
    node_.take_snapshot();
    const std::int64_t recording_id = node_.node().module()->status().log_recording_id;
    node_.close_and_expect_no_errors();
    archive::Catalog catalog({.archive_directory = node_.archive_directory()}, platform_);
    catalog.set_stop_position(recording_id, 0);
    catalog.close();
    expect_refusal({"ends at position 0", "snapshot", "seed-recording-log-from-snapshot"});

    cluster::seed_recording_log_from_snapshot(platform_.storage, node_.cluster_directory());
    node_.start();
    node_.await_leader();
    EXPECT_EQ(add(1), 8);
    node_.close();
}

}  // namespace
}  // namespace tern
