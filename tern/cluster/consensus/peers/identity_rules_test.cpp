#include "tern/cluster/consensus/peers/identity_rules.hpp"

#include <gtest/gtest.h>

#include <numeric>
#include <optional>
#include <vector>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {
namespace {

constexpr ClusterIdentity kLower{1, 1};
constexpr ClusterIdentity kOwn{2, 1};
constexpr ClusterIdentity kHigher{3, 1};
constexpr std::nullopt_t kSilent = std::nullopt;

PeerStatus without_data(ClusterIdentity identity) { return {.identity = identity}; }
PeerStatus with_data(ClusterIdentity identity) {
    return {.identity = identity, .testimony = {.has_data = true}};
}

/// Whether member 0, which has no data, gives up its identity after these replies from its peers.
bool gives_up(const std::vector<std::optional<PeerStatus>>& replies) {
    std::vector<std::int32_t> ids(replies.size());
    std::iota(ids.begin(), ids.end(), 1);
    PeerTable peers(ids);
    for (std::size_t i = 0; i < replies.size(); ++i) {
        if (const auto& reply = replies[i]) peers.on_status(ids[i], *reply);
    }
    const MemberState state{.member_id = 0, .identity = kOwn};
    return gives_up_identity(
        {.member_id = 0, .state = state, .has_data = false, .fresh_since_ns = 0}, peers);
}

TEST(IdentityOfAnEmptyMember, IsKeptWhileASilentMemberMayHoldItsClustersData) {
    EXPECT_FALSE(gives_up({with_data(kHigher), kSilent}));
    EXPECT_FALSE(gives_up({with_data(kLower), kSilent}));
    EXPECT_FALSE(gives_up({with_data(kLower), with_data(kOwn)}));
}

TEST(IdentityOfAnEmptyMember, IsGivenUpIfOnlyAnotherClusterHasData) {
    EXPECT_TRUE(gives_up({with_data(kHigher), without_data({})}));
    EXPECT_TRUE(gives_up({with_data(kHigher), with_data(kHigher)}));
}

TEST(IdentityOfAnEmptyMember, IsGivenUpIfEmptyMembersCouldOutvoteTheOneWithData) {
    EXPECT_TRUE(gives_up({with_data(kHigher), without_data(kOwn), without_data(kOwn), kSilent}));
}

TEST(IdentityOfAnEmptyMember, YieldsToTheLowerIdentityOfAnotherEmptyMember) {
    EXPECT_TRUE(gives_up({without_data(kLower), kSilent}));
    EXPECT_FALSE(gives_up({without_data(kHigher), kSilent}));
}

TEST(AnEmptyVoter, JoinsARivalClusterOnlyIfItIsAFounderAndItsOwnHasNoData) {
    const auto joins = [](const PeerStatus& rival, const PeerStatus& third, bool has_data = false,
                          rules::Standing standing = rules::Standing::voter) {
        PeerTable peers({1, 2});
        peers.on_status(1, rival);
        peers.on_status(2, third);
        const MemberState state{.member_id = 0, .identity = kOwn, .standing = standing};
        return rival_to_join(
                   {.member_id = 0, .state = state, .has_data = has_data, .fresh_since_ns = 0},
                   peers) == kHigher;
    };
    auto founder = with_data(kHigher);
    founder.flags = status_flags::kFounder;
    EXPECT_TRUE(joins(founder, without_data(kOwn)));
    EXPECT_FALSE(joins(with_data(kHigher), without_data(kOwn)));
    EXPECT_FALSE(joins(founder, with_data(kOwn)));
    EXPECT_FALSE(joins(founder, without_data(kOwn), true));
    EXPECT_FALSE(joins(founder, without_data(kOwn), false, rules::Standing::lost));
}

TEST(AMemberThatGaveUpItsIdentity, FollowsTheWinnerOfTheFirstElectionOnlyIfItsLogIsEmpty) {
    const auto is_admitted = [](std::int64_t winners_position) {
        PeerTable peers({1, 2});
        peers.on_status(
            1, {.identity = kOwn,
                .testimony = {.is_given = true,
                              .has_data = true,
                              .log = {rules::Term(0), rules::Position(winners_position)}}});
        peers.on_status(2, {.testimony = {.is_given = true, .standing = rules::Standing::lost}});
        const MemberState state{.member_id = 0, .standing = rules::Standing::lost};
        return enrol_safely(
                   {.member_id = 0, .state = state, .has_data = false, .fresh_since_ns = 0}, peers)
            .has_value();
    };
    EXPECT_TRUE(is_admitted(0));
    EXPECT_FALSE(is_admitted(96));
#ifdef TERN_PLANTED_FAULTS
    const PlantedFault planted(Fault::empty_log_blocks_founding);
    EXPECT_FALSE(is_admitted(0));
#endif
}

TEST(AdmissionAtLevel1, NeedsWitnessesWithTheSameConfiguration) {
    const auto members =
        parse_cluster_members("0,a:1,a:2,a:3,a:4,a:5|1,b:1,b:2,b:3,b:4,b:5|2,c:1,c:2,c:3,c:4,c:5");
    const MemberState state{.member_id = 0,
                            .identity = kOwn,
                            .standing = rules::Standing::lost,
                            .configuration = Configuration{}.next(members)};
    const auto is_admitted = [&](rules::ConfigurationId of_follower) {
        PeerTable peers({1, 2});
        const auto status = [](rules::Office office, rules::ConfigurationId configuration) {
            return PeerStatus{.identity = kOwn,
                              .testimony = {.is_given = true,
                                            .is_after_wait = true,
                                            .has_data = true,
                                            .office = office},
                              .configuration = configuration};
        };
        peers.on_status(1, status(rules::Office::leader, state.configuration.id));
        peers.on_status(2, status(rules::Office::follower, of_follower));
        return enrol_safely(
                   {.member_id = 0, .state = state, .has_data = false, .fresh_since_ns = 0}, peers)
            .has_value();
    };
    EXPECT_TRUE(is_admitted(state.configuration.id));
    EXPECT_FALSE(is_admitted(state.configuration.id.next()));
}

}  // namespace
}  // namespace tern::cluster
