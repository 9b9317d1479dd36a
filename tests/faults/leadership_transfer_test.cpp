// `tern cluster-tool DIR transfer-leadership ID` on a cluster that a client is using.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tern/base/duration.hpp"
#include "tests/support/cluster_rig.hpp"

namespace tern::support {
namespace {

using ::testing::HasSubstr;

class TransferOfLeadership : public ::testing::Test {
  protected:
    static constexpr int kRefused = 255;

    TransferOfLeadership() {
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id);
        leader_ = rig_.await_all_in_office();
        rig_.user().open();
        rig_.count(100);
    }

    std::string transfer(std::int32_t asked, const std::string& target, int exit_code) {
        const auto tool = start_tern({"cluster-tool", rig_.member(asked).files.cluster_directory(),
                                      "transfer-leadership", target});
        rig_.await("the tool to exit", [&] { return tool->wait(0).has_value(); });
        return expect_exit(*tool, exit_code);
    }

    ClusterRig rig_{2 * kNanosPerSecond};
    std::int32_t leader_ = -1;
};

TEST_F(TransferOfLeadership, KeepsTheClientsSession) {
    for (int round = 0; round < ClusterRig::kMembers; ++round) {
        const std::int32_t next = (leader_ + 2) % ClusterRig::kMembers;
        EXPECT_THAT(transfer((leader_ + round) % ClusterRig::kMembers, std::to_string(next), 0),
                    HasSubstr("is the leader"));
        leader_ = rig_.await_all_in_office();
        EXPECT_EQ(leader_, next);
        rig_.count(100);
    }
    EXPECT_EQ(rig_.user().lost_sessions(), "");
    rig_.expect_same_snapshots();
}

TEST_F(TransferOfLeadership, ChangesNothingAfterAMistake) {
    const std::int32_t follower = (leader_ + 1) % ClusterRig::kMembers;
    const std::string id = std::to_string(follower);
    EXPECT_THAT(transfer(leader_, "7", kRefused), HasSubstr("There is no member 7"));
    EXPECT_THAT(transfer(follower, "7", kRefused), HasSubstr("There is no member 7"));
    rig_.kill(follower);
    EXPECT_THAT(transfer(leader_, id, kRefused), HasSubstr("has not become the leader"));
    EXPECT_THAT(rig_.output(leader_), HasSubstr("was not transferred to member " + id));
    EXPECT_EQ(rig_.leader(), leader_);
    rig_.count(100);
}

}  // namespace
}  // namespace tern::support
