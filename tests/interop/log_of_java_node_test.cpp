// `tern log` and --replay on the directories of Aeron's Java node, which records checksums.

#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "java_driver.hpp"
#include "tern/node/embedded_client.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::interop {
namespace {

TEST(LogOfJavaNode, IsReadVerifiedAndReplayed) {
    using ::testing::HasSubstr;
    const platform::Platform platform = platform::posix::make_platform();
    support::ScratchDirectory scratch(platform);
    const std::string& data = scratch.path();
    const std::string ingress = support::free_endpoint(platform);
    std::string members = "0," + ingress;
    for (int i = 0; i < 4; ++i) members += "," + support::free_endpoint(platform);
    const auto node =
        start_java_program("UpstreamNode", {data + "/aeron", data, members, "0", "counter"},
                           {"aeron.archive.record.checksum=io.aeron.archive.checksum.Crc32"});
    support::await_line(*node, "STARTED");
    const auto tern = [](const std::vector<std::string>& arguments, int exit_code = 0) {
        return support::expect_exit(*support::start_tern(arguments), exit_code);
    };

    int replies = 0;
    cluster::ClusterClientContext context;
    context.ingress_endpoints = ingress;
    context.message_timeout_ns = support::kPatienceNs;
    context.listener.on_message = [&](const cluster::EgressMessage& /*reply*/) { ++replies; };
    const auto client = node::connect_with_embedded_driver(context);
    const auto add = [&](char number, std::size_t length) {
        const int before = replies;
        client->send(number + std::string(length - 1, '\0'));
        client->poll_until([&] { return replies > before; }, "the reply");
    };
    add(40, 8);
    add(2, 3000);
    EXPECT_THAT(tern({"log", data, "--last", "1"}), HasSubstr("(3000 bytes)"));
    node->kill();
    EXPECT_TRUE(node->wait(support::kPatienceNs));

    EXPECT_THAT(tern({"service", "counter", "--replay", data + "/cluster"}),
                HasSubstr(R"(: "*\x00\x00)"));  // 42
    scratch.expect_damage();
    const auto segment =
        platform.storage.open(data + "/archive/0-0.rec", platform::Access::read_write);
    segment->write_at(256 + 64, as_bytes(")"));  // 41 differs from 40 in one bit.
    EXPECT_THAT(tern({"log", data}, 1), HasSubstr("position 256 does not match its checksum"));
    segment->write_at(256 + 64, as_bytes("garbage"));
    EXPECT_THAT(tern({"log", data}), HasSubstr("position 256 matches no checksum"));
}

}  // namespace
}  // namespace tern::interop
