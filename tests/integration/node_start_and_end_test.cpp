// What a node checks and keeps when it starts, and when it counts as ended.

#include <gmock/gmock.h>

#include <memory>
#include <string>
#include <vector>

#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/tool/cluster_directory.hpp"
#include "tern/logbuffer/position.hpp"
#include "tern/wire/data_header.hpp"
#include "tests/support/test_node.hpp"

namespace tern {
namespace {

using support::TestNode;
using ::testing::HasSubstr;

TEST(NodeStart, EndsWithTheReasonWhyItsArchiveCannotStart) {
    for (const auto threading : {node::NodeThreading::single, node::NodeThreading::shared}) {
        const auto platform = platform::posix::make_platform();
        platform::UdpSocketOptions options;
        options.bind_address = platform::SocketAddress::ipv4({127, 0, 0, 1}, 0);
        const auto taken = platform.network.open(options);
        ASSERT_TRUE(taken);
        TestNode node(platform, threading);
        node.properties().set("tern.cluster.close.timeout", "100ms");  // nobody answers any more
        node.properties().set("aeron.archive.control.channel",
                              "aeron:udp?endpoint=" + (*taken)->local_address().to_string());
        node.start();
        node.await([&] { return node.node().ended(); }, "the node's end");
        EXPECT_THAT(node.node().failure(), HasSubstr("Address already in use"));
        node.close();
    }
}

/// Makes the last message of the log one that cannot be decoded.
void damage_log(platform::Storage& storage, const std::string& archive_directory) {
    const auto file =
        storage.open_mapped(archive_directory + "/0-0.rec", platform::Access::read_write);
    std::byte* const log = file->bytes().data();
    std::int64_t last = 0;
    for (std::int64_t next = 0; const auto length = load<std::int32_t>(log + next);) {
        last = next;
        next += logbuffer::align_frame(length);
    }
    constexpr std::uint16_t kBlockLength = 1;
    store(log + last + wire::kDataHeaderLength, kBlockLength);
}

// Its services end first, for no reason that they know.
TEST(NodeStart, EndsWithTheReasonThatItsModuleHas) {
    const auto platform = platform::posix::make_platform();
    TestNode node(platform, node::NodeThreading::shared);
    // Otherwise the checksum would find the change first.
    node.properties().set("tern.archive.frame.checksums", "false");
    node.start();
    node.await_leader();
    node.close();
    damage_log(platform.storage, node.archive_directory());
    node.start();
    node.await([&] { return node.node().ended(); }, "the node's end");
    node.close();
    EXPECT_THAT(node.node().failure(), HasSubstr("malformed"));
}

class LastWords final : public cluster::ClusteredService {
  public:
    void on_start(cluster::Cluster&, client::Image*) override {}
    void on_session_open(cluster::ClientSession&, std::int64_t) override {}
    void on_session_close(cluster::ClientSession&, std::int64_t, cluster::CloseReason) override {}
    void on_session_message(cluster::ClientSession*, std::int64_t, ConstBytes,
                            const client::Header&) override {}
    void on_timer_event(std::int64_t, std::int64_t) override {}
    void on_take_snapshot(client::ExclusivePublication&) override {}
    void on_role_change(cluster::Role) override {}
    void on_terminate(cluster::Cluster&) override { throw Error("more light"); }
};

TEST(NodeStart, KeepsWhatTheServiceBeforeHadInItsErrorLog) {
    const auto platform = platform::posix::make_platform();
    TestNode node(platform, node::NodeThreading::shared);
    node.on_start = [](node::NodeContext& context) {
        context.container->service = std::make_shared<LastWords>();
    };
    for (int i = 0; i < 2; ++i) {
        node.start();
        node.await_leader();
        node.close();
    }
    std::vector<std::string> kept;
    for (const auto& name : platform.storage.list(node.cluster_directory())) {
        if (name.starts_with("CONTAINER-") && name.ends_with("-error.log")) kept.push_back(name);
    }
    ASSERT_EQ(kept.size(), 1U);
    const auto file = platform.storage.open(node.cluster_directory() + "/" + kept.front(),
                                            platform::Access::read_only);
    std::string text(static_cast<std::size_t>(file->size()), '\0');
    file->read_at(0, std::as_writable_bytes(std::span(text)));
    EXPECT_THAT(text, HasSubstr("more light"));
}

TEST(NodeStart, LeadsToolsToMarkFilesThatAreElsewhere) {
    const auto platform = platform::posix::make_platform();
    TestNode node(platform, node::NodeThreading::shared);
    const std::string marks = node.cluster_directory() + "/marks";
    node.properties().set("aeron.cluster.mark.file.dir", marks);
    node.start();
    node.await_leader();
    node.close();
    const cluster::ClusterDirectory directory(platform.storage, node.cluster_directory());
    EXPECT_EQ(directory.module_mark_path(), marks + "/cluster-mark.dat");
    EXPECT_THAT(directory.service_mark_paths(),
                ::testing::ElementsAre(marks + "/cluster-mark-service-0.dat"));
}

// The service ends first; the module then still has to note the end of the term.
TEST(NodeEnd, IsThatOfItsModule) {
    const auto platform = platform::posix::make_platform();
    TestNode layout(platform, node::NodeThreading::single);
    layout.start();
    layout.await_leader();
    layout.toggle(cluster::ControlToggle::shutdown);
    node::ClusteredNode& node = layout.node();
    layout.await([&] { return node.module()->status().state == cluster::ModuleState::terminating; },
                 "the snapshot");
    const auto agents = node.agents();  // driver, archive, module, container
    agents[2]->do_work();               // tells the service
    const std::int64_t deadline_ns = platform.clock.nano_time() + support::kPatienceNs;
    while (!node.container()->status().is_closed) {
        ASSERT_LT(platform.clock.nano_time(), deadline_ns) << "the service does not end";
        for (const std::size_t i : {0U, 1U, 3U}) agents[i]->do_work();
    }
    EXPECT_FALSE(node.ended());
    layout.await([&] { return node.ended(); }, "the module's end");
    layout.close_and_expect_no_errors();
    const cluster::RecordingLog log(platform.storage, layout.cluster_directory(),
                                    cluster::RecordingLog::Open::read_only, 0);
    EXPECT_NE(log.find_last_term()->log_position, cluster::kNullPosition);
}

}  // namespace
}  // namespace tern
