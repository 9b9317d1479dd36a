// One real Election of member 0 among three, from its canvass until it leads or follows. The test
// plays the other two, which run Aeron. The simulator's scenarios cover what follows the ballot.

#include "tern/cluster/consensus/election/election.hpp"

#include <gtest/gtest.h>

#include "tern/client/testing/client_fixture.hpp"
#include "tern/cluster/testing/temporary_directory.hpp"

namespace tern::cluster::election_test {
namespace {

namespace msg = wire::cluster;

/// The parts of a module that an election needs.
struct Member {
    Member(ConsensusModuleContext context, platform::Platform platform)
        : io(std::move(context), platform) {}

    ModuleIo io;
    ModuleCore core{io};
    ReadRounds rounds{core, core.standing, core.terms, core.links};
    Readers readers{core, core.standing, core.conditions, rounds, core.event_rights};
    Ingress ingress{core, readers, {}};
    LogReader reader{core};
    std::optional<Follower> follower;
    CatchupReplays catchups{core, {}};
    TerminationDuty termination{core};
    std::optional<Election> election;
};

class AnElection : public client::testing::ClientFixture {
  protected:
    void SetUp() override {
        connect();
        start();
    }

    /// The fake driver matches streams by id alone, so the member receives all that it sends.
    void start(std::int64_t log_term = -1, std::int64_t log_end = 0) {
        member_.reset();
        ConsensusModuleContext ctx;
        ctx.aeron = std::shared_ptr<client::Aeron>(std::shared_ptr<void>(), aeron_.get());
        ctx.cluster_directory = directory_.path();
        ctx.cluster_members = "0,a:1,a:2,a:3,a:4,a:5|1,b:1,b:2,b:3,b:4,b:5|2,c:1,c:2,c:3,c:4,c:5";
        ctx.ingress_channel = ctx.replication_channel = "aeron:udp";
        ctx.archive.control_request_channel = ctx.archive.control_response_channel = "aeron:ipc";
        auto& [io, core, rounds, readers, ingress, reader, follower, catchups, termination,
               election] = member_.emplace(ctx, platform_);
        io.counters.begin(*aeron_, io.ctx);
        io.links = std::make_unique<MemberLinks>(
            *aeron_, io.ctx, core.members(), core.own_index(), io.errors, core.standing.state(),
            [this](ConstBytes message, const client::Header& /*header*/) { on_sent(message); });
        while (!io.counters.poll() || !io.links->poll_connect(core.now_ns())) turn();
        core.on_connected();
        ASSERT_TRUE(core.standing.accepts(1, std::nullopt));
        core.standing.update({rules::Term(log_term), rules::Position(log_end)}, std::nullopt);
        ASSERT_TRUE(core.standing.is_voter());
        core.terms = {rules::Term(stored_term()), rules::Term(log_term)};
        RecoveryPlan plan;
        plan.last_leadership_term_id = log_term;
        plan.appended_log_position = log_end;
        election.emplace(core, Election::Parts{ingress, reader, follower, catchups, termination},
                         plan, -1);
        core.activate();
        run_for(100 * kNanosPerMilli);
    }
    void on_sent(ConstBytes message) {
        const auto id = wire::MessageHeader::read(message).value().template_id;
        if (id == msg::Vote::kId) vote_ = wire::decode<msg::Vote>(message).value();
        if (id == msg::RequestVote::kId)
            requested_term_ = wire::decode<msg::RequestVote>(message).value().candidate_term_id;
    }
    void run_for(std::int64_t duration_ns) {
        const std::int64_t end_ns = clock_.nano_time() + duration_ns;
        while (clock_.nano_time() < end_ns && core().role() != Role::leader) {
            turn();
            core().links->poll_connect(clock_.nano_time());
            election().do_work();
            core().links->poll();
        }
    }

    void canvass(std::int32_t id, std::int64_t log_term = -1, std::int64_t log_end = 0) {
        election().on_canvass_position(peer(id), {.log_leadership_term_id = log_term,
                                                  .log_position = log_end,
                                                  .leadership_term_id = log_term,
                                                  .follower_member_id = id});
    }
    void begin_ballot() {
        canvass(1);
        canvass(2);
        run_for(100 * kNanosPerMilli);
        ASSERT_EQ(core().role(), Role::candidate);
    }
    void vote(std::int32_t id, std::int64_t term, bool yes) {
        election().on_vote({.candidate_term_id = term,
                            .log_leadership_term_id = -1,
                            .log_position = 0,
                            .candidate_member_id = 0,
                            .follower_member_id = id,
                            .vote = wire::boolean_type(yes)});
        election().do_work();
    }
    bool votes_for(std::int32_t id, std::int64_t term, std::int64_t log_term = -1,
                   std::int64_t log_end = 0) {
        vote_.reset();
        election().on_request_vote(peer(id), {.log_leadership_term_id = log_term,
                                              .log_position = log_end,
                                              .candidate_term_id = term,
                                              .candidate_member_id = id});
        while (core().links->poll() > 0) {
        }
        return wire::is_true(vote_.value().vote);
    }
    void announce(std::int32_t id, std::int64_t term) {
        election().on_new_leadership_term(peer(id), {.log_leadership_term_id = -1,
                                                     .next_leadership_term_id = term,
                                                     .next_term_base_log_position = 0,
                                                     .next_log_position = -1,
                                                     .leadership_term_id = term,
                                                     .term_base_log_position = 0,
                                                     .log_position = 0,
                                                     .leader_member_id = id});
    }

    ModuleCore& core() { return member_.value().core; }
    Election& election() { return member_.value().election.value(); }
    ClusterMember& peer(std::int32_t id) { return *find_member(core().reporting_members(), id); }
    std::int64_t stored_term() { return core().files.node_state().candidate_term_id(); }

    testing::TemporaryDirectory directory_;
    std::optional<Member> member_;
    std::optional<msg::Vote> vote_;
    std::int64_t requested_term_ = -1;
};

TEST_F(AnElection, HasNoCandidateWithoutAQuorum) {
    run_for(2 * core().ctx.startup_canvass_timeout_ns);
    EXPECT_EQ(election().state(), ElectionState::canvass);
    EXPECT_EQ(requested_term_, -1);
}

TEST_F(AnElection, LeavesTheCandidacyToALongerLog) {
    canvass(1, 0, 4096);
    canvass(2, 0, 4096);
    run_for(2 * core().ctx.startup_canvass_timeout_ns);
    EXPECT_EQ(requested_term_, -1);
}

TEST_F(AnElection, IsWonWithOneMoreVoteInAStoredTerm) {
    begin_ballot();
    EXPECT_EQ(requested_term_, 0);
    EXPECT_EQ(stored_term(), 0);
    vote(1, 0, true);
    EXPECT_EQ(core().role(), Role::leader);
    EXPECT_FALSE(core().may_append()) << "the term's first entry is still to come";
}

TEST_F(AnElection, CountsNoVoteFromAnEarlierBallot) {
    begin_ballot();
    vote(1, 0, false);
    EXPECT_EQ(core().role(), Role::follower);
    canvass(1);
    canvass(2);
    while (requested_term_ == 0) run_for(20 * kNanosPerMilli);
    vote(2, 0, true);
    EXPECT_EQ(core().role(), Role::candidate);
    vote(2, 1, true);
    EXPECT_EQ(core().role(), Role::leader);
}

TEST_F(AnElection, IsLostIfItsVotesAreNoticedLate) {
    begin_ballot();
    pass(2 * core().ctx.election_timeout_ns);
    vote(1, 0, true);
    EXPECT_EQ(election().state(), ElectionState::canvass);
}

TEST_F(AnElection, GrantsOneVoteInATermEvenAcrossARestart) {
    EXPECT_TRUE(votes_for(1, 3));
    EXPECT_TRUE(votes_for(1, 3)) << "the first reply may have been lost";
    EXPECT_FALSE(votes_for(2, 3));
    start();
    EXPECT_FALSE(votes_for(2, 3));
    EXPECT_TRUE(votes_for(2, 4));
}

TEST_F(AnElection, VotesOnlyForALogThatIsAtLeastAsUpToDate) {
    start(2, 4096);
    EXPECT_FALSE(votes_for(1, 3, 2, 2048));
    EXPECT_FALSE(votes_for(1, 4, 1, 8192));
    EXPECT_TRUE(votes_for(1, 5, 2, 4096));
}

TEST_F(AnElection, FollowsNoLeaderFromBeforeItsVote) {
    ASSERT_TRUE(votes_for(1, 3));
    run_for(2 * core().ctx.election_timeout_ns);
    announce(2, 2);
    EXPECT_EQ(core().leader_id(), -1);
    ASSERT_TRUE(votes_for(1, 5));
    announce(1, 5);
    EXPECT_EQ(core().leader_id(), 1);
}

using AReplicaDeathTest = AnElection;

TEST_F(AReplicaDeathTest, AbortsOnAnImpossibleTransition) {
    EXPECT_DEATH(core().become_leader(), "a leader has won a ballot");
    EXPECT_DEATH(core().end_snapshot(), "a snapshot is in progress");
    EXPECT_DEATH(core().forget_log_recording(), "data is replaced only before");
    core().begin_termination();
    EXPECT_DEATH(core().resume(), "only an applied entry resumes");
}

}  // namespace
}  // namespace tern::cluster::election_test
