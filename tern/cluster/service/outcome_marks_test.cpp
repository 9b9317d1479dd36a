#include "tern/cluster/service/outcome_marks.hpp"

#include <gtest/gtest.h>

namespace tern::cluster {
namespace {

OutcomeMark mark_at(std::int64_t position, std::uint64_t details = 0) {
    return {position, {static_cast<std::uint64_t>(position), details}};
}

OutcomeMarks marks_until(std::int64_t end, std::size_t witnesses) {
    OutcomeMarks marks;
    marks.require(witnesses);
    for (std::int64_t position = 32; position <= end; position += 32)
        marks.add(mark_at(position), true);
    return marks;
}

TEST(OutcomeMarks, ConfirmWhatAQuorumOfFiveHasInAnyOrder) {
    OutcomeMarks marks = marks_until(128, 2);
    marks.on_witness(1, mark_at(64));
    marks.on_witness(2, mark_at(128, 7));
    marks.compare(128, true);
    EXPECT_EQ(marks.confirmed().position, 0);
    marks.on_witness(3, mark_at(96));
    marks.compare(128, true);
    EXPECT_EQ(marks.confirmed(), mark_at(64));
    EXPECT_EQ(marks.first_outcome_after(64), 96);
    marks.on_witness(2, mark_at(128, 7));
    marks.compare(128, false);
    EXPECT_EQ(marks.confirmed(), mark_at(96));
}

TEST(OutcomeMarks, KeepUpWithAWitnessThatIsAlwaysAhead) {
    OutcomeMarks marks = marks_until(32, 1);
    marks.on_witness(1, mark_at(64));
    marks.compare(32, true);
    EXPECT_EQ(marks.confirmed().position, 0);
    marks.on_witness(1, mark_at(96));
    marks.add(mark_at(64), true);
    marks.compare(64, true);
    EXPECT_EQ(marks.confirmed(), mark_at(64));
}

TEST(OutcomeMarks, OfAFollowerAreConfirmedOnlyByAnEqualMarkOfTheLeader) {
    OutcomeMarks marks = marks_until(96, SIZE_MAX);
    marks.on_witness(1, mark_at(96));
    marks.on_confirmed(mark_at(32, 7));
    marks.compare(96, true);
    EXPECT_EQ(marks.confirmed().position, 0);
    marks.on_confirmed(mark_at(64));
    marks.compare(96, true);
    EXPECT_EQ(marks.confirmed(), mark_at(64));
}

}  // namespace
}  // namespace tern::cluster
