// The long-running commands as an operator meets them: configuration, signals, exit codes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cctype>
#include <csignal>
#include <string>
#include <vector>

#include "tern/cluster/consensus/control_toggle.hpp"
#include "tern/memory/cnc_file.hpp"
#include "tern/node/runtime/thread_room.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern {
namespace {

using cluster::ControlToggle;
using support::as_defines;
using support::await_line;
using support::expect_exit;
using support::MemberFiles;
using support::ScratchDirectory;
using support::start_tern;
using ::testing::AllOf;
using ::testing::HasSubstr;

std::vector<std::string> with_defines(std::vector<std::string> arguments,
                                      const support::Settings& settings) {
    for (std::string& define : as_defines(settings)) arguments.push_back(std::move(define));
    return arguments;
}

class CommandLine : public ::testing::Test {
  protected:
    [[nodiscard]] std::string write_file(const std::string& name, std::string_view text) {
        const std::string path = scratch_.path() + "/" + name;
        platform_.storage.create(path, {})->write_at(
            0, std::as_bytes(std::span(text.data(), text.size())));
        return path;
    }

    platform::Platform platform_ = platform::posix::make_platform();
    ScratchDirectory scratch_{platform_};
};

TEST_F(CommandLine, ADriverIsConfiguredAndClosedLikeUpstreams) {
    const std::string directory = scratch_.path() + "/from-environment";
    const std::string file = write_file("file.properties", "aeron.threading.mode=INVOKER\n");
    const bool has_room = platform::posix::usable_cpus() >= node::kCpusForThreads;
    for (const int signal : {SIGINT, SIGTERM}) {
        auto by_default = start_tern({"driver"}, {{"AERON_DIR", directory}});
        EXPECT_THAT(await_line(*by_default, "ready"),
                    HasSubstr(has_room ? "(DEDICATED)" : "(SHARED)"));
        by_default->signal(signal);
        expect_exit(*by_default, 0);
        for (const std::string threading : {"DEDICATED", "SHARED_NETWORK", "SHARED", "INVOKER"}) {
            // The environment names the directory; the file comes after -D.
            std::vector<std::string> arguments = {"driver", "-Daeron.threading.mode=" + threading};
            if (threading == "INVOKER")
                arguments = {"driver", file, "-Daeron.threading.mode=SHARED"};
            auto driver = start_tern(arguments, {{"AERON_DIR", directory}});
            EXPECT_THAT(await_line(*driver, "ready"),
                        HasSubstr(directory + " (" + threading + ")"));
            const std::int64_t before_ns = platform_.clock.nano_time();
            driver->signal(signal);
            expect_exit(*driver, 0);
            EXPECT_LT(platform_.clock.nano_time() - before_ns, kNanosPerSecond);
            const auto cnc =
                platform_.storage.open_mapped(directory + "/cnc.dat", platform::Access::read_only);
            EXPECT_EQ(memory::CncFile(cnc->bytes()).driver_heartbeat_ms(), -1);
        }
    }
}

TEST_F(CommandLine, AConfigurationMistakeIsOneClearLineAndExitCodeTwo) {
    const std::string file = write_file("bad.properties", "aeron.dir=/nowhere\n=no name\n");
    const MemberFiles member(platform_, scratch_.path());
    support::Settings without_members = member.settings();
    std::erase_if(without_members,
                  [](const auto& s) { return s.first == "aeron.cluster.members"; });
    struct Mistake {
        std::vector<std::string> arguments;
        std::string explanation;
    };
    const std::vector<Mistake> mistakes = {
        {{"driver", "-Daeron.congestioncontrol.supplier=org.me.Mine"},
         "aeron.CongestionControl.supplier=org.me.Mine: expected one of"},
        {{"driver", "-Daeron.mtu.length=33"}, "mtuLength must be a multiple of FRAME_ALIGNMENT"},
        {{"driver", "-Dnonsense"}, "malformed define: nonsense"},
        {{"driver", "/nowhere.properties"}, "could not open properties file: /nowhere.properties"},
        {{"driver", scratch_.path()}, "it is a directory"},
        {{"driver", file}, "bad.properties: line 2 malformed"},
        {{"driver", "http://localhost/x"}, "cannot be loaded from a URL"},
        {{"driver", "-Dtern.node.threds=1"}, "tern.node.threds is not a setting"},
        {{"driver", "-Dtern.driver.profil=low-jitter"}, "did you mean tern.driver.profile?"},
        {{"driver", "-Daeron.conductor.idle.strategy=nap"}, "nap"},
        {with_defines({"node", "-Dtern.node.threading=many"}, member.settings()),
         "tern.node.threading=many: expected single, shared or dedicated"},
        {with_defines({"node"}, without_members), "clusterMembers must be set"},
        {with_defines({"node", "-Daeron.cluster.authenticator.supplier=com.acme.Auth"},
                      member.settings()),
         "aeron.cluster.authenticator.supplier=com.acme.Auth"},
        {with_defines({"node", "-Daeron.cluster.idle.strategy=nap"}, member.settings()), "nap"},
    };
    for (const Mistake& mistake : mistakes) {
        auto process = start_tern(mistake.arguments, {{"AERON_DIR", scratch_.path() + "/aeron"}});
        const std::string output = expect_exit(*process, 2);
        EXPECT_THAT(output, HasSubstr(mistake.explanation));
        EXPECT_EQ(std::ranges::count(output, '\n'), 1) << output;
    }
    auto process = start_tern({"node", "--service", "magic"});
    EXPECT_THAT(expect_exit(*process, 2), HasSubstr("magic"));
}

TEST_F(CommandLine, WhatUpstreamStartsWithStartsHere) {
    struct Start {
        std::vector<std::string> arguments;
        std::string line;  // that it prints before it is ready
    };
    const MemberFiles member(platform_, scratch_.path());
    const std::vector<Start> starts = {
        {{"driver", "-Daeron.event.log=admin", "-Daeron.event.log.disable="}, "log started"},
        {{"driver", "-Daeron.max.resend=1000"}, "aeron.max.resend=1000 is out of range; using 256"},
        {{"driver", "-Daeron.threading.mode=FAST"}, "aeron.threading.mode=FAST: expected one of"},
        {{"driver", "-Daeron.driver.cpuset.warnings.as.errors=true"},
         "cpuset.warnings.as.errors=true has no effect"},
        {{"driver", "debug-loss-10.properties", "-Daeron.print.configuration=true"},
         "loss.args=rate=0.10"},
        {with_defines({"node", "-Daeron.threading.mode=DEDICATED"}, member.settings()),
         "aeron.threading.mode=DEDICATED has no effect: a node's threading is set by "
         "tern.node.threading, which selects SHARED"},
        {with_defines({"node", "-Daeron.event.cluster.log=all"}, member.settings()),
         "enabled loggers: {DRIVER: "},
        {{"driver", "-Daeorn.dir=/elsewhere", "-Djava.io.tmpdir=/tmp"},
         "aeorn.dir is not a setting: did you mean aeron.dir?"},
        {with_defines({"node", "-Daeron.cluster.consensus.channel=aeron:udp?term-lenght=64k"},
                      member.settings()),
         "did you mean term-length?"},
        {{"driver", "-Daeron.event.cluster.log=all"},
         "aeron.event.cluster.log=all: no event log is written"},
    };
    for (const Start& start : starts) {
        auto process = start_tern(start.arguments, {{"AERON_DIR", scratch_.path() + "/aeron"}});
        await_line(*process, start.line);
        await_line(*process, start.arguments.front() == "node" ? "is running" : "driver ready");
        process->terminate();
        expect_exit(*process, 0);
    }
}

TEST_F(CommandLine, ADriverThatFindsAnotherAtWorkSaysSo) {
    const std::vector<std::string> arguments = {"driver", "-Daeron.dir=" + scratch_.path() + "/a"};
    auto first = start_tern(arguments);
    await_line(*first, "ready");
    auto second = start_tern(arguments);
    EXPECT_THAT(expect_exit(*second, 1), HasSubstr("Active media driver detected"));
    first->terminate();
    expect_exit(*first, 0);
}

TEST_F(CommandLine, ANodeTakesItsSettingsFromTheEnvironmentToo) {
    const MemberFiles member(platform_, scratch_.path());
    support::Settings environment;
    for (auto [name, value] : member.settings()) {
        for (char& c : name) {
            c = c == '.' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
        }
        environment.emplace_back(name, value);  // AERON_CLUSTER_DIR, AERON_ARCHIVE_DIR, ...
    }
    environment.emplace_back("TERN_NODE_THREADING", "single");
    auto node = start_tern({"node", "--service", "echo"}, environment);
    await_line(*node, "LEADER in leadership term");
    EXPECT_TRUE(platform_.storage.exists(member.cluster_directory() + "/recording.log"));
    node->terminate();
    expect_exit(*node, 0);
}

TEST_F(CommandLine, ANodeNamesSettingsThatNobodyHas) {
    const MemberFiles member(platform_, scratch_.path());
    auto node = start_tern(with_defines(
        {"node", "-Daeron.threading.mode=SHARED", "-Daeron.cluster.egress.stream.id=102",
         "-Daeron.archive.no.such=1", "-Daeron.cluster.sesion.timeout=60s"},
        member.settings()));
    EXPECT_THAT(await_line(*node, "warning: "), HasSubstr("aeron.archive.no.such is not"));
    EXPECT_THAT(await_line(*node, "warning: "),
                AllOf(HasSubstr("aeron.cluster.sesion.timeout is not"),
                      HasSubstr("did you mean aeron.cluster.session.timeout?")));
    await_line(*node, "node started");
    node->terminate();
    EXPECT_THAT(expect_exit(*node, 0), testing::Not(HasSubstr("warning")));
}

class NodeCommand : public CommandLine, public ::testing::WithParamInterface<std::string> {
  protected:
    std::unique_ptr<platform::posix::Process> start(const std::string& service,
                                                    support::Settings more = {}) {
        support::Settings settings = member_.settings();
        settings.emplace_back("tern.node.threading", GetParam());
        settings.insert(settings.end(), more.begin(), more.end());
        return start_tern(with_defines({"node", "--service", service}, settings));
    }

    const MemberFiles member_{platform_, scratch_.path()};
};

TEST_P(NodeCommand, EndsByItselfAfterTheClustersShutdownOrAbort) {
    for (const ControlToggle toggle : {ControlToggle::shutdown, ControlToggle::abort}) {
        auto node = start("counter");
        await_line(*node, "LEADER in leadership term");
        member_.toggle(static_cast<std::int64_t>(toggle));
        EXPECT_THAT(expect_exit(*node, 0), HasSubstr("node has stopped, closing"));
        EXPECT_EQ(member_.error_logs(), "");
    }
}

TEST_P(NodeCommand, ClosesOnASignalAtAnyStage) {
    for (const std::string stage : {"node started", "LEADER in leadership term"}) {
        auto node = start("echo");
        await_line(*node, stage);
        node->terminate();
        EXPECT_THAT(expect_exit(*node, 0), HasSubstr("node closed"));
        EXPECT_EQ(member_.error_logs(), "");
    }
}

TEST_P(NodeCommand, SaysWhyItFailed) {
    auto node = start(
        "none", {{"aeron.client.liveness.timeout", "200ms"}, {"aeron.timer.interval", "50ms"}});
    EXPECT_THAT(expect_exit(*node, 1),
                AllOf(HasSubstr("tern: the node failed: "),
                      HasSubstr("must be longer than the keepalive interval")));
}

INSTANTIATE_TEST_SUITE_P(Threading, NodeCommand, ::testing::Values("single", "shared", "dedicated"),
                         [](const auto& threading) { return threading.param; });

}  // namespace
}  // namespace tern
