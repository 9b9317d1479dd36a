#include "tern/cluster/control/dispatcher.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace tern::cluster::dispatcher_test {
namespace {

using ::testing::ElementsAre;
using enum ChangeState;

class Dispatcher : public ::testing::Test, public LeaderControls {
  protected:
    [[nodiscard]] LeaderFacts facts() const override { return facts_; }
    bool set_toggle(ControlToggle toggle) override {
        if (facts_.is_toggle_pending) return false;
        toggles_.push_back(toggle);
        return facts_.is_toggle_pending = true;
    }
    ChangeAnswer change_membership(const ControlRequest& /*request*/) override { return {}; }
    ChangeAnswer transfer(std::int32_t /*member_id*/) override { return {}; }
    ChangeAnswer raise_version(const ControlRequest& /*request*/) override { return {}; }
    ChangeAnswer set_limit(const ControlRequest& /*request*/) override { return {}; }
    ChangeAnswer revoke(const std::string& /*name*/) override { return {}; }
    ChangeAnswer erase(std::int64_t /*request_id*/) override { return {}; }
    ChangeAnswer forget_backup(const std::string& /*name*/) override { return {}; }
    void log(const std::string& line) override { lines_.push_back(line); }

    ChangeState ask(Operation operation, std::int64_t id = 1) {
        return dispatcher_.on_request({.operation = operation, .id = id}, "ada").state;
    }

    LeaderFacts facts_{.end_position = 64, .commit_position = 64};
    std::vector<ControlToggle> toggles_;
    std::vector<std::string> lines_;
    ControlDispatcher dispatcher_{*this};
};

TEST_F(Dispatcher, StartsAndLogsARepeatedRequestOnce) {
    facts_.is_toggle_pending = true;
    EXPECT_EQ(ask(Operation::snapshot), waiting);
    facts_.is_toggle_pending = false;
    for (int i = 0; i < 3; ++i) EXPECT_EQ(ask(Operation::snapshot), waiting);
    facts_ = {.end_position = 128, .commit_position = 128, .snapshot_position = 128};
    EXPECT_EQ(ask(Operation::snapshot), done);
    EXPECT_THAT(toggles_, ElementsAre(ControlToggle::snapshot));
    EXPECT_THAT(lines_, ElementsAre("ada asks to take a snapshot; request 1"));
}

TEST_F(Dispatcher, DoesNotTakeAnOldSnapshotForTheRequestedOne) {
    facts_.snapshot_position = 32;
    EXPECT_EQ(ask(Operation::snapshot), waiting);
    facts_.is_toggle_pending = false;
    EXPECT_EQ(ask(Operation::snapshot), refused);
}

TEST_F(Dispatcher, KeepsALateSuspensionFromUndoingTheResume) {
    EXPECT_EQ(ask(Operation::suspend), waiting);
    facts_ = {.state = ModuleState::suspended, .end_position = 128, .commit_position = 64};
    EXPECT_EQ(ask(Operation::suspend), waiting);
    facts_.commit_position = 128;
    EXPECT_EQ(ask(Operation::suspend), done);
    EXPECT_EQ(ask(Operation::snapshot, 2), refused);
    EXPECT_EQ(ask(Operation::resume, 3), waiting);
    facts_ = {.end_position = 192, .commit_position = 192};
    EXPECT_EQ(ask(Operation::resume, 3), done);
    static_cast<void>(ask(Operation::suspend));
    EXPECT_THAT(toggles_, ElementsAre(ControlToggle::suspend, ControlToggle::resume));
}

TEST_F(Dispatcher, ReportsAShutdownWithoutASnapshotAndWaitsForTheTool) {
    EXPECT_EQ(ask(Operation::shutdown), waiting);
    facts_.state = ModuleState::terminating;
    EXPECT_EQ(ask(Operation::shutdown), refused);
    facts_.snapshot_position = 64;
    EXPECT_EQ(ask(Operation::shutdown), done);
    EXPECT_FALSE(dispatcher_.may_exit(0));
    EXPECT_TRUE(dispatcher_.may_exit(1'000'000'000));
}

TEST_F(Dispatcher, RefusesAnUnknownOperation) { EXPECT_EQ(ask(Operation{200}), refused); }

TEST_F(Dispatcher, LogsTheRequestsThatComeThroughACounter) {
    dispatcher_.on_toggle(ControlToggle::neutral);
    dispatcher_.on_toggle(ControlToggle::suspend);
    EXPECT_THAT(lines_, ElementsAre("a tool on this machine asks to suspend the cluster"));
}

}  // namespace
}  // namespace tern::cluster::dispatcher_test
