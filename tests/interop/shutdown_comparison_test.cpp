// The sequence from the bug report that started Tern: SHUTDOWN, a wait of 2 s, then close. The same
// Java service runs on Aeron's ClusteredMediaDriver and on `tern node`, and the test reads the
// archive's error log after each cycle. TERN_SHUTDOWN_CYCLES sets the number of cycles.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "java_driver.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/consensus/control_toggle.hpp"
#include "tern/memory/archive_mark_file.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::interop::shutdown_comparison {
namespace {

using platform::posix::Process;
using support::await_line;
using support::expect_exit;
using support::MemberFiles;
using ::testing::HasSubstr;

constexpr const char* kCloseDelay = "tern.close.delay.ms=2000";

class ShutdownComparison : public ::testing::Test {
  protected:
    /// Starts a node and returns when a service container can connect to it.
    using StartNode = std::function<std::unique_ptr<Process>(
        const MemberFiles& member, const std::string& root, const std::string& members)>;

    void SetUp() override {
        ASSERT_NE(aeron_jar(), nullptr) << "set TERN_AERON_JAR, or run ./dev test interop";
    }

    /// Returns the archive's error log of each cycle, and prints how many hold a warning.
    std::vector<std::string> run_cycles(const StartNode& start_node) {
        const int cycles =
            std::stoi(platform_.system.environment("TERN_SHUTDOWN_CYCLES").value_or("3"));
        std::vector<std::string> logs;
        for (int cycle = 0; cycle < cycles && !HasFailure(); ++cycle) {
            logs.push_back(run_cycle(start_node));
        }
        const auto count = [&](std::string_view text) {
            return std::ranges::count_if(logs, [&](const auto& log) { return log.contains(text); });
        };
        fmt::print("{} of {} cycles left an archive warning, {} of them \"{}\"\n", count("WARN"),
                   logs.size(), count(kReportedWarning), kReportedWarning);
        return logs;
    }

  private:
    static constexpr std::string_view kReportedWarning = "request publication image unavailable";

    std::string run_cycle(const StartNode& start_node) {
        const ScratchDirectory scratch(platform_);
        std::string members = "0";
        for (int i = 0; i < 5; ++i) members += "," + support::free_endpoint(platform_);
        const MemberFiles member(platform_, scratch.path(), 0, members);
        const auto node = start_node(member, scratch.path(), members);
        const auto container = start_java_program(
            "CounterServiceContainer", {member.aeron_directory(), member.cluster_directory()},
            {kCloseDelay});
        member.await_counter(memory::counter_type::kClusterElectionState,
                             static_cast<std::int64_t>(cluster::ElectionState::closed));
        member.await_counter(memory::counter_type::kClusterControlToggle,
                             static_cast<std::int64_t>(cluster::ControlToggle::neutral));

        member.toggle(static_cast<std::int64_t>(cluster::ControlToggle::shutdown));
        EXPECT_THAT(expect_exit(*container, 0), HasSubstr("SNAPSHOT 0\nTERMINATE 0\n"));
        expect_exit(*node, 0);

        const auto mark_file = memory::ArchiveMarkFile::open(
            platform_.storage, member.archive_directory() + "/archive-mark.dat");
        return memory::error_report(mark_file.error_log());
    }

    platform::Platform platform_ = platform::posix::make_platform();
};

TEST_F(ShutdownComparison, TernNodeLogsNoArchiveWarning) {
    const auto logs = run_cycles([](const MemberFiles& member, const auto&, const auto&) {
        std::vector<std::string> arguments = support::as_defines(member.settings());
        arguments.insert(arguments.begin(), "node");
        auto node = support::start_tern(arguments);
        await_line(*node, "waiting for 1 service container");
        return node;
    });
    EXPECT_THAT(logs, ::testing::Each(""));
}

// This is the control: it shows that the sequence provokes the warning and that the test sees it.
TEST_F(ShutdownComparison, Aeron147LogsAnArchiveWarning) {
    if (!support::is_aeron_147()) GTEST_SKIP() << "the report is about Aeron 1.47";
    const auto logs =
        run_cycles([](const MemberFiles& member, const auto& root, const auto& members) {
            std::vector<std::string> defines{kCloseDelay};
            for (const auto& [name, value] : member.settings()) {
                defines.push_back(fmt::format("{}={}", name, value));
            }
            auto node = start_java_program("UpstreamNode",
                                           {member.aeron_directory(), root, members}, defines);
            await_line(*node, "STARTED");
            return node;
        });
    EXPECT_THAT(logs, ::testing::Contains(HasSubstr("WARN")));
}

}  // namespace
}  // namespace tern::interop::shutdown_comparison
