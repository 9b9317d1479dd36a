#include "tern/cluster/outage.hpp"

#include <gtest/gtest.h>

#include <set>

namespace tern::cluster {
namespace {

TEST(Outages, HaveTheirOwnCodesAndNames) {
    std::set<Outage> codes{kServing};
    std::set<std::string_view> names{cause_of(255).name};
    for (const auto& cause : kOutageCauses) {
        EXPECT_TRUE(codes.insert(cause.code).second) << cause.name;
        EXPECT_TRUE(names.insert(cause.name).second) << cause.name;
    }
}

TEST(Outages, NameTheCauseAndNotItsSymptom) {
    const auto name_of = [](const ServingFacts& facts) {
        return cause_of(find_outage(facts)).name;
    };
    EXPECT_EQ(find_outage({}), kServing);
    EXPECT_EQ(find_outage({.impairments = impairment::kWrongClock}), kServing);
    EXPECT_EQ(name_of({.has_quorum = false, .is_commit_stalled = true}), "no_quorum");
    EXPECT_EQ(name_of({.lacks_space = true, .is_commit_stalled = true}), "disk_full");
    EXPECT_EQ(name_of({.is_snapshot_long = true, .is_service_stalled = true}), "snapshot");
}

}  // namespace
}  // namespace tern::cluster
