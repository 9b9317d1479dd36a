#include "tern/cluster/consensus/rules/condition.hpp"

#include <gtest/gtest.h>

#include <string>

namespace tern::cluster::rules {
namespace {

/// One letter for each permission that a member with these flaws keeps.
std::string permissions_with(Flaws flaws) {
    std::string letters = "LTSVRP";  // lead, take over, supply, vouch, read, purge
    for (std::size_t i = 0; i < letters.size(); ++i) {
        if (!Condition{flaws}.may(static_cast<Permission>(i))) letters[i] = '-';
    }
    return letters;
}

TEST(MemberCondition, WithdrawsThePermissionsOfEachFlaw) {
    EXPECT_EQ(permissions_with(0), "LTSVRP");
    EXPECT_EQ(permissions_with(flaw::kRecovering), "--SVR-");
    EXPECT_EQ(permissions_with(flaw::kLost), "---VR-");
    EXPECT_EQ(permissions_with(flaw::kDamaged), "---VR-");
    EXPECT_EQ(permissions_with(flaw::kDiverged), "-----P");
    EXPECT_EQ(permissions_with(flaw::kOtherOutcomes), "LTS-RP");
    EXPECT_EQ(permissions_with(flaw::kSaving), "L-SV-P");
    EXPECT_EQ(permissions_with(flaw::kBehind), "L-SVRP");
    EXPECT_EQ(permissions_with(flaw::kUnusable), "L-SVRP");
    EXPECT_EQ(permissions_with(flaw::kSaving | flaw::kDamaged), "---V--");
}

TEST(MemberCondition, RanksDamageBetweenMildImpairmentsAndOutages) {
    const Condition damaged{flaw::kDamaged};
    const Condition slow{0, impairment::kSlowDisk | impairment::kWrongClock};
    const Condition unreachable{0, impairment::kUnreachable};
    EXPECT_LT(Condition{}.rank(), slow.rank());
    EXPECT_LT(slow.rank(), damaged.rank());
    EXPECT_LT(damaged.rank(), unreachable.rank());
}

}  // namespace
}  // namespace tern::cluster::rules
