#include "tern/node/runtime/member_plan.hpp"

#include <gtest/gtest.h>

#include "tern/platform/posix/platform.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::node {
namespace {

class MemberWindows : public ::testing::Test {
  protected:
    MemberWindows() {
        properties_.set("aeron.cluster.members", "0,a:1,a:2,a:3,a:4,a:5");
        properties_.set("aeron.cluster.ingress.channel", "aeron:udp");
        for (const char* name :
             {"aeron.archive.control.channel", "aeron.archive.replication.channel",
              "aeron.cluster.replication.channel"})
            properties_.set(name, "aeron:udp?endpoint=a:5");
    }
    NodeContext plan(std::int64_t limit, const char* name = nullptr, const char* value = nullptr) {
        Properties properties = properties_;
        if (name != nullptr) properties.set(name, value);
        return plan_member(properties, {.max_receive_buffer = limit},
                           platform::posix::make_platform())
            .context;
    }
    static std::int64_t window_of(const std::string& channel) {
        return wire::ChannelUri::parse(channel).get_size("rcv-wnd").value_or(0);
    }

    Properties properties_;
};

TEST_F(MemberWindows, grow_as_far_as_the_kernel_allows) {
    for (const auto& [limit, window] : {std::pair{212'992, 212'992}, {64 << 20, 4 << 20}}) {
        const auto context = plan(limit);
        EXPECT_EQ(context.driver.socket_rcvbuf_length, window);
        EXPECT_EQ(window_of(context.module.log_channel), window);
        EXPECT_EQ(window_of(context.module.replication_channel), window);
        EXPECT_EQ(window_of(context.archive.control_channel), window);
        EXPECT_EQ(context.driver.initial_window_length, 128 << 10) << "of clients' sessions";
    }
}

TEST_F(MemberWindows, never_shrink) { EXPECT_EQ(window_of(plan(65'536).module.log_channel), 0); }

TEST_F(MemberWindows, stay_as_configured) {
    for (const auto& [name, value] : std::initializer_list<std::pair<const char*, const char*>>{
             {"aeron.socket.so_rcvbuf", "128k"},
             {"aeron.rcv.initial.window.length", "64k"},
             {"aeron.cluster.log.channel", "aeron:udp?rcv-wnd=64k"},
             {"aeron.cluster.log.channel", "aeron:udp?term-length=1m"},
             {"aeron.cluster.log.channel", "aeron:udp?endpoint=239.0.0.1:9"},
             {"aeron.cluster.log.channel", "aeron:ipc"},
             {"aeron.archive.replication.channel", "aeron:udp?endpoint=a:5|so-rcvbuf=128k"}}) {
        const auto context = plan(4 << 20, name, value);
        EXPECT_EQ(context.driver.socket_rcvbuf_length, 128 << 10) << value;
        EXPECT_EQ(window_of(context.module.replication_channel), 0) << value;
    }
}

}  // namespace
}  // namespace tern::node
