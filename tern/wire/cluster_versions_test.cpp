// Cluster messages that have fields of upstream 1.53 and 1.54, by hand from the tables of chapter
// 05 (VER-7) and 50 (CLF-3, CLF-4, CLF-7): what we write, and what we make of other versions.

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tern/wire/cluster_messages.hpp"
#include "tern/wire/hex_test_support.hpp"

namespace tern::wire::cluster {
namespace {

using testing::from_hex;
using testing::to_hex;

template <typename Message>
std::string encoded(const Message& message) {
    std::vector<std::byte> bytes(encoded_length(message));
    EXPECT_EQ(encode(bytes, message), bytes.size());
    return to_hex(bytes);
}

/// Block length, template, schema 111, version: two bytes each, little-endian.
TEST(ClusterVersions, TerminationAsksForAnAckInVersion17) {
    const std::string bytes =
        "0c002a006f001100"
        "0807060504030201"
        "01000000";
    EXPECT_EQ(encoded(ServiceTerminationPosition{.log_position = 0x0102030405060708,
                                                 .ack_required = BooleanType::yes}),
              bytes);
    EXPECT_EQ(decode<ServiceTerminationPosition>(from_hex(bytes))->ack_required, BooleanType::yes);
}

TEST(ClusterVersions, TerminationOfAnOlderModuleDoesNotSay) {
    const auto older =
        decode<ServiceTerminationPosition>(from_hex("08002a006f001000"
                                                    "0807060504030201"));
    ASSERT_TRUE(older);
    EXPECT_EQ(older->log_position, 0x0102030405060708);
    EXPECT_EQ(older->ack_required, BooleanType::null);
}

constexpr const char* kAction =
    "0100000000000000"  // leadershipTermId
    "0002000000000000"  // logPosition
    "0300000000000000"  // timestamp
    "02000000"          // SNAPSHOT
    "00000000";         // flags

TEST(ClusterVersions, ActionsHaveTheirTermsBaseInVersion18) {
    const std::string bytes = std::string("280017006f001200") + kAction + "4000000000000000";
    EXPECT_EQ(encoded(ClusterActionRequest{.leadership_term_id = 1,
                                           .log_position = 512,
                                           .timestamp = 3,
                                           .action = ClusterAction::snapshot,
                                           .flags = 0,
                                           .term_base_log_position = 64}),
              bytes);
    EXPECT_EQ(decode<ClusterActionRequest>(from_hex(bytes))->term_base_log_position, 64);
    const auto older =
        decode<ClusterActionRequest>(from_hex(std::string("200017006f001000") + kAction));
    ASSERT_TRUE(older);
    EXPECT_EQ(older->log_position, 512);
    EXPECT_EQ(older->term_base_log_position, -1);
}

constexpr const char* kMarker =
    "0200000000000000"  // typeId
    "0002000000000000"  // logPosition
    "0100000000000000"  // leadershipTermId
    "00000000"          // index
    "00000000"          // BEGIN
    "00000000"          // MILLIS
    "01000000";         // appVersion

TEST(ClusterVersions, SnapshotsHaveTheirTermsBaseInVersion18) {
    const std::string bytes = std::string("300064006f001200") + kMarker + "4000000000000000";
    EXPECT_EQ(encoded(SnapshotMarker{.type_id = 2,
                                     .log_position = 512,
                                     .leadership_term_id = 1,
                                     .index = 0,
                                     .mark = SnapshotMark::begin,
                                     .time_unit = ClusterTimeUnit::millis,
                                     .app_version = 1,
                                     .term_base_log_position = 64}),
              bytes);
    const auto older = decode<SnapshotMarker>(from_hex(std::string("280064006f001000") + kMarker));
    ASSERT_TRUE(older);
    EXPECT_EQ(older->app_version, 1);
    EXPECT_EQ(older->term_base_log_position, -1);
}

TEST(ClusterVersions, AnAdminRequestMayOmitItsLastLength) {
    const std::string bytes =
        "1c001a006f000c00"
        "0100000000000000"  // leadershipTermId
        "0200000000000000"  // clusterSessionId
        "0300000000000000"  // correlationId
        "00000000";         // SNAPSHOT
    const auto request = decode<AdminRequest>(from_hex(bytes));
    ASSERT_TRUE(request);
    EXPECT_EQ(request->correlation_id, 3);
    EXPECT_EQ(request->request_type, AdminRequestType::snapshot);
    EXPECT_TRUE(request->payload.empty());
    EXPECT_FALSE(decode<AdminRequest>(from_hex(bytes + "0000"))) << "half of a length";
}

TEST(ClusterVersions, ABackupQueryMayOmitOnlyItsLastLength) {
    const std::string block =
        "10004d006f000c00"
        "0700000000000000"  // correlationId
        "6c000000"          // responseStreamId
        "00030000";         // version
    const auto bytes = from_hex(block + "03000000" + "616263");
    const auto query = decode<BackupQuery>(bytes);
    ASSERT_TRUE(query);
    EXPECT_EQ(query->correlation_id, 7);
    EXPECT_EQ(query->response_channel, "abc");
    EXPECT_TRUE(query->encoded_credentials.empty());
    EXPECT_FALSE(decode<BackupQuery>(from_hex(block))) << "no response channel";
}

// Whoever reads version 17 believes that a block has the fields of version 17.
TEST(ClusterVersions, OtherMessagesSayVersion16) {
    EXPECT_EQ(encoded(ScheduleTimer{.correlation_id = 1, .deadline = 2}).substr(0, 16),
              "10001f006f001000");
}

}  // namespace
}  // namespace tern::wire::cluster
