#include "tern/archive/client/archive_client_context.hpp"

#include <gmock/gmock.h>

namespace tern::archive {
namespace {

using ::testing::HasSubstr;

std::string refusal(const ArchiveClientContext& context) {
    try {
        context.validate();
    } catch (const ConfigurationError& error) {
        return error.what();
    }
    return {};
}

TEST(ArchiveClientContext, has_upstreams_defaults) {
    const auto context = ArchiveClientContext::from_properties({});
    EXPECT_EQ(context.control_request_stream_id, 10);
    EXPECT_EQ(context.control_response_stream_id, 20);
    EXPECT_EQ(context.recording_events_stream_id, 30);
    EXPECT_EQ(context.message_timeout_ns, 10'000'000'000);
    EXPECT_EQ(context.message_retry_attempts, 3);
    EXPECT_EQ(context.control_term_buffer_length, 65536);
    EXPECT_EQ(context.control_mtu_length, 1408);
    EXPECT_TRUE(context.control_term_buffer_sparse);
    EXPECT_EQ(refusal(context), "");
}

TEST(ArchiveClientContext, takes_upstreams_properties_and_environment) {
    Properties properties;
    properties.set_from_environment({{"AERON_ARCHIVE_CONTROL_CHANNEL", "aeron:udp?endpoint=a:1"},
                                     {"AERON_ARCHIVE_MESSAGE_TIMEOUT", "3s"},
                                     {"AERON_DIR", "/dev/shm/other"}});
    for (const char* define :
         {"aeron.archive.client.name=me", "aeron.archive.control.stream.id=11",
          "aeron.archive.control.response.channel=aeron:udp?endpoint=b:0",
          "aeron.archive.control.response.stream.id=21",
          "aeron.archive.recording.events.channel=aeron:udp?endpoint=c:1",
          "aeron.archive.recording.events.stream.id=31", "aeron.archive.message.retry.attempts=5",
          "aeron.archive.control.term.buffer.length=128k",
          "aeron.archive.control.term.buffer.sparse=false", "aeron.mtu.length=4k"}) {
        properties.set_from_define(define);
    }
    const auto context = ArchiveClientContext::from_properties(properties);
    EXPECT_EQ(context.aeron_directory, "/dev/shm/other");
    EXPECT_EQ(context.client_name, "me");
    EXPECT_EQ(context.control_request_channel, "aeron:udp?endpoint=a:1");
    EXPECT_EQ(context.control_request_stream_id, 11);
    EXPECT_EQ(context.control_response_channel, "aeron:udp?endpoint=b:0");
    EXPECT_EQ(context.control_response_stream_id, 21);
    EXPECT_EQ(context.recording_events_channel, "aeron:udp?endpoint=c:1");
    EXPECT_EQ(context.recording_events_stream_id, 31);
    EXPECT_EQ(context.message_timeout_ns, 3'000'000'000);
    EXPECT_EQ(context.message_retry_attempts, 5);
    EXPECT_EQ(context.control_term_buffer_length, 128 * 1024);
    EXPECT_FALSE(context.control_term_buffer_sparse);
    EXPECT_EQ(context.control_mtu_length, 4096) << "the driver's, where the client has none";
    properties.set_from_define("aeron.archive.control.mtu.length=2048");
    EXPECT_EQ(ArchiveClientContext::from_properties(properties).control_mtu_length, 2048);
}

TEST(ArchiveClientContext, says_what_cannot_be) {
    Properties properties;
    properties.set_from_define("aeron.archive.message.retry.attempts=0");
    EXPECT_THROW((void)ArchiveClientContext::from_properties(properties), ConfigurationError);
    ArchiveClientContext context;
    context.client_name = std::string(101, 'x');
    EXPECT_THAT(refusal(context), HasSubstr("client_name"));
    context = {};
    context.control_response_channel = "";
    EXPECT_THAT(refusal(context), HasSubstr("control_response_channel must be set"));
    context = {};
    context.message_timeout_ns = 0;
    EXPECT_THAT(refusal(context), HasSubstr("message_timeout_ns"));
}

}  // namespace
}  // namespace tern::archive
