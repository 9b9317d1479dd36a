// What all long-running commands have in common: each honours the settings that
// docs/reference/settings.md assigns to it, and waits for its own host name to resolve.

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/test_paths.hpp"
#include "tern/tools/settings/setting_list.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern {
namespace {

using platform::posix::Process;
using support::await_line;
using support::expect_exit;
using support::Settings;
using ::testing::HasSubstr;

struct Launcher {
    std::vector<std::string> command;
    std::set<std::string_view> parts;  ///< as the table in docs/reference/settings.md names them
    std::string started;               ///< part of the line that it prints once it runs
};

std::ostream& operator<<(std::ostream& out, const Launcher& launcher) {
    return out << launcher.command.front();
}

std::vector<Launcher> all_launchers() {
    return {{{"driver"}, {"driver"}, "media driver ready"},
            {{"archive"}, {"driver", "archive"}, "archive started"},
            {{"node", "--service", "echo"},
             {"driver", "archive", "module", "node", "service"},
             "node started"},
            {{"backup"}, {"driver", "archive", "backup"}, "backup started"},
            {{"module"}, {"module"}, "consensus module started"},
            {{"service", "echo"}, {"service"}, "service echo started"}};
}

class Launchers : public ::testing::TestWithParam<Launcher> {
  protected:
    [[nodiscard]] static bool is_assigned(const tools::KnownSetting& setting) {
        return std::ranges::any_of(setting.parts,
                                   [](auto part) { return GetParam().parts.contains(part); });
    }
    [[nodiscard]] bool is_assigned(std::string_view name) const {
        const auto found = std::ranges::find(known_, name, &tools::KnownSetting::name);
        return found != known_.end() && is_assigned(*found);
    }

    [[nodiscard]] std::vector<std::string> words(std::vector<std::string> command,
                                                 const Settings& more) const {
        Settings settings = member_.settings();
        if (command.front() == "backup") {
            std::erase_if(settings, [](auto& each) { return each.first.ends_with(".members"); });
            settings.insert(
                settings.end(),
                {{"aeron.cluster.consensus.endpoints", support::free_endpoint(platform_)},
                 {"aeron.cluster.consensus.channel", "aeron:udp?endpoint=localhost:0"},
                 {"aeron.cluster.backup.catchup.endpoint", "localhost:0"}});
        }
        settings.insert(settings.end(), more.begin(), more.end());
        for (auto& define : support::as_defines(settings)) command.push_back(std::move(define));
        return command;
    }

    /// Starts the launcher, and before it the parts of a node that it does not run itself.
    [[nodiscard]] std::unique_ptr<Process> start(const Settings& more) {
        if (!GetParam().parts.contains("driver")) {
            others_.push_back(support::start_tern(words({"archive"}, {})));
            await_line(*others_.back(), "archive started");
            const bool is_module = GetParam().parts.contains("module");
            others_.push_back(support::start_tern(is_module ? words({"service", "echo"}, {})
                                                            : words({"module"}, {})));
        }
        return support::start_tern(words(GetParam().command, more));
    }

    /// Stops it and what was started for it, so that none is killed while it writes its files.
    void stop(Process& launcher) {
        const auto stop_one = [](Process& process) {
            process.terminate();
            (void)process.read_all(support::kPatienceNs);
            EXPECT_TRUE(process.wait(support::kPatienceNs));
        };
        stop_one(launcher);
        for (; !others_.empty(); others_.pop_back()) stop_one(*others_.back());
    }

    [[nodiscard]] const std::vector<tools::KnownSetting>& known() const { return known_; }
    [[nodiscard]] const platform::Platform& machine() const { return platform_; }
    [[nodiscard]] const support::MemberFiles& member() const { return member_; }
    [[nodiscard]] std::string path(std::string_view name) const {
        return platform::join_path(scratch_.path(), name);
    }

  private:
    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    support::MemberFiles member_{platform_, scratch_.path()};
    std::vector<tools::KnownSetting> known_ = tools::asked_settings(platform_);
    std::vector<std::unique_ptr<Process>> others_;
};

// A launcher refuses a tern.* setting that it has not read, and warns of an aeron.* one.
TEST_P(Launchers, ReadTheirSettings) {
    Settings defaults;
    for (const auto& setting : known()) {
        const bool is_set = std::ranges::any_of(
            member().settings(), [&](const auto& each) { return each.first == setting.name; });
        if (is_assigned(setting) && !is_set && setting.type != "text") {
            defaults.emplace_back(setting.name, setting.fallback);
        }
    }
    ASSERT_GT(defaults.size(), 10U);
    const auto process = start(defaults);
    std::string output;
    while (!output.contains(GetParam().started)) {
        const auto line = process->read_line(support::kPatienceNs);
        if (!line) FAIL() << output;
        output += *line + "\n";
    }
    EXPECT_THAT(output, ::testing::Not(HasSubstr("is not a setting")));
    stop(*process);
}

// These are the settings that a launcher has to act on itself, instead of passing them on.
TEST_P(Launchers, ActOnTheSettingsOfAProcess) {
    struct Effect {
        std::string name;
        std::string value;
        std::string output;
    };
    std::vector<Effect> effects{{"aeron.event.log", "admin", "DRIVER: "},
                                {"aeron.event.archive.log", "all", "ARCHIVE: "},
                                {"aeron.event.cluster.log", "all", "ELECTION_STATE_CHANGE"},
                                {"tern.metrics.listen", "0", "metrics at http://"},
                                {"tern.driver.profile", "low-jitter", "profile: aeron.threading"},
                                {"tern.driver.xdp.interfaces", "no-such-nic", "no-such-nic"}};
    std::erase_if(effects, [&](const Effect& effect) { return !is_assigned(effect.name); });
    Settings settings;
    std::set<std::string> awaited{GetParam().started};
    for (const Effect& effect : effects) {
        settings.emplace_back(effect.name, effect.value);
        awaited.insert(effect.output);
    }
    const auto process = start(settings);
    std::string output;
    while (!awaited.empty()) {
        const auto line = process->read_line(support::kPatienceNs);
        if (!line) FAIL() << fmt::format("missing {} in:\n{}", fmt::join(awaited, ", "), output);
        output += *line + "\n";
        std::erase_if(awaited, [&](const std::string& text) { return line->contains(text); });
    }
    if (is_assigned("aeron.fallback.logger")) {
        const auto refused = start({{"aeron.fallback.logger", "syslog"}});
        EXPECT_THAT(expect_exit(*refused, 2), HasSubstr("expected stderr, stdout or no_op"));
    }
    stop(*process);
}

INSTANTIATE_TEST_SUITE_P(All, Launchers, ::testing::ValuesIn(all_launchers()),
                         ::testing::PrintToStringParamName());

std::vector<Launcher> launchers_with_a_driver() {
    auto launchers = all_launchers();
    std::erase_if(launchers, [](const Launcher& each) { return !each.parts.contains("driver"); });
    return launchers;
}

using DriverLaunchers = Launchers;

TEST_P(DriverLaunchers, StopAtAClientsRequestIfThatIsAllowed) {
    const auto process = start({{"aeron.driver.termination.validator", "allow"}});
    await_line(*process, GetParam().started);
    ASSERT_TRUE(client::request_driver_termination(machine(), member().aeron_directory(), {}));
    expect_exit(*process, 0);
}

INSTANTIATE_TEST_SUITE_P(All, DriverLaunchers, ::testing::ValuesIn(launchers_with_a_driver()),
                         ::testing::PrintToStringParamName());

/// The launcher runs in a mount namespace where host names come only from the test's hosts file.
class UnresolvedLaunchers : public Launchers {
  protected:
    void SetUp() override {
        std::ofstream(path("hosts")) << "127.0.0.1 localhost\n";
        std::ofstream(path("nsswitch.conf")) << "hosts: files\n";
        if (isolated({"true"})->wait(support::kPatienceNs) != 0) {
            GTEST_SKIP() << "this user may not make mount namespaces";
        }
    }

    [[nodiscard]] std::unique_ptr<Process> start_as_pod(Settings settings = {}) const {
        const std::string name = GetParam().command.front();
        if (name == "driver") {
            settings.emplace_back("tern.metrics.listen", "pod-0:0");
        } else if (name == "archive") {
            settings.emplace_back("aeron.archive.control.channel", "aeron:udp?endpoint=pod-0:0");
        } else if (name == "backup") {
            settings.emplace_back("aeron.cluster.consensus.channel", "aeron:udp?endpoint=pod-0:0");
        } else {
            settings.emplace_back("aeron.cluster.members",
                                  "0,pod-0:0,pod-0:0,pod-0:0,pod-0:0,pod-0:0");
        }
        auto command = words(GetParam().command, settings);
        command.insert(command.begin(), TERN_BINARY);
        return isolated(command);
    }

  private:
    [[nodiscard]] std::unique_ptr<Process> isolated(const std::vector<std::string>& command) const {
        platform::posix::ProcessOptions options;
        options.arguments = {
            "unshare",
            "--mount",
            "sh",
            "-c",
            R"(for f in hosts nsswitch.conf; do mount --bind $f /etc/$f || exit; done; exec "$@")",
            "sh"};
        options.arguments.insert(options.arguments.end(), command.begin(), command.end());
        options.working_directory = path("");
        options.output = platform::posix::Output::pipe;
        return std::make_unique<Process>(options);
    }
};

TEST_P(UnresolvedLaunchers, StartOnceTheirHostNameResolves) {
    const auto process = start_as_pod();
    EXPECT_THAT(await_line(*process, "retrying for up to"), HasSubstr("pod-0"));
    std::ofstream(path("hosts"), std::ios::app) << "127.0.0.1 pod-0\n";
    await_line(*process, "host name pod-0 resolves now");
    await_line(*process, GetParam().started);
    stop(*process);
}

TEST_P(UnresolvedLaunchers, StopOnASignalWhileTheyWait) {
    const auto process = start_as_pod({{"tern.host.resolve.timeout", "3600s"}});
    await_line(*process, "retrying for up to");
    process->terminate();
    EXPECT_THAT(expect_exit(*process, 0), HasSubstr("asked to stop"));
}

TEST_P(UnresolvedLaunchers, StopWaitingAtTheTimeout) {
    const auto process = start_as_pod({{"tern.host.resolve.timeout", "10ms"}});
    await_line(*process, "pod-0 did not resolve within 10ms");
    stop(*process);
}

std::vector<Launcher> launchers_with_endpoints() {
    auto launchers = all_launchers();
    std::erase_if(launchers, [](const Launcher& each) { return each.command[0] == "service"; });
    return launchers;
}

INSTANTIATE_TEST_SUITE_P(All, UnresolvedLaunchers, ::testing::ValuesIn(launchers_with_endpoints()),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace tern
