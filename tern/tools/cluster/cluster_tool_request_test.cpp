#include "tern/tools/cluster/cluster_tool_request.hpp"

#include <gtest/gtest.h>

#include <utility>

namespace tern::tools {
namespace {

using cluster::ControlToggle;
using cluster::ModuleState;

RequestEvidence node_shows(ControlToggle toggle, ModuleState state) {
    return {.toggle = std::to_underlying(toggle), .state = state};
}

TEST(ClusterToolRequest, IsNotAppliedByTheToggleAlone) {
    for (const auto request :
         {ControlToggle::snapshot, ControlToggle::suspend, ControlToggle::resume,
          ControlToggle::shutdown, ControlToggle::abort}) {
        SCOPED_TRACE(std::to_underlying(request));
        const auto before =
            request == ControlToggle::resume ? ModuleState::suspended : ModuleState::active;
        EXPECT_EQ(outcome_of(request, node_shows(request, before)), RequestOutcome::pending);
        EXPECT_EQ(outcome_of(request, node_shows(ControlToggle::inactive, before)),
                  RequestOutcome::leadership_lost);
        // An election has come and gone between two samples.
        EXPECT_NE(outcome_of(request, node_shows(ControlToggle::neutral, before)),
                  RequestOutcome::applied);
    }
}

TEST(ClusterToolRequest, AnExitFulfilsOnlyARequestToStop) {
    const RequestEvidence exited{.toggle = {}, .state = {}, .has_exited = true};
    EXPECT_EQ(outcome_of(ControlToggle::shutdown, exited), RequestOutcome::applied);
    EXPECT_EQ(outcome_of(ControlToggle::abort, exited), RequestOutcome::applied);
    EXPECT_EQ(outcome_of(ControlToggle::snapshot, exited), RequestOutcome::node_exited);
    EXPECT_EQ(outcome_of(ControlToggle::suspend, exited), RequestOutcome::node_exited);
    EXPECT_EQ(outcome_of(cluster::NodeControlToggle::validate_recording_log, exited),
              RequestOutcome::node_exited);
}

TEST(ClusterToolRequest, IsRejectedByANodeThatLogsErrorsAndLeavesTheToggleSet) {
    constexpr auto kValidate = cluster::NodeControlToggle::validate_recording_log;
    RequestEvidence seen{.toggle = std::to_underlying(kValidate), .state = ModuleState::active};
    EXPECT_EQ(outcome_of(kValidate, seen), RequestOutcome::pending);
    seen.has_new_error = true;
    EXPECT_EQ(outcome_of(kValidate, seen), RequestOutcome::rejected);
    seen.toggle = std::to_underlying(cluster::NodeControlToggle::neutral);
    EXPECT_EQ(outcome_of(kValidate, seen), RequestOutcome::applied);
}

TEST(ClusterToolRequest, AStoredSnapshotCountsEvenIfTheLeadershipIsLostAfterwards) {
    RequestEvidence seen = node_shows(ControlToggle::inactive, ModuleState::active);
    seen.has_new_snapshot = true;
    EXPECT_EQ(outcome_of(ControlToggle::snapshot, seen), RequestOutcome::applied);
}

}  // namespace
}  // namespace tern::tools
