// --watch on a terminal, as a shell sees it: what it shows, what it makes of keys, signals and a
// new size; and that it leaves the terminal as it was.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>

#include "tern/base/error.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/test_paths.hpp"
#include "tests/support/patience.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern {
namespace {

using platform::posix::Process;
using support::await_line;
using support::expect_exit;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class WatchOnTerminal : public ::testing::Test {
  protected:
    /// Runs `tern WORDS` on a terminal of 80x24, between two looks at the terminal's settings.
    void start(const std::string& words, const std::string& kind = "xterm") {
        platform::posix::ProcessOptions options;
        const std::string command = fmt::format(
            "stty rows 24 cols 80; echo \"on $(tty).\"; stty -g; sh -c 'echo \"pid $$.\"; "
            "exec {} {} --dir {}'; echo \"code $?.\"; stty -g; echo end",
            TERN_BINARY, words, directory());
        options.arguments = {"script", "--quiet", "--flush", "--command", command, output_path()};
        options.environment = {{"TERM", kind}, {"SHELL", "/bin/sh"}};
        options.output = platform::posix::Output::discard;
        options.piped_input = true;
        terminal_ = std::make_unique<Process>(options);
    }
    /// All that the terminal was sent, once this is in it.
    std::string await(const std::string& text) {
        const auto idle = platform::make_idle_strategy("sleep-ms");
        const std::int64_t deadline_ns = platform_.clock.nano_time() + support::kPatienceNs;
        while (true) {
            std::ifstream file(output_path());
            std::string heading;  // of `script`, with the command
            std::getline(file, heading);
            std::string output{std::istreambuf_iterator<char>(file), {}};
            if (output.contains(text)) return output;
            if (platform_.clock.nano_time() > deadline_ns) {
                throw Error(fmt::format("no '{}' came; instead:\n{}", text, output));
            }
            idle->idle(0);
        }
    }
    /// The word that follows `before`, up to a full stop.
    std::string await_word(const std::string& before) {
        const std::string output = await(before);
        const std::size_t begin = output.find(before) + before.size();
        return output.substr(begin, output.find('.', begin) - begin);
    }
    /// It has ended with this code, and the terminal is as it was.
    void expect_end(int exit_code) {
        const std::string output = await("\nend");
        EXPECT_THAT(output, HasSubstr(fmt::format("code {}.", exit_code)));
        const std::size_t before = output.find('\n', output.find("on /dev/")) + 1;
        const std::string settings = output.substr(before, output.find('\n', before) - before);
        EXPECT_GT(settings.size(), 20U);
        EXPECT_GT(output.rfind(settings), output.find("code ")) << output;
        EXPECT_EQ(output.rfind("\x1b[?1049h") == std::string::npos,
                  output.rfind("\x1b[?1049l") == std::string::npos);
        EXPECT_TRUE(terminal_->wait(support::kPatienceNs));
    }
    [[nodiscard]] std::string directory() const { return scratch_.path() + "/aeron"; }
    [[nodiscard]] std::string output_path() const { return scratch_.path() + "/output"; }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    std::unique_ptr<Process> driver_ = [this] {
        auto driver = support::start_tern(
            {"driver", "-Daeron.dir=" + directory(), "-Daeron.threading.mode=SHARED"});
        await_line(*driver, "ready");
        return driver;
    }();
    std::unique_ptr<Process> terminal_;
};

TEST_F(WatchOnTerminal, FillsTheTerminalTakesKeysAndGivesItBack) {
    start("stat --watch 0.05");
    EXPECT_THAT(await("q quit"),
                AllOf(HasSubstr("\x1b[?1049h"), HasSubstr("tern stat  "), HasSubstr("driver alive"),
                      HasSubstr("\x1b[24;1H"), Not(HasSubstr("\x1b[25;1H"))));
    terminal_->write_line("/Bytes sent");
    await("filter: Bytes sent");
    platform::posix::ProcessOptions resize;
    resize.arguments = {"stty", "-F", await_word("on "), "rows", "50", "cols", "200"};
    EXPECT_EQ(Process(resize).wait(support::kPatienceNs), 0);
    await("\x1b[50;1H");
    driver_->terminate();
    expect_exit(*driver_, 0);
    await("driver closed since ");
    terminal_->write_line("q");
    expect_end(0);
}

TEST_F(WatchOnTerminal, GivesTheTerminalBackOnASignal) {
    std::signal(SIGHUP, SIG_DFL);  // a test under nohup would pass on that it is ignored
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
        start("streams --watch 3600");
        await("no streams");
        platform::posix::ProcessOptions kill;
        kill.arguments = {"sh", "-c", fmt::format("kill -{} {}", signal, await_word("pid "))};
        EXPECT_EQ(Process(kill).wait(support::kPatienceNs), 0);
        expect_end(0);
        platform_.storage.remove(output_path());
    }
}

TEST_F(WatchOnTerminal, ADumbTerminalGetsLines) {
    start("stat --watch 0.05", "dumb");
    EXPECT_THAT(await("Aeron software"),
                AllOf(HasSubstr("Aeron Stat (CnC v"), Not(HasSubstr("\x1b[?1049h"))));
    platform::posix::ProcessOptions kill;
    kill.arguments = {"kill", await_word("pid ")};
    EXPECT_EQ(Process(kill).wait(support::kPatienceNs), 0);
    expect_end(0);
}

TEST_F(WatchOnTerminal, AMistakeIsSaidWithoutTakingTheTerminal) {
    start("stat --watch --sort colour");
    expect_end(2);
    EXPECT_THAT(await("unknown column"), Not(HasSubstr("\x1b[?1049h")));
    auto machine = support::start_tern({"stat", "--dir", directory(), "--filter", "NAK"});
    EXPECT_THAT(expect_exit(*machine, 2), HasSubstr("are for --watch on a terminal"));
}

}  // namespace
}  // namespace tern
