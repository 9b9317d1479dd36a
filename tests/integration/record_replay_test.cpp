// tern record and tern replay, with tern publish and subscribe, on a tern archive: as their users
// meet them.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <nlohmann/json.hpp>

#include "tern/platform/posix/platform.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern {
namespace {

using nlohmann::json;
using platform::posix::Process;
using support::await_line;
using support::expect_exit;
using support::start_tern;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

using Words = std::vector<std::string>;

class RecordReplay : public ::testing::Test {
  protected:
    void start_archive(const support::Settings& more = {}) {
        support::Settings settings{
            {"aeron.dir", directory()},
            {"aeron.archive.dir", scratch_.path() + "/archive"},
            {"aeron.threading.mode", "SHARED"},
            {"aeron.archive.threading.mode", "SHARED"},
            {"aeron.archive.control.channel", control()},
            {"aeron.archive.replication.channel", "aeron:udp?endpoint=localhost:0"},
            {"aeron.term.buffer.length", "256k"},
            {"aeron.ipc.term.buffer.length", "256k"},
            {"aeron.archive.segment.file.length", "1m"},
            {"aeron.archive.low.storage.space.threshold", "0"},
            {"aeron.archive.replay.linger.timeout", "100ms"}};
        settings.insert(settings.end(), more.begin(), more.end());
        Words words{"archive"};
        for (auto& define : support::as_defines(settings)) words.push_back(define);
        archive_ = start_tern(words);
        await_line(*archive_, "is running");
    }
    void stop_archive() {
        archive_->terminate();
        expect_exit(*archive_, 0);
        EXPECT_EQ(support::driver_error_log(platform_, directory()), "");
    }
    [[nodiscard]] std::unique_ptr<Process> start(const std::string& command, const Words& more) {
        Words words{command, "--dir", directory()};
        words.insert(words.end(), more.begin(), more.end());
        return start_tern(words);
    }
    std::string run(const std::string& command, const Words& more, int code = 0) {
        return expect_exit(*start(command, more), code);
    }
    /// The last line of what it prints with --json.
    [[nodiscard]] json run_json(const std::string& command, Words more) {
        more.emplace_back("--json");
        std::string output = run(command, more);
        if (output.ends_with('\n')) output.pop_back();
        return json::parse(output.substr(output.rfind('\n') + 1));
    }
    /// `messages` of the verified kind, on IPC stream 7.
    void record_messages(int messages, const Words& more = {}) {
        Words record{"aeron:ipc", "--stream", "7", "--until-end"};
        record.insert(record.end(), more.begin(), more.end());
        const auto recorder = start("record", record);
        await_line(*recorder, "waiting for a publisher");
        run("publish", {"-c", "aeron:ipc", "-s", "7", "--messages", std::to_string(messages),
                        "--length", "100", "--verify"});
        await_line(*recorder, "started at position 0");
        EXPECT_THAT(expect_exit(*recorder, 0), HasSubstr("`tern replay 0` replays it"));
    }

    [[nodiscard]] std::string directory() const { return scratch_.path() + "/aeron"; }
    [[nodiscard]] std::string control() const { return "aeron:udp?endpoint=" + endpoint_; }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    std::string endpoint_ = support::free_endpoint(platform_);
    std::unique_ptr<Process> archive_;
};

/// 100 bytes and a header of 32, aligned to 32: 160 bytes a message.
TEST_F(RecordReplay, WhatWasRecordedIsListedAndReplayed) {
    start_archive();
    EXPECT_THAT(run("replay", {"--list"}), HasSubstr("no recordings"));
    record_messages(1000);
    EXPECT_THAT(run("replay", {"--list"}),
                AllOf(HasSubstr("160,000"), HasSubstr("aeron:ipc"), Not(HasSubstr("live"))));
    const auto listed = run_json("replay", {"--list"}).at("recordings");
    ASSERT_EQ(listed.size(), 1U);
    EXPECT_EQ(listed[0].at("recording_id"), 0);
    EXPECT_EQ(listed[0].at("end_position"), 160'000);
    EXPECT_EQ(listed[0].at("stream_id"), 7);
    EXPECT_EQ(listed[0].at("is_live"), false);

    const auto all = run_json("replay", {"0", "--verify"});
    EXPECT_EQ(all.at("messages"), 1000);
    EXPECT_EQ(all.at("bytes"), 100'000);
    EXPECT_EQ(all.at("verification").at("good"), 1000);
    // The control channel over UDP, and the replay with it.
    EXPECT_EQ(run_json("replay", {"0", "--control", control(), "--verify"}).at("messages"), 1000);
    // A part: five messages from the third on.
    EXPECT_EQ(run_json("replay", {"0", "--from", "320", "--length", "800"}).at("messages"), 5);
    EXPECT_THAT(run("replay", {"0", "--from", "320", "--length", "160", "--print", "--json"}),
                HasSubstr("\"position\":480,\"length\":100"));
    EXPECT_THAT(run("replay", {"0", "--print", "--length", "160"}),
                AllOf(HasSubstr("Message to stream 1001"), HasSubstr("Received 1 messages")));
    stop_archive();
}

TEST_F(RecordReplay, ALiveStreamIsRecordedUntilTheSignalAndFollowed) {
    start_archive();
    const auto recorder = start("record", {"aeron:ipc", "--stream", "7"});
    const auto publisher = start("publish", {"-c", "aeron:ipc", "-s", "7", "--messages", "0",
                                             "--rate", "1000", "--length", "100", "--verify"});
    await_line(*recorder, "Recording 0: position ");
    EXPECT_THAT(run("replay", {"--list"}), HasSubstr("(live)"));
    const auto follower = start("replay", {"0", "--verify"});
    await_line(*follower, "msgs/sec");
    recorder->signal(SIGINT);
    EXPECT_THAT(expect_exit(*recorder, 0), HasSubstr("Recorded "));
    EXPECT_THAT(expect_exit(*follower, 0), HasSubstr("Verification passed"));
    publisher->signal(SIGINT);
    expect_exit(*publisher, 0);
    EXPECT_THAT(run("replay", {"0", "--verify"}), HasSubstr("Verification passed"));
    stop_archive();
}

TEST_F(RecordReplay, ARecordingIsReplayedToOthers) {
    start_archive();
    record_messages(500);
    const auto replay = start("replay", {"0", "--to", "aeron:ipc", "-s", "8"});
    await_line(*replay, "tern subscribe -c 'aeron:ipc?session-id=");
    EXPECT_THAT(run("subscribe", {"-c", "aeron:ipc", "-s", "8", "--verify", "--until-end"}),
                HasSubstr("Verification passed: 500 good"));
    EXPECT_THAT(expect_exit(*replay, 0), HasSubstr("Replay ended at position 80,000"));

    const auto stopped = start("replay", {"0", "--to", "aeron:ipc", "-s", "9", "--json"});
    const auto reader = start("subscribe", {"-c", "aeron:ipc", "-s", "9"});
    await_line(*reader, "Available image");
    stopped->signal(SIGTERM);
    const auto summary = json::parse(expect_exit(*stopped, 0));
    EXPECT_EQ(summary.at("recording_id"), 0);
    reader->signal(SIGTERM);
    expect_exit(*reader, 0);
    stop_archive();
}

TEST_F(RecordReplay, AReplayToOthersReportsWhereItEnded) {
    start_archive();
    record_messages(2000);  // More than a subscriber's window.
    const auto replay_while_stopped = [&](const char* stream, const char* messages, int code) {
        const auto replay = start("replay", {"0", "--to", "aeron:ipc", "-s", stream});
        await_line(*replay, "tern subscribe");
        replay->signal(SIGSTOP);
        run("subscribe", {"-c", "aeron:ipc", "-s", stream, "--messages", messages});
        const auto deadline_ns = platform_.clock.nano_time() + support::kPatienceNs;
        while (run("streams", {"--json"}).contains(fmt::format(R"("stream_id":{},)", stream)) &&
               platform_.clock.nano_time() < deadline_ns) {
        }
        replay->signal(SIGCONT);
        return expect_exit(*replay, code);
    };
    EXPECT_THAT(replay_while_stopped("8", "2000", 0), HasSubstr("ended at position 320,"));
    EXPECT_THAT(replay_while_stopped("9", "1", 1), HasSubstr(" instead of 320,"));
}

TEST_F(RecordReplay, BinaryMessagesArePrintedWithoutLoss) {
    start_archive();
    const auto recorder = start("record", {"aeron:ipc", "--until-end"});
    await_line(*recorder, "waiting for a publisher");
    run("publish", {"-c", "aeron:ipc", "--messages", "1", "--text", "Zoë\xff\\x\x01"});
    expect_exit(*recorder, 0);
    EXPECT_THAT(run("replay", {"0", "--print"}), HasSubstr(R"(<<Zoë\xff\\x\x01>>)"));
    EXPECT_THAT(run("replay", {"0", "--print", "--json"}),
                HasSubstr(R"("text":null,"payload_base64":"Wm/Dq/9ceAE=")"));
    EXPECT_THAT(run("record", {"aeron:ipc?alias=Zoë"}, 2), HasSubstr("not ASCII"));
}

/// A publisher that begins anew does not go on where the recording ended.
TEST_F(RecordReplay, ARefusedExtensionLeavesNoSubscriptionBehind) {
    start_archive();
    record_messages(10);
    const auto extender = start("record", {"aeron:ipc", "--stream", "7", "--extend", "0"});
    await_line(*extender, "waiting for a publisher");
    const auto publisher =
        start("publish", {"-c", "aeron:ipc", "-s", "7", "--messages", "0", "--rate", "100"});
    EXPECT_THAT(expect_exit(*extender, 1), HasSubstr("the archive reports: "));
    const auto recorder = start("record", {"aeron:ipc", "--stream", "7"});
    await_line(*recorder, "Recording 1: position ");
    for (const auto& process : {recorder.get(), publisher.get()}) {
        process->signal(SIGINT);
        expect_exit(*process, 0);
    }
}

TEST_F(RecordReplay, AReplayThroughAnotherDriverSaysThatItsEndIsNotSeen) {
    start_archive();
    record_messages(10);
    const std::string other = scratch_.path() + "/other";
    const auto driver = start_tern({"driver", "-Daeron.dir=" + other});
    await_line(*driver, "ready");
    const auto replay = start_tern({"replay", "0", "--dir", other, "--control", control(), "--to",
                                    "aeron:udp?endpoint=" + support::free_endpoint(platform_)});
    await_line(*replay, "the end of the replay cannot be detected");
    replay->signal(SIGINT);
    EXPECT_THAT(expect_exit(*replay, 0), HasSubstr("stopped at an unknown position"));
}

TEST_F(RecordReplay, AMistakeSaysWhatToDo) {
    EXPECT_THAT(run("record", {}, 2), HasSubstr("--channel is required"));
    EXPECT_THAT(run("replay", {}, 2), HasSubstr("or use --list"));
    EXPECT_THAT(run("replay", {"0", "--list"}, 2), HasSubstr("or use --list"));
    EXPECT_THAT(run("replay", {"0", "--to", "aeron:ipc", "--print"}, 2), HasSubstr("--to"));
    EXPECT_THAT(run("replay", {"0"}, 1), HasSubstr("tern driver"));

    const auto driver = start_tern({"driver", "-Daeron.dir=" + directory()});
    await_line(*driver, "ready");
    EXPECT_THAT(run("replay", {"--list"}, 1),
                AllOf(HasSubstr("no archive responds on aeron:ipc stream 10"),
                      HasSubstr("Start one with `tern archive`"), HasSubstr(directory())));
    EXPECT_THAT(run("replay", {"--list", "--control", control()}, 1),
                HasSubstr("--response aeron:udp?endpoint=THIS-HOST:0"));
    driver->terminate();
    expect_exit(*driver, 0);

    start_archive();
    EXPECT_THAT(run("replay", {"7"}, 1),
                AllOf(HasSubstr("no recording 7"), HasSubstr("`tern replay --list`")));
    record_messages(10);
    EXPECT_THAT(run("replay", {"0", "--from", "33"}, 1), HasSubstr("FRAME_ALIGNMENT"));
    EXPECT_THAT(run("replay", {"0", "--from", "1600"}, 1), HasSubstr("must be less than"));
    EXPECT_THAT(run("record", {"aeron:ipc", "--extend", "5"}, 1), HasSubstr("5"));
    EXPECT_THAT(run("record", {"aeron:junk"}, 2), HasSubstr("aeron:junk"));
}

TEST_F(RecordReplay, CredentialsComeFromAFile) {
    const auto write = [&](const std::string& name, std::string_view text) {
        std::string path = scratch_.path() + "/" + name;
        platform_.storage.create(path, {.visibility = platform::Visibility::owner_only})
            ->write_at(0, as_bytes(text));
        return path;
    };
    start_archive({{"tern.archive.auth.file", write("users", "bob s3cret read\n")}});
    EXPECT_THAT(run("replay", {"--list"}, 1), HasSubstr("the archive requires credentials"));
    EXPECT_THAT(run("replay", {"--list", "--credentials", write("wrong", "bob:other")}, 1),
                HasSubstr("rejected the credentials in "));
    const auto right = write("right", "bob:s3cret\n");
    EXPECT_THAT(run("replay", {"--list", "--credentials", right}), HasSubstr("no recordings"));
    EXPECT_THAT(run("record", {"aeron:ipc", "--credentials", right}, 1),
                HasSubstr("unauthorised action"));
    EXPECT_THAT(run("replay", {"--list", "--credentials", write("malformed", "bob\n")}, 2),
                HasSubstr("the first line must be name:secret"));
}

}  // namespace
}  // namespace tern
