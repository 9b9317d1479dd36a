#include "tern/tools/console/member_readings.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tern/cluster/cluster_types.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/tools/console/stream_purpose.hpp"

namespace tern::tools::console {
namespace {

using ::testing::ElementsAre;
using ::testing::Field;
namespace type = memory::counter_type;

constexpr std::int64_t kModuleClient = 7;

/// Returns the registration id. The position is 1000.
std::int64_t add_publication(std::vector<CounterSample>& counters, const std::string& kind,
                             const std::string& channel, std::int64_t client = kModuleClient) {
    const auto id = static_cast<std::int64_t>(counters.size()) + 100;
    counters.push_back({.type_id = type::kPublisherLimit,
                        .registration_id = id,
                        .owner_id = client,
                        .label = "pub-lmt: 1 2 3 " + channel});
    counters.push_back({.type_id = type::kPublisherPosition,
                        .registration_id = id,
                        .value = 1000,
                        .label = "pub-pos (" + kind + "): 1 2 3 " + channel});
    return id;
}

TEST(MemberReadings, FindOnlyTheLinksToOtherMembers) {
    std::vector<CounterSample> counters;
    add_publication(counters, "exclusive", "aeron:udp?endpoint=beta:9003|term-length=256k");
    add_publication(counters, "exclusive", "aeron:udp?term-length=256k|endpoint=gamma:9003");
    add_publication(counters, "exclusive", "aeron:udp?endpoint=239.1.1.1:9004|alias=log");
    add_publication(counters, "exclusive", "aeron:ipc?alias=snapshot");
    add_publication(counters, "concurrent", "aeron:udp?endpoint=backup:9876");
    add_publication(counters, "exclusive", "aeron:udp?endpoint=application:1", kModuleClient + 1);
    EXPECT_FALSE(consensus_publications(counters, 0)) << "no module is running";
    counters.push_back({.type_id = type::kClusterCommitPosition, .owner_id = kModuleClient});
    EXPECT_THAT(consensus_publications(counters, 0).value(),
                ElementsAre(Field(&ConsensusPublication::endpoint, "beta:9003"),
                            Field(&ConsensusPublication::endpoint, "gamma:9003")));
}

TEST(MemberReadings, DoNotTakeAStartingMemberForAClusterOfOne) {
    std::vector<CounterSample> counters{{.type_id = type::kClusterCommitPosition},
                                        {.type_id = type::kConsensusModuleState}};
    EXPECT_FALSE(consensus_publications(counters, 0));
    counters.back().value = static_cast<int>(cluster::ModuleState::active);
    EXPECT_TRUE(consensus_publications(counters, 0).value().empty());
}

TEST(MemberReadings, MeasureALeadersLagFromTheNewestPosition) {
    std::vector<CounterSample> counters{
        {.type_id = type::kClusterCommitPosition, .owner_id = kModuleClient, .value = 900},
        {.type_id = type::kClusterNodeRole, .value = static_cast<int>(cluster::Role::leader)}};
    const std::int64_t log = add_publication(counters, "exclusive", "aeron:udp?alias=log");
    EXPECT_EQ(commit_lag(counters, 0), 100);
    counters.push_back({.type_id = type::kSenderPosition, .registration_id = log, .value = 1500});
    EXPECT_EQ(commit_lag(counters, 0), 600);
}

TEST(MemberReadings, RecogniseTheUnitOfClusterTime) {
    constexpr std::int64_t kNowMs = 1'800'000'000'000;
    for (const std::int64_t per_ms : {1, 1'000, 1'000'000}) {
        EXPECT_EQ(cluster_time_to_epoch_ms((kNowMs - 5) * per_ms, kNowMs), kNowMs - 5);
    }
    EXPECT_FALSE(cluster_time_to_epoch_ms(12'345, kNowMs));
}

TEST(StreamPurposes, FollowAliasesAndConfiguredStreamIds) {
    StreamPurposes purposes;
    EXPECT_EQ(purposes.of(100, "aeron:udp?alias=log"), "") << "no member uses this driver";
    purposes.add_member({.archive_stream_id = 10,
                         .service_stream_id = 204,
                         .consensus_module_stream_id = 205,
                         .ingress_stream_id = 101});
    EXPECT_EQ(purposes.of(101, "aeron:udp?endpoint=alpha:9002"), "ingress");
    EXPECT_EQ(purposes.of(101, "aeron:ipc?alias=sc-0-archive-ctrl-resp-cluster-0"),
              "archive control");
    EXPECT_EQ(purposes.of(204, "aeron:ipc"), "service control");
    EXPECT_EQ(purposes.of(500, "aeron:udp?alias=log|tags=1,2"), "log");
    EXPECT_EQ(purposes.of(500, "aeron:udp?alias=logins"), "");
}

}  // namespace
}  // namespace tern::tools::console
