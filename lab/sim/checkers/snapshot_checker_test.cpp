#include "lab/sim/checkers/snapshot_checker.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern::sim {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Optional;

TEST(SnapshotChecker, AcceptsTheSameInAnyOrder) {
    SnapshotChecker checker;
    EXPECT_EQ(checker.taken(0, 128, {"a", "b"}), std::nullopt);
    EXPECT_EQ(checker.taken(1, 128, {"b", "a"}), std::nullopt);
    EXPECT_EQ(checker.taken(1, 256, {"c"}), std::nullopt);
    EXPECT_EQ(checker.compared(), 1);
}

TEST(SnapshotChecker, FindsWhatOnlyOneHas) {
    SnapshotChecker checker;
    EXPECT_EQ(checker.taken(0, 128, {"a", "b"}), std::nullopt);
    EXPECT_THAT(checker.taken(2, 128, {"a", "c"}),
                Optional(AllOf(HasSubstr("at log position 128"), HasSubstr("member 0 has b"),
                               HasSubstr("member 2 has c"))));
    EXPECT_THAT(checker.taken(1, 128, {"a"}), Optional(HasSubstr("member 1 has nothing more")));
}

}  // namespace
}  // namespace tern::sim
