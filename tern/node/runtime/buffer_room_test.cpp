#include "tern/node/runtime/buffer_room.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern::node {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr std::int64_t kMegabytes = 1 << 20;

TEST(BufferRoom, defaults_stay_where_they_fit) {
    Properties properties;
    EXPECT_EQ(choose_node_buffers(properties, 250 * kMegabytes), "");
    EXPECT_FALSE(properties.find("aeron.term.buffer.length"));
}

TEST(BufferRoom, a_container_has_streams_of_short_terms) {
    Properties properties;
    EXPECT_THAT(choose_node_buffers(properties, 64 * kMegabytes),
                HasSubstr("aeron.term.buffer.length=1m, aeron.ipc.term.buffer.length=1m"));
    EXPECT_EQ(properties.get("aeron.cluster.log.channel", ""), "aeron:udp?term-length=1m");
}

TEST(BufferRoom, what_fits_or_is_set_stays) {
    Properties properties;
    properties.set("aeron.ipc.term.buffer.length", "8m");
    EXPECT_THAT(choose_node_buffers(properties, 128 * kMegabytes),
                Not(HasSubstr("term.buffer.length")));
    EXPECT_EQ(properties.get("aeron.ipc.term.buffer.length", ""), "8m");
}

}  // namespace
}  // namespace tern::node
