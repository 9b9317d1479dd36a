#include "tern/cluster/backup/member_query.hpp"

#include "tern/client/testing/client_fixture.hpp"

namespace tern::cluster {
namespace {

class MemberQueryTest : public client::testing::ClientFixture {
  protected:
    void SetUp() override {
        context_.consensus_endpoints = "h0:1,h1:1,h2:1";
        context_.consensus_channel = "aeron:udp?endpoint=me:1";
        connect();
        query_.emplace(context_, *aeron_, platform_);
    }
    void TearDown() override { query_.reset(); }
    /// Asks for so long; returns whom in the end.
    std::string ask_for(std::int64_t duration_ns) {
        for (std::int64_t past_ns = 0; past_ns <= duration_ns; past_ns += 20 * kNanosPerMilli) {
            turn();
            query_->poll(true);
        }
        return query_->current_endpoint();
    }

    BackupContext context_;
    std::optional<MemberQuery> query_;
};

TEST_F(MemberQueryTest, asks_the_next_member_when_one_does_not_answer_in_time) {
    const auto first = ask_for(context_.response_timeout_ns / 2);
    const auto second = ask_for(context_.response_timeout_ns);
    EXPECT_NE(second, first);
    EXPECT_EQ(query_->take_notice(), "no response from " + first + " within 5000 ms");
    EXPECT_NE(ask_for(context_.response_timeout_ns), second);
}

TEST_F(MemberQueryTest, asks_the_same_member_again_after_a_long_time) {
    const auto first = ask_for(kNanosPerSecond);
    pass(20 * context_.response_timeout_ns);
    query_->begin();
    EXPECT_EQ(ask_for(kNanosPerSecond), first);
    EXPECT_EQ(query_->take_notice(), "");
}

TEST_F(MemberQueryTest, does_not_ask_who_is_excluded) {
    const auto excluded = ask_for(kNanosPerSecond);
    query_->exclude_current();
    for (int i = 0; i < 4; ++i) EXPECT_NE(ask_for(context_.response_timeout_ns), excluded);
}

/// With members that hear and answer, on the same fake driver.
class MemberAnswer : public MemberQueryTest {
  protected:
    void SetUp() override {
        MemberQueryTest::SetUp();
        members_ = client::Aeron::connect(context(), platform_);
        heard_ = members_->add_subscription("aeron:udp?endpoint=any:1", kConsensusStreamId);
        answers_ =
            members_->add_exclusive_publication("aeron:udp?endpoint=me:1", kConsensusStreamId);
    }
    void TearDown() override {
        answers_.reset();
        heard_.reset();
        MemberQueryTest::TearDown();
    }
    void round() {
        turn();
        members_->do_work();
        for (const auto& [id, publication] : driver_->publications()) {
            driver_->log(id).metadata().set_connected(true);
        }
        query_->poll(true);
        heard_->poll(
            [this](ConstBytes message, const client::Header&) {
                const auto query = wire::decode<wire::cluster::BackupQuery>(message);
                if (query) asked_id_ = query->correlation_id;
            },
            10);
    }
    template <typename Message>
    void answer(Message message) {
        for (int i = 0; i < 20; ++i) round();
        ASSERT_NE(asked_id_, -1);
        message.correlation_id = std::exchange(asked_id_, -1);
        std::vector<std::byte> bytes(wire::encoded_length(message));
        (void)wire::encode(Bytes(bytes), message);
        ASSERT_GT(answers_->offer(ConstBytes(bytes)), 0);
        round();
    }
    static wire::cluster::BackupResponse good_answer() {
        return {.log_recording_id = 0,
                .last_leadership_term_id = 2,
                .last_term_base_log_position = 96,
                .commit_position_counter_id = 7,
                .leader_member_id = 1,
                .member_id = 1,
                .cluster_members = "members"};
    }

    std::unique_ptr<client::Aeron> members_;
    std::unique_ptr<client::Subscription> heard_;
    std::unique_ptr<client::ExclusivePublication> answers_;
    std::int64_t asked_id_ = -1;
};

TEST_F(MemberAnswer, is_taken_once) {
    answer(good_answer());
    const auto taken = query_->take_answer();
    ASSERT_TRUE(taken.has_value());
    EXPECT_EQ(taken->last_term_id, 2);
    EXPECT_EQ(taken->members, "members");
    EXPECT_FALSE(query_->take_answer().has_value());
}

TEST_F(MemberAnswer, of_a_leader_is_not_taken_where_a_follower_is_wanted) {
    context_.source = BackupSource::follower;
    const auto leader = ask_for(0);
    answer(good_answer());
    EXPECT_FALSE(query_->take_answer().has_value());
    round();
    EXPECT_NE(query_->current_endpoint(), leader);
    auto response = good_answer();
    response.member_id = 2;
    answer(response);
    EXPECT_TRUE(query_->take_answer().has_value());
}

TEST_F(MemberAnswer, may_send_elsewhere) {
    const auto first = ask_for(0);
    answer(wire::cluster::SessionEvent{.code = wire::cluster::EventCode::redirect});
    round();
    EXPECT_NE(query_->current_endpoint(), first);
}

TEST_F(MemberAnswer, with_rows_that_cannot_be_is_refused) {
    auto response = good_answer();
    response.last_term_base_log_position = -5;
    EXPECT_THROW(answer(response), Error);
    EXPECT_FALSE(query_->take_answer().has_value());
}

}  // namespace
}  // namespace tern::cluster
