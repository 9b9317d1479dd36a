#include "tern/testing/service_harness.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/base/error.hpp"
#include "tern/testing/test_services.hpp"

namespace tern::testkit {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(ServiceHarness, FiresTimersAtTheirDeadlinesAndDeliversOfferedMessages) {
    ServiceHarness harness(make_service<BoxOffice>);
    const auto ada = harness.connect();
    const auto bob = harness.connect();
    EXPECT_THAT(harness.send(ada, "book"), ElementsAre("ticket 1"));
    harness.advance(100ms);
    EXPECT_THAT(harness.send(ada, "book"), ElementsAre("ticket 2"));
    harness.advance(199ms);
    EXPECT_THAT(harness.take_replies(bob), IsEmpty());
    harness.advance(1ms);
    EXPECT_THAT(harness.take_replies(bob), ElementsAre("expired 1"));
    harness.advance(1h);
    EXPECT_THAT(harness.take_replies(ada), ElementsAre("expired 1", "expired 2"));
    EXPECT_THROW(harness.advance(-1ms), Error);
}

TEST(ServiceHarness, KeepsSessionsTimersAndTimeAcrossARestart) {
    ServiceHarness harness(make_service<BoxOffice>);
    const auto ada = harness.connect();
    harness.send(ada, "book");
    harness.advance(200ms);
    const auto snapshot = harness.take_snapshot();
    harness.send(ada, "book");
    harness.disconnect(ada);
    harness.advance(1s);

    harness.restart(snapshot);
    EXPECT_EQ(harness.time(), ServiceHarness::kStartTimeMs + 200);
    EXPECT_EQ(harness.service<BoxOffice>().sold(), 1);
    harness.advance(100ms);
    EXPECT_THAT(harness.take_replies(ada), ElementsAre("expired 1"));
}

TEST(ServiceHarness, LosesWhatTheServiceDoesNotSave) {
    ServiceHarness harness(box_office_options(Mistake::unsaved_field).service);
    harness.send(harness.connect(), "book");
    harness.restart();
    EXPECT_EQ(harness.service<BoxOffice>().sold(), 0);
}

TEST(ServiceHarness, ClosesASessionForTheService) {
    ServiceHarness harness(make_service<BoxOffice>);
    const auto ada = harness.connect();
    harness.send(ada, "bye");
    EXPECT_FALSE(harness.is_connected(ada));
    EXPECT_THROW(harness.send(ada, "book"), Error);
}

class EndlessEcho final : public cluster::StateMachine {
    void on_message(cluster::ClientSession* /*sender*/, ConstBytes bytes) override {
        cluster().offer(bytes);
    }
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}
};

TEST(ServiceHarness, StopsAnEndlessChainOfOfferedMessages) {
    ServiceHarness harness(make_service<EndlessEcho>);
    EXPECT_THROW(harness.send(harness.connect(), "x"), Error);
}

}  // namespace
}  // namespace tern::testkit
