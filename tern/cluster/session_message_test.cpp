#include "tern/cluster/session_message.hpp"

#include <gtest/gtest.h>

#include <array>

namespace tern::cluster {
namespace {

TEST(SessionMessage, is_read_as_the_codec_reads_it_whatever_its_lengths) {
    using wire::cluster::SessionMessageHeader;
    std::array<std::byte, 48> bytes{};
    ASSERT_GT(wire::encode(Bytes(bytes), SessionMessageHeader{7, -8, 9}), 0U);
    for (std::uint16_t block_length = 0; block_length < 50; ++block_length) {
        store(bytes.data(), block_length);
        for (std::size_t length = 0; length <= bytes.size(); ++length) {
            const ConstBytes message = ConstBytes(bytes).first(length);
            const auto decoded = wire::decode<SessionMessageHeader>(message);
            ASSERT_EQ(is_session_message(message), decoded.has_value())
                << block_length << " " << length;
            if (!decoded) continue;
            const auto header = session_header_of(message);
            EXPECT_EQ(header.leadership_term_id, decoded->leadership_term_id);
            EXPECT_EQ(header.cluster_session_id, decoded->cluster_session_id);
            EXPECT_EQ(header.timestamp, decoded->timestamp);
        }
    }
}

TEST(SessionMessage, is_none_of_another_template_or_schema) {
    for (const auto field :
         {offsetof(wire::MessageHeader, template_id), offsetof(wire::MessageHeader, schema_id)}) {
        std::array<std::byte, 48> bytes{};
        ASSERT_GT(wire::encode(Bytes(bytes), wire::cluster::SessionMessageHeader{7, 8, 9}), 0U);
        store<std::uint16_t>(bytes.data() + field, 2);
        EXPECT_FALSE(is_session_message(bytes));
    }
}

}  // namespace
}  // namespace tern::cluster
