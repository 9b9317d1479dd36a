// What a duty cycle costs does not come from streams that have nothing to do: however many are
// open, it passes them by.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "tern/driver/stream_round.hpp"
#include "tern/driver/testing/driver_world.hpp"
#include "tern/logbuffer/log_buffers.hpp"
#include "tern/platform/testing/instruction_count.hpp"

namespace tern::driver::testing {
namespace {

struct IdleKind {
    const char* name;
    std::string (*publication)(std::int32_t index);
    const char* subscription_prefix;
};

class IdleStreams : public ::testing::TestWithParam<IdleKind> {
  protected:
    static constexpr std::size_t kStreams = StreamRound::kStreamsPerCycle / 2;

    static DriverContext context() {
        DriverContext context = DriverWorld::small_context();
        context.counters_values_buffer_length = 4 << 20;
        context.timer_interval_ns = kMs;
        context.publication_connection_timeout_ns = context.client_liveness_timeout_ns;
        context.image_liveness_timeout_ns = context.client_liveness_timeout_ns;
        return context;
    }

    void open_streams() {
        for (std::size_t i = 0; i < kStreams; ++i) {
            const auto index = static_cast<std::int32_t>(i);
            const std::string channel = GetParam().publication(index);
            driver_.add_publication(channel, kStreamId + index);
            driver_.add_subscription(GetParam().subscription_prefix + channel, kStreamId + index);
            world_.cycle();
        }
        ASSERT_TRUE(world_.run_until(
            [&] { return driver_.count(wire::ResponseId::on_available_image) == kStreams; }));
        world_.pass(kSecond);
    }

    /// Returns the instructions of a duty cycle that follows an idle one after `step_ns`. It is the
    /// lower of two counts, because some cycles also send heartbeats or poll control sockets.
    std::int64_t cost_of_cycle(std::int64_t step_ns) {
        std::int64_t least = INT64_MAX;
        for (int round = 0; round < 2; ++round) {
            for (int i = 0; i < 4; ++i) world_.cycle(0);
            const auto count = platform::count_instructions([&] { world_.cycle(step_ns); });
            least = std::min(least, count.value_or(0));
        }
        return least;
    }

    DriverWorld world_;
    TestDriver& driver_ = world_.start(context());
};

/// The timer tick does look at every stream.
TEST_P(IdleStreams, CostATickButNoCycle) {
    const std::int64_t empty_cycle = cost_of_cycle(0);
    if (empty_cycle == 0) GTEST_SKIP() << "this processor cannot count instructions";
    const std::int64_t empty_tick = cost_of_cycle(2 * kMs);
    open_streams();
    const std::int64_t cycle = cost_of_cycle(0) - empty_cycle;
    const std::int64_t tick = cost_of_cycle(2 * kMs) - empty_tick;
    EXPECT_LT(3 * cycle, tick);
}

std::string shared_endpoint(std::int32_t) { return kUdp; }
std::string own_endpoint(std::int32_t i) {
    return fmt::format("aeron:udp?endpoint=localhost:{}", 20'000 + i);
}
std::string no_endpoint(std::int32_t) { return "aeron:ipc"; }

INSTANTIATE_TEST_SUITE_P(Of, IdleStreams,
                         ::testing::Values(IdleKind{"Images", shared_endpoint, ""},
                                           IdleKind{"Endpoints", own_endpoint, ""},
                                           IdleKind{"Spies", shared_endpoint, "aeron-spy:"},
                                           IdleKind{"Ipc", no_endpoint, ""}),
                         [](const auto& kind) { return std::string(kind.param.name); });

/// A tick that comes to all streams at once keeps the thread from all else: the longer, the more
/// there are.
class ManyStreams : public ::testing::TestWithParam<const char*> {
  protected:
    static constexpr std::size_t kStreams = 300;

    void open_streams() {
        const std::string channel = GetParam();
        const std::string spied =
            channel.starts_with("aeron:ipc") ? channel : "aeron-spy:" + channel;
        for (std::size_t i = 0; i < kStreams; ++i) {
            const auto stream = kStreamId + static_cast<std::int32_t>(i);
            driver_.add_publication(channel, stream);
            driver_.add_subscription(spied, stream);
        }
        ASSERT_TRUE(world_.run_until(
            [&] { return driver_.count(wire::ResponseId::on_available_image) == kStreams; }));
        for (const Response& response : driver_.responses) {
            if (response.id != wire::ResponseId::on_publication_ready) continue;
            mappings_.push_back(world_.real.storage.open_mapped(
                std::string(response.as<wire::PublicationReady>().log_file_name),
                platform::Access::read_write));
        }
        ASSERT_EQ(mappings_.size(), kStreams);
    }
    [[nodiscard]] logbuffer::LogMetadata& metadata(std::size_t index) {
        return logbuffer::LogBuffers(mappings_[index]->bytes()).metadata();
    }
    /// What the conductor writes when it looks at a stream: publishers are told that somebody is
    /// there.
    void forget_looks() {
        for (std::size_t i = 0; i < kStreams; ++i) metadata(i).set_connected(false);
    }
    [[nodiscard]] std::size_t looks() {
        std::size_t count = 0;
        for (std::size_t i = 0; i < kStreams; ++i) count += metadata(i).is_connected() ? 1U : 0U;
        return count;
    }

    DriverWorld world_;
    TestDriver& driver_ = world_.start();
    std::vector<std::unique_ptr<platform::Mapping>> mappings_;
};

TEST_P(ManyStreams, AreLookedAtByFewInACycleAndAllInASecond) {
    open_streams();
    world_.pass(kSecond);  // what the last tick began is over
    forget_looks();
    std::size_t before = 0;
    std::size_t most = 0;
    for (std::int64_t passed = 0; passed < 2 * kSecond && before < kStreams; passed += 10 * kMs) {
        world_.cycle(10 * kMs);
        const std::size_t after = looks();
        most = std::max(most, after - before);
        before = after;
    }
    EXPECT_EQ(before, kStreams);
    EXPECT_LE(most, kStreams / 4) << "in one duty cycle";
}

INSTANTIATE_TEST_SUITE_P(Of, ManyStreams,
                         ::testing::Values("aeron:udp?endpoint=localhost:24501|ssc=true",
                                           "aeron:ipc"),
                         [](const auto& channel) {
                             return std::string(channel.param).starts_with("aeron:ipc") ? "Ipc"
                                                                                        : "Network";
                         });

}  // namespace
}  // namespace tern::driver::testing
