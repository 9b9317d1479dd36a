// What a publication that stands still costs in each duty cycle: of ten thousand on one endpoint
// no cache holds all that there is to look at.
#include <gtest/gtest.h>

#include <memory>

#include "tern/driver/testing/pair.hpp"

namespace tern::driver::testing {
namespace {

struct Steps {
    int sender = 0;     ///< cycles in which the sender looked for what there is to do
    int conductor = 0;  ///< cycles in which somebody asked who is there
};

class CountedFlowControl final : public FlowControl {
  public:
    explicit CountedFlowControl(Steps& steps) : FlowControl(16), steps_(steps) {}
    std::int64_t on_status_message(const wire::StatusMessage& message, std::int64_t position,
                                   std::int64_t, std::int64_t) override {
        return position + message.receiver_window_length;
    }
    std::int64_t on_idle(std::int64_t, std::int64_t sender_limit) override {
        ++steps_.sender;
        return sender_limit;
    }
    [[nodiscard]] std::int64_t steady_until_ns() const noexcept override { return INT64_MAX; }
    [[nodiscard]] bool has_required_receivers() const noexcept override {
        ++steps_.conductor;
        return true;
    }

  private:
    Steps& steps_;
};

class IdlePublication : public ::testing::Test {
  protected:
    static constexpr int kCycles = 1000;

    IdlePublication() { publication_.add_reference(); }

    void hear_receiver(std::int32_t consumed) {
        publication_.on_status_message({.session_id = kSessionId + 1,
                                        .stream_id = kStreamId,
                                        .consumption_term_id = log_.view.initial_term_id(),
                                        .consumption_term_offset = consumed,
                                        .receiver_window_length = 4096,
                                        .receiver_id = 7},
                                       pair_.world.clock.now_ns, pair_.world.requests);
    }

    Pair pair_;
    Steps steps_;
    Log log_{{.session_id = kSessionId + 1,
              .stream_id = kStreamId,
              .term_length = 64 * 1024,
              .mtu_length = 1408}};
    logbuffer::ExclusiveAppender appender_{log_.view};
    NetworkPublicationCounters counters_{
        pair_.world.counters.allocate(), pair_.world.counters.allocate(),
        pair_.world.counters.allocate(), pair_.world.counters.allocate(),
        pair_.world.counters.allocate(), pair_.world.counters.allocate()};
    ActiveStreams<Steps> active_;
    NetworkPublication publication_{{.registration_id = 2,
                                     .session_id = kSessionId + 1,
                                     .stream_id = kStreamId,
                                     .window_length = 32 * 1024,
                                     .is_exclusive = true,
                                     .activity = active_.flag(active_.add(steps_))},
                                    counters_,
                                    log_.view,
                                    pair_.send_endpoint,
                                    std::make_unique<CountedFlowControl>(steps_),
                                    pair_.world.counters.system,
                                    pair_.world.clock.now_ns};
};

TEST_F(IdlePublication, TheSenderPassesOneThatNobodyHasHeard) {
    std::int64_t now_ns = pair_.world.clock.now_ns;
    for (int i = 0; i < kCycles; ++i) {
        publication_.send(now_ns += kPublicationSetupIntervalNs / kCycles);
    }
    constexpr int kSetups = 8;  // more at the beginning
    EXPECT_LE(steps_.sender, kSetups) << "in " << kCycles << " cycles";
}

TEST_F(IdlePublication, TheSenderPassesOneThatHasSentAll) {
    hear_receiver(0);
    publication_.update_publisher_limit({});
    std::int64_t now_ns = pair_.world.clock.now_ns;
    const std::vector<std::byte> message(1000);
    for (int i = 0; i < 3; ++i) {
        ASSERT_GT(appender_.append(counters_.publisher_limit.get(), message), 0);
        EXPECT_GT(publication_.send(now_ns), 0) << "a message goes with the next cycle";
        steps_ = {};
        for (int cycle = 0; cycle < kCycles; ++cycle) {
            publication_.send(now_ns += kPublicationHeartbeatIntervalNs / kCycles);
        }
        EXPECT_LE(steps_.sender, 2) << "in " << kCycles << " cycles";
    }
    EXPECT_EQ(publication_.send(now_ns + kPublicationHeartbeatIntervalNs), wire::kDataHeaderLength);
}

TEST_F(IdlePublication, TheConductorLooksWhenTheSenderHasNews) {
    const auto conduct = [&] {
        active_.visit([&](const Steps&) { return publication_.update_publisher_limit({}); });
    };
    hear_receiver(0);
    conduct();
    EXPECT_EQ(counters_.publisher_limit.get(), 32 * 1024);
    steps_ = {};
    for (int i = 0; i < kCycles; ++i) conduct();
    EXPECT_LE(steps_.conductor, 2) << "in " << kCycles << " cycles";

    const std::vector<std::byte> message(1000);
    ASSERT_GT(appender_.append(counters_.publisher_limit.get(), message), 0);
    EXPECT_GT(publication_.send(pair_.world.clock.now_ns), 0);
    conduct();
    EXPECT_EQ(counters_.publisher_limit.get(), 32 * 1024 + 1056);
    EXPECT_EQ(counters_.publisher_position.get(), 1056);
}

}  // namespace
}  // namespace tern::driver::testing
