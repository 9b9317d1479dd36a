#include "lab/sim/checkers/term_rows.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern::sim {
namespace {

using ::testing::HasSubstr;
using ::testing::Optional;

TEST(TermRowChecker, AcceptsARowThatAQuorumHas) {
    TermRowChecker checker(2);
    checker.has(0, 3);
    checker.has(1, 3);
    checker.has(2, 3);
    EXPECT_EQ(checker.leads(0, 4), std::nullopt);  // it has none yet
    checker.has(1, 4);
    EXPECT_EQ(checker.leads(0, 4), std::nullopt);
    checker.has(0, 4);
    EXPECT_EQ(checker.leads(0, 4), std::nullopt);
}

TEST(TermRowChecker, FindsALeaderThatIsAlone) {
    TermRowChecker checker(2);
    checker.has(0, 4);
    checker.has(1, 3);
    EXPECT_THAT(checker.leads(0, 4), Optional(HasSubstr("member 0 has term 4")));
}

TEST(TermRowChecker, RemembersWhatWasThere) {
    TermRowChecker checker(2);
    checker.has(1, 4);
    checker.has(1, -1);  // it is starting
    checker.has(0, 4);
    EXPECT_EQ(checker.leads(0, 4), std::nullopt);
}

}  // namespace
}  // namespace tern::sim
