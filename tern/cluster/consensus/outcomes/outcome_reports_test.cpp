#include "tern/cluster/consensus/outcomes/outcome_reports.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/cluster/checked_record.hpp"

namespace tern::cluster {
namespace {

bool report_to(OutcomeReports& reports, std::int32_t service_id, const CallLimits& limits,
               const OutcomeProgress& progress = {}) {
    return reports.on_report({service_id, record_bytes(progress), as_bytes(limits.encode())});
}

std::string conflict_between(const CallLimits& first, const CallLimits& second) {
    OutcomeReports reports(2);
    EXPECT_TRUE(report_to(reports, 0, first) && report_to(reports, 1, second));
    return reports.find_conflict();
}

TEST(SeveralServices, ConflictIfOnlyOneCouldRefuseACall) {
    using ::testing::HasSubstr;
    EXPECT_EQ(conflict_between({}, {}), "");
    EXPECT_EQ(conflict_between({}, {{}, {{.drops_when_full = true}}}), "");
    EXPECT_THAT(conflict_between({}, {{}, {EventOptions{}}}), HasSubstr("events are full"));
    EXPECT_THAT(conflict_between({}, {{.max_clients = 9}}), HasSubstr("Limits differ"));
}

TEST(SeveralServices, VoteOnlyWhenAllHaveReachedTheEndOfTheWindow) {
    OutcomeReports reports(2);
    OutcomeProgress progress{.decided_end = 96, .pending = {}, .findings = {}};
    ASSERT_TRUE(report_to(reports, 1, {}, progress));
    EXPECT_FALSE(reports.is_logged());
    progress.pending_end = 960;
    ASSERT_TRUE(report_to(reports, 0, {}, progress));
    EXPECT_EQ(reports.vote().pending_end, 0);
    progress.first_undecided = 480;
    ASSERT_TRUE(report_to(reports, 1, {}, progress));
    EXPECT_EQ(reports.vote().pending_end, 960);
    EXPECT_EQ(reports.certain_until(), 479);
    EXPECT_FALSE(report_to(reports, 2, {}));
}

}  // namespace
}  // namespace tern::cluster
