// Every command of `tern` that looks somewhere is told where in the same ways; every one that takes
// a channel takes it in the same form; and mistakes name the form that is right.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tern/platform/posix/platform.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::integration {
namespace {

using support::expect_exit;
using support::start_tern;
using ::testing::HasSubstr;
using Words = std::vector<std::string>;

class OneLanguage : public ::testing::Test {
  protected:
    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    std::string nowhere_ = scratch_.path() + "/nowhere";
};

struct Reader {
    Words command;
    std::string property = "aeron.dir";
    bool has_place = true;  ///< for the directory, as its first word
    int exit_code = 1;
    Words more = {};  ///< words behind the directory
};

const std::vector<Reader> kReaders = {
    {.command = {"stat"}},
    {.command = {"errors"}},
    {.command = {"errors"}, .property = "aeron.archive.dir"},
    {.command = {"errors"}, .property = "aeron.cluster.dir"},
    {.command = {"loss"}},
    {.command = {"streams"}},
    {.command = {"backlog"}},
    {.command = {"health"}},
    {.command = {"health"}, .property = "aeron.cluster.dir"},
    {.command = {"metrics", "--once"}, .exit_code = 0},
    {.command = {"ping"}},
    {.command = {"pong"}},
    {.command = {"publish"}},
    {.command = {"subscribe"}},
    {.command = {"record", "aeron:ipc"}, .has_place = false},
    {.command = {"replay", "--list"}, .has_place = false},
    {.command = {"kv", "get", "colour"}, .has_place = false},
    {.command = {"counter", "read"}, .has_place = false},
    {.command = {"cluster-tool"},
     .property = "aeron.cluster.dir",
     .exit_code = 255,
     .more = {"list-members"}},
    {.command = {"archive-tool"},
     .property = "aeron.archive.dir",
     .exit_code = 255,
     .more = {"describe"}},
    {.command = {"catalog-tool"},
     .property = "aeron.archive.dir",
     .exit_code = 255,
     .more = {"describe"}},
};

TEST_F(OneLanguage, ADirectoryIsNamedInTheSameWaysEverywhere) {
    std::vector<std::pair<std::string, std::unique_ptr<platform::posix::Process>>> running;
    std::vector<int> exit_codes;
    for (const Reader& reader : kReaders) {
        std::vector<Words> forms = {
            {"--dir", nowhere_}, {"--dir=" + nowhere_}, {"-D" + reader.property + "=" + nowhere_}};
        if (reader.has_place) forms.push_back({nowhere_});
        for (const Words& form : forms) {
            Words words = reader.command;
            words.insert(words.end(), form.begin(), form.end());
            words.insert(words.end(), reader.more.begin(), reader.more.end());
            running.emplace_back(::testing::PrintToString(words), start_tern(words));
            exit_codes.push_back(reader.exit_code);
        }
    }
    for (std::size_t i = 0; i < running.size(); ++i) {
        SCOPED_TRACE(running[i].first);
        EXPECT_THAT(expect_exit(*running[i].second, exit_codes[i]), HasSubstr(nowhere_));
    }
}

TEST_F(OneLanguage, WhatRunsTakesItsDirectoryThatWayToo) {
    for (const std::string command : {"driver", "archive"}) {
        const std::string directory = scratch_.path() + "/" + command;
        auto process = start_tern({command, "--dir", directory,
                                   "-Daeron.archive.control.channel=aeron:udp?endpoint=localhost:0",
                                   "-Daeron.archive.dir=" + scratch_.path() + "/recordings"});
        support::await_line(*process, directory);
        process->terminate();
        expect_exit(*process, 0);
    }
}

TEST_F(OneLanguage, AChannelIsNamedInTheSameWaysEverywhere) {
    const std::string channel = "aeron:ipc?alias=here";
    const std::vector<Words> all = {{"publish", channel},   {"publish", "-c", channel},
                                    {"subscribe", channel}, {"subscribe", "--channel", channel},
                                    {"record", channel},    {"record", "-c", channel}};
    for (Words words : all) {
        SCOPED_TRACE(::testing::PrintToString(words));
        words.insert(words.end(), {"--dir", nowhere_});
        EXPECT_THAT(expect_exit(*start_tern(words), 1),
                    HasSubstr("no media driver in " + nowhere_));
    }
}

TEST_F(OneLanguage, AMistakeNamesTheRightForm) {
    struct Mistake {
        Words words;
        std::string hint;
    };
    const std::string form = "a channel is aeron:udp?endpoint=HOST:PORT or aeron:ipc";
    const std::vector<Mistake> mistakes = {
        {{"stat", "--directory", "/x"}, "Did you mean --dir?"},
        {{"streams", "--jsn"}, "Did you mean --json?"},
        {{"publish", "--mesages", "5"}, "Did you mean --messages?"},
        {{"kv", "get", "a", "--endpoint=b:1"}, "Did you mean --endpoints?"},
        {{"driver", scratch_.path()},
         "it is a directory; use --dir to specify the Aeron directory"},
        {{"driver", "aeron.dir=/x"}, "to set a property, use -Daeron.dir=/x"},
        {{"publish", "-c", "localhost:20121"}, form},
        {{"subscribe", "-c", "udp://localhost:20121"}, form},
        {{"ping", "-C", "aeron:upd"}, form},
        {{"record", "localhost:20121"}, form},
        {{"replay", "0", "--to", "localhost:20121"}, form},
        {{"replay", "0", "--control", "archive:8010"}, form},
        {{"service"}, "SERVICE is required"},
    };
    for (const auto& [words, hint] : mistakes) {
        SCOPED_TRACE(::testing::PrintToString(words));
        EXPECT_THAT(expect_exit(*start_tern(words), 2), HasSubstr(hint));
    }
    EXPECT_THAT(
        expect_exit(*start_tern({"streams", "-Daeron.dri=/x"}, {{"AERON_DIR", nowhere_}}), 1),
        HasSubstr("aeron.dri is not a setting: did you mean aeron.dir?"));
}

}  // namespace
}  // namespace tern::integration
