// tern demo as its users run it: a process.

#include <gmock/gmock.h>

#include <csignal>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/process.hpp"
#include "tern/test_paths.hpp"
#include "tern/tools/demo/demo_cluster.hpp"
#include "tests/support/patience.hpp"
#include "tests/support/scratch_directory.hpp"

namespace tern::integration {
namespace {

using ::testing::AllOf;
using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::ResultOf;
using ::testing::SizeIs;
using ::testing::ThrowsMessage;

using support::kPatienceNs;

class DemoCommand : public ::testing::Test {
  protected:
    void start(const std::string& program = TERN_BINARY) {
        output_.clear();
        platform::posix::ProcessOptions options;
        options.arguments = {program, "demo"};
        options.environment = {{"TMPDIR", scratch_.path()}};
        options.output = platform::posix::Output::pipe;
        demo_ = std::make_unique<platform::posix::Process>(options);
    }
    /// The processes of the members that the demo has started, once they serve.
    std::vector<pid_t> await_members() {
        std::vector<pid_t> members;
        while (members.size() < 3) {
            const auto line = demo_->read_line(kPatienceNs);
            if (!line) break;
            output_ += *line + '\n';
            int member = -1;
            int pid = 0;
            if (std::sscanf(line->c_str(), " member %d: process %d", &member, &pid) == 2) {
                members.push_back(pid);
            }
        }
        return members;
    }
    int finish() {
        output_ += demo_->read_all(kPatienceNs);
        return demo_->wait(kPatienceNs).value_or(-1);
    }
    static bool is_running(pid_t pid) { return ::kill(pid, 0) == 0; }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    std::unique_ptr<platform::posix::Process> demo_;
    std::string output_;
};

/// As part of `tern`, and as what `./dev run` builds.
TEST_F(DemoCommand, goes_on_without_its_leader_and_leaves_nothing_behind) {
    for (const char* program : {TERN_BINARY, TERN_BINARY "_demo"}) {
        start(program);
        const auto members = await_members();
        EXPECT_EQ(finish(), 0) << output_;
        EXPECT_THAT(output_, HasSubstr("the total is 50,005,000, which is correct"));
        EXPECT_THAT(output_, HasSubstr("It has all 12,"));
        EXPECT_THAT(output_, HasSubstr("it has caught up and is a follower"));
        EXPECT_THAT(output_, HasSubstr("in each of the three snapshots the total is 112,507,500"));
        EXPECT_THAT(output_, HasSubstr("the total is 112,507,500, as before"));
        EXPECT_THAT(output_, HasSubstr("in each of the three snapshots the total is 128,008,000"));
        EXPECT_THAT(platform_.storage.list(scratch_.path()), IsEmpty());
        EXPECT_THAT(members, AllOf(SizeIs(3), Each(ResultOf(is_running, false))));
    }
}

TEST_F(DemoCommand, says_what_failed_and_where_the_logs_are) {
    start();
    const auto members = await_members();
    ASSERT_THAT(members, SizeIs(3)) << output_;
    ASSERT_EQ(::kill(members[0], SIGKILL), 0);
    ASSERT_EQ(::kill(members[1], SIGKILL), 0);
    EXPECT_EQ(finish(), 1) << output_;
    EXPECT_THAT(output_, HasSubstr("the demo failed: "));
    const auto left = platform_.storage.list(scratch_.path());
    ASSERT_EQ(left.size(), 1U);
    const std::string directory = scratch_.path() + "/" + left.front();
    EXPECT_THAT(output_, HasSubstr("logs and files are in " + directory));
    EXPECT_TRUE(platform_.storage.exists(directory + "/member-0/node-1.log"));
    EXPECT_FALSE(is_running(members[2]));
}

TEST_F(DemoCommand, can_be_interrupted) {
    start();
    const auto members = await_members();
    ASSERT_THAT(members, SizeIs(3)) << output_;
    demo_->signal(SIGINT);
    EXPECT_EQ(finish(), 1) << output_;
    EXPECT_THAT(output_, HasSubstr("interrupted"));
    EXPECT_THAT(platform_.storage.list(scratch_.path()), IsEmpty());
    EXPECT_THAT(members, Each(ResultOf(is_running, false)));
}

/// Between the search for free ports and the start of a member, anybody may take one.
TEST_F(DemoCommand, tells_a_port_that_was_taken_meanwhile_from_other_failures) {
    tools::DemoCluster cluster(platform_, TERN_BINARY);
    platform::UdpSocketOptions options;
    options.bind_address = *platform::SocketAddress::parse(cluster.member(1).endpoints().consensus);
    const auto taken = platform_.network.open(options);
    ASSERT_TRUE(taken);
    cluster.start_all();
    EXPECT_THAT(
        [&] {
            while (!cluster.member(1).is_ready()) std::this_thread::yield();
        },
        ThrowsMessage<Error>(HasSubstr("member 1 exited with code 1")));
    EXPECT_TRUE(cluster.has_missed_a_port());
}

}  // namespace
}  // namespace tern::integration
