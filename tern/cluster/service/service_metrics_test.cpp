#include "tern/cluster/service/service_metrics.hpp"

#include <gtest/gtest.h>

namespace tern::cluster {
namespace {

TEST(CommandLatency, CountsEachCommandInTheFirstBucketThatFits) {
    CommandLatency latency;
    latency.add(1000, 2);
    latency.add(1001, 3);
    latency.add(9'000'000, 1);
    EXPECT_EQ(latency.buckets, (decltype(latency.buckets){2, 3, 0, 0, 0, 0, 0, 0, 0, 1}));
    EXPECT_EQ(latency.sum_us, 9'005'003U);
}

TEST(ServiceMetrics, RefuseABadNameAlwaysAndAFurtherNameNever) {
    ServiceMetrics metrics;
    for (std::size_t i = 0; i < ServiceMetrics::kMaxNames + 2; ++i)
        metrics.set(std::to_string(i), 1);
    metrics.set("0", -5);
    EXPECT_EQ(metrics.values().at("0"), -5);
    EXPECT_EQ(metrics.values().at("tern_dropped_values"), 2);
    for (const auto& name : {std::string(), std::string("a b"), std::string(65, 'a')})
        EXPECT_THROW(metrics.set(name, 1), Error) << name;
}

}  // namespace
}  // namespace tern::cluster
