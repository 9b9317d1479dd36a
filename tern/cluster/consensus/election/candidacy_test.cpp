#include "tern/cluster/consensus/election/candidacy.hpp"

#include <gtest/gtest.h>

#include <array>

namespace tern::cluster {
namespace {

/// Member 1 of three canvasses with a log that ends at position 64 of term 3.
class Canvass : public ::testing::Test {
  protected:
    Canvass() {
        for (std::size_t i = 0; i < voters_.size(); ++i) voters_[i].id = static_cast<int>(i);
        hear(1, 3, 64);
        memory_.on_leader_heard(0);
    }
    void hear(std::size_t id, std::int64_t term, std::int64_t position) {
        voters_.at(id).update_position(term, position, now_ns_);
    }
    [[nodiscard]] Candidacy candidacy() const {
        return {.ctx = ctx_,
                .memory = memory_,
                .voters = voters_,
                .own = voters_[1],
                .condition_of =
                    [this](auto id) { return conditions_.at(static_cast<std::size_t>(id)); },
                .now_ns = now_ns_,
                .startup_ns = startup_ns_,
                .closed_leader_id = closed_leader_id_};
    }

    ConsensusModuleContext ctx_;
    ElectionMemory memory_{ctx_, false};
    std::array<ClusterMember, 3> voters_;
    std::array<rules::Condition, 3> conditions_;
    std::int64_t now_ns_ = 0;
    std::optional<std::int64_t> startup_ns_;
    std::int32_t closed_leader_id_ = -1;
};

TEST_F(Canvass, NeedsAllVotersUntilTheLeaderIsOverdue) {
    hear(2, 3, 64);
    EXPECT_FALSE(candidacy().may_nominate());
    now_ns_ = ctx_.leader_heartbeat_timeout_ns;
    EXPECT_TRUE(candidacy().may_nominate());
    now_ns_ = 0;
    hear(0, 3, 32);
    EXPECT_TRUE(candidacy().may_nominate());
}

TEST_F(Canvass, NeverSucceedsWithoutAQuorum) {
    now_ns_ = 100 * ctx_.leader_heartbeat_timeout_ns;
    EXPECT_FALSE(candidacy().may_nominate());
    hear(2, 4, 32);  // A later term outranks a longer log.
    EXPECT_FALSE(candidacy().may_nominate());
}

TEST_F(Canvass, DoesNotWaitForALeaderThatHasGone) {
    closed_leader_id_ = 0;
    hear(2, 3, 64);
    EXPECT_TRUE(candidacy().may_nominate());
}

TEST_F(Canvass, WaitsLongerForTheOthersAfterAStart) {
    startup_ns_ = 0;
    hear(2, 3, 64);
    now_ns_ = ctx_.startup_canvass_timeout_ns - 1;
    EXPECT_FALSE(candidacy().may_nominate());
    ++now_ns_;
    EXPECT_TRUE(candidacy().may_nominate());
}

TEST_F(Canvass, LeavesTheBallotToAnAppointedLeaderOrASuccessor) {
    hear(0, 3, 32);
    hear(2, 3, 32);
    ctx_.appointed_leader_id = 2;
    EXPECT_FALSE(candidacy().may_nominate());
    ctx_.appointed_leader_id = -1;
    memory_.on_successor(2, now_ns_);
    EXPECT_FALSE(candidacy().may_nominate());
}

TEST_F(Canvass, OfADivergedMemberSucceedsOnlyIfNoSoundMemberHasItsLog) {
    conditions_[1].flaws = rules::flaw::kDiverged;
    hear(0, 3, 32);
    hear(2, 3, 64);
    EXPECT_FALSE(candidacy().may_nominate());
    hear(2, 3, 32);
    EXPECT_TRUE(candidacy().may_nominate());
}

TEST_F(Canvass, PrefersTheLongerLogThenTheFitterMemberThenTheLowerId) {
    hear(2, 3, 64);
    EXPECT_TRUE(candidacy().is_first_choice());
    hear(0, 3, 64);
    EXPECT_FALSE(candidacy().is_first_choice());
    conditions_[0].impairments = impairment::kSlowDisk;
    EXPECT_TRUE(candidacy().is_first_choice());
    hear(0, 3, 96);
    EXPECT_FALSE(candidacy().is_first_choice());
}

}  // namespace
}  // namespace tern::cluster
