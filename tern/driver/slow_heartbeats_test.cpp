#include "tern/driver/slow_heartbeats.hpp"

#include <gtest/gtest.h>

#include <random>

#include "tern/driver/testing/pair.hpp"

namespace tern::driver::slow_heartbeats_test {
namespace {

using testing::Pair;
using testing::SentDatagram;

void pass_ms(Pair& pair, int duration_ms) {
    for (int i = 0; i < duration_ms; ++i) {
        pair.cycle(kNanosPerMilli);
        pair.consume();
    }
}

/// Returns the number of datagrams in ten idle seconds after a message.
std::size_t idle_datagrams(Pair& pair) {
    EXPECT_TRUE(pair.connect());
    pair.publish(as_bytes("first"));
    pass_ms(pair, 1'000);
    pair.world.network.sent.clear();
    pass_ms(pair, 10'000);
    EXPECT_TRUE(pair.publication_log.view.metadata().is_connected());
    EXPECT_TRUE(pair.image_actions.empty());
    return pair.world.network.sent.size();
}

TEST(SlowHeartbeats, AnIdleStreamExchangesTwoDatagramsASecond) {
    Pair pair({.may_slow_heartbeats = true});
    EXPECT_LE(idle_datagrams(pair), 20U);
}

TEST(SlowHeartbeats, NeedBothDrivers) {
    Pair without_offer;
    EXPECT_GE(idle_datagrams(without_offer), 145U);
    Pair impatient({.may_slow_heartbeats = true, .liveness_timeout_ns = 500 * kNanosPerMilli});
    EXPECT_GE(idle_datagrams(impatient), 145U);
}

TEST(SlowHeartbeats, KeepTheStreamWhenMostDatagramsAreLost) {
    Pair pair({.may_slow_heartbeats = true});
    idle_datagrams(pair);
    pair.world.network.drop = [random = std::minstd_rand(1)](const SentDatagram&) mutable {
        return random() % 3 != 0;
    };
    for (int i = 0; i < 600; ++i) {
        pass_ms(pair, 100);
        ASSERT_TRUE(pair.publication_log.view.metadata().is_connected());
    }
    EXPECT_TRUE(pair.image_actions.empty());
}

/// The reply to an offer arrives just after a message that is lost.
TEST(SlowHeartbeats, DoNotDelayTheRepairOfALostMessage) {
    Pair pair({.may_slow_heartbeats = true});
    idle_datagrams(pair);
    auto& network = pair.world.network;
    const SentDatagram reply = network.sent.back();
    EXPECT_EQ(type_of(reply), wire::kStatusMessageFrameType);
    network.drop = [](const SentDatagram&) { return true; };
    pair.publish(as_bytes("lost"));
    pass_ms(pair, 1);
    network.drop = {};
    network.deliver(reply);
    pass_ms(pair, 150);
    EXPECT_EQ(pair.messages.size(), 2U);
}

}  // namespace
}  // namespace tern::driver::slow_heartbeats_test
