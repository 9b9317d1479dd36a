// Empty members must not found a second cluster.

#include <gtest/gtest.h>

#include <bit>
#include <set>

#include "lab/sim/scenarios/membership_operator.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/member_state_file.hpp"

namespace tern::sim {
namespace {

/// The members lose their disks, and their start commands list only `listed`.
void wipe_and_list(MembersStage& stage, const std::set<std::int32_t>& wiped,
                   const std::set<std::int32_t>& listed) {
    std::vector<std::string> ips;
    for (const auto& member : stage.members()) ips.push_back(ip_of(*member.host));
    auto list = cluster::parse_cluster_members(member_options(ips, 0).settings.front().second);
    std::erase_if(list, [&](const auto& entry) { return !listed.contains(entry.id); });
    for (auto& member : stage.members()) {
        if (!wiped.contains(member.id)) continue;
        stage.wipe(member);
        member.node->set("aeron.cluster.members", cluster::encode_cluster_members(list));
    }
}

void lose_minority_that_lists_only_itself(sim::Run& run, int size,
                                          const std::set<std::int32_t>& minority) {
    ServingCluster cluster(run, {.members = size});
    MembershipOperator admin(run, cluster);
    ASSERT_EQ(admin.make(cluster::Change::raise_level).state, cluster::ChangeState::done);
    cluster.await_all_active();
    wipe_and_list(cluster, minority, minority);
    cluster.pass(6 * kNanosPerSecond);  // The others' streams to them time out.
    cluster.await_all_active();
    cluster.serve_again("by all");
    cluster.finish();
}

TEST(EmptyMembers, OneThatListsOnlyItselfRejoins) {
    expect_to_depend_on(Fault::founder_does_not_listen,
                        [](sim::Run& run) { lose_minority_that_lists_only_itself(run, 3, {0}); });
}

TEST(EmptyMembers, TwoOfFiveThatListOnlyEachOtherRejoin) {
    expect_to_work([](sim::Run& run) { lose_minority_that_lists_only_itself(run, 5, {3, 4}); });
}

TEST(EmptyMembers, OneThatListsOnlyItselfWaitsWhileAFixedMembershipClaimsIt) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        wipe_and_list(trio, {trio.first->id}, {trio.first->id});
        trio.start_all();
        trio.pass(5 * kNanosPerSecond);
        EXPECT_FALSE(trio.first->node->is_in_office());
        EXPECT_TRUE(has_line(trio.first->node->notices, "lists its address"));
    });
}

TEST(EmptyMembers, LearnThatTheyHaveBeenRemoved) {
    expect_to_work([](sim::Run& run) {
        ServingCluster cluster(run);
        MembershipOperator admin(run, cluster);
        admin.make(cluster::Change::raise_level);
        for (const std::int32_t id : {2, 1})
            ASSERT_EQ(admin.make(cluster::Change::remove, id).state, cluster::ChangeState::done);
        cluster.pass(2 * kNanosPerSecond);
        wipe_and_list(cluster, {1, 2}, {0, 1, 2});
        const auto removed = std::span(cluster.members()).subspan(1);
        for (auto& member : removed) {
            member.node->notices.clear();
            member.node->start();
        }
        for (auto& member : removed) {
            run.await("it to stop", kStoryPatienceNs, [&] { return !member.node->is_running(); });
            EXPECT_TRUE(has_line(member.node->notices, "has been removed"));
        }
    });
}

/// `wiped` has a bit for each member.
void wipe_members_that_only_join(sim::Run& run, int size, unsigned wiped) {
    MembersStage stage(in_fair_weather(run),
                       {.members = size, .settings = {{"tern.cluster.join", "true"}}});
    const auto expect_to_wait = [&](unsigned members) {
        stage.start_all();
        stage.pass(4 * kNanosPerSecond);
        for (auto& member : stage.members()) {
            if ((members >> member.id & 1U) == 0) continue;
            EXPECT_FALSE(member.node->is_in_office());
            EXPECT_TRUE(has_line(member.node->notices, "waiting") ||
                        has_line(member.node->notices, "lost their data"));
            member.node->notices.clear();
        }
    };
    expect_to_wait(~0U);
    auto& founder = stage.members().back();
    with_storage(founder, [&](platform::Storage& storage) {
        return storage.create(platform::join_path(founder.node->layout().cluster_directory(),
                                                  cluster::kBootstrapFileName),
                              {}) != nullptr;
    });
    stage.serve_again("after the bootstrap");
    stage.await_all_active();
    stage.pass(kNanosPerMilli);  // The checkers see the terms that are about to be wiped.
    for (auto& member : stage.members()) {
        if ((wiped >> member.id & 1U) != 0) stage.wipe(member);
    }
    if (2 * std::popcount(wiped) > size) return expect_to_wait(wiped);
    stage.serve_again("by the majority");
    stage.finish();
}

class MembersThatOnlyJoin : public ::testing::TestWithParam<unsigned> {};

TEST_P(MembersThatOnlyJoin, NeverServeAnEmptyState) {
    expect_to_work([](sim::Run& run) { wipe_members_that_only_join(run, 3, GetParam()); }, 1);
}

INSTANTIATE_TEST_SUITE_P(Wiped, MembersThatOnlyJoin, ::testing::Range(1U, 8U));

TEST(ASingleMemberThatOnlyJoins, NeverServesAnEmptyState) {
    expect_to_work([](sim::Run& run) { wipe_members_that_only_join(run, 1, 1); });
}

}  // namespace
}  // namespace tern::sim
