#include "tern/observe/own_counters.hpp"

#include <gtest/gtest.h>

namespace tern::tools {
namespace {

constexpr std::int32_t kState = 200;

CounterSample counter_of(std::int32_t cluster_id, std::int64_t registration_id,
                         std::int64_t value) {
    CounterSample counter;
    counter.type_id = kState;
    counter.registration_id = registration_id;
    counter.value = value;
    store(counter.key.data(), cluster_id);
    return counter;
}

TEST(OwnCountersTest, the_latest_of_the_component_counts_and_not_what_a_killed_one_left) {
    // A counter that was freed is given out again: the latest may come first.
    const std::vector<CounterSample> counters = {counter_of(7, 30, 3), counter_of(8, 40, 4),
                                                 counter_of(7, 10, 1)};
    EXPECT_EQ(observe::OwnCounters(counters, 7).find(kState)->value, 3);
    EXPECT_EQ(observe::OwnCounters(counters, 7).count(kState), 2);
    EXPECT_EQ(observe::OwnCounters(counters, 9).find(kState), nullptr);
}

}  // namespace
}  // namespace tern::tools
