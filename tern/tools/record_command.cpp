// tern record and replay: an archive's work, for people.

#include <fmt/format.h>

#include "tern/node/runtime/misspelling.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/samples/record.hpp"
#include "tern/tools/samples/replay.hpp"

namespace tern::tools {
namespace {

void run_record(const RecordOptions& options) {
    node::warn_of_misspelt_parameters(options.channel);
    StreamRecorder recorder(options);
    recorder.run();
    if (options.archive.sample.json) {
        say("{}", to_line(recorder.summary_json()));
    } else {
        say("{}", recorder.summary_text());
    }
}

constexpr std::string_view kRecordHelp =
    "Reports the recording's position every second. SIGINT stops the recording and prints a\n"
    "summary. The recording stays in the archive, and `tern replay --list` shows it.\n\n"
    "Examples:\n"
    "  tern archive archive.properties &\n"
    "  tern record aeron:udp?endpoint=localhost:20121 &     # and `tern publish`\n"
    "  tern record aeron:ipc --stream 7 --until-end\n"
    "  tern record aeron:ipc --stream 7 --extend 0          # append to recording 0\n"
    "  tern record aeron:ipc --control aeron:udp?endpoint=archive-host:8010 \\\n"
    "      --response aeron:udp?endpoint=THIS-HOST:0        # an archive on another host\n"
    "\n"
    "To extend a recording, the publisher must start where it ends: set init-term-id, term-id,\n"
    "term-offset, term-length and mtu in its channel (see `tern replay --list --json`). The\n"
    "default source is the archive's own driver for IPC and spy channels, and the network for\n"
    "UDP. Use --source local for a UDP stream that is published through the archive's driver.\n\n"
    "Exit codes: 0 success, 1 no driver or archive, or the request was refused, 2 usage error.";

struct ReplayCommand {
    ReplayOptions replay;
    bool list = false;
};

void run_replay(const ReplayCommand& command) {
    const ReplayOptions& options = command.replay;
    if (command.list == (options.recording >= 0)) {
        throw ConfigurationError("specify the id of one recording, or use --list to see them all");
    }
    ArchiveSession session(options.archive);
    if (command.list) {
        const auto recordings = list_recordings(session.archive());
        const bool is_json = options.archive.sample.json;
        fmt::print("{}", is_json ? to_line(recordings_json(recordings)) + "\n"
                                 : recordings_text(recordings));
    } else if (options.to.empty()) {
        replay_here(options, session);
    } else {
        replay_to(options, session);
    }
}

constexpr std::string_view kReplayHelp =
    "A recording that is still live is followed until it is stopped. SIGINT ends the replay.\n\n"
    "Examples:\n"
    "  tern replay --list\n"
    "  tern replay 0                                   # count what is in it\n"
    "  tern replay 0 --print --from 4096 --length 1k\n"
    "  tern replay 0 --verify                          # pairs with `tern publish --verify`\n"
    "  tern replay 0 --to aeron:udp?endpoint=localhost:20121 &    # and `tern subscribe`\n"
    "  tern replay 0 --control aeron:udp?endpoint=archive-host:8010 \\\n"
    "      --response aeron:udp?endpoint=THIS-HOST:0\n"
    "\n"
    "With --to, the command exits when the replay ends. If the archive uses another driver, the\n"
    "end cannot be detected, so stop the command with SIGINT. Positions and lengths count\n"
    "stream bytes, including frame headers. A position must be on a frame boundary, such as\n"
    "those that --print --json shows.\n\n"
    "Exit codes: 0 success, 1 no driver or archive, request refused, replay ended early or\n"
    "verification failed, 2 usage error.";

void add_replay_options(Command& command, ReplayCommand& options) {
    ReplayOptions& replay = options.replay;
    command.add_option("RECORDING-ID", replay.recording, "The recording to replay").not_negative();
    command.add_flag("--list", options.list, "List the recordings");
    command.add_option("--from", replay.from, "Start position; default: the recording's start")
        .not_negative()
        .value_name("POSITION");
    command.add_option("--length", replay.length, "Bytes to replay; default: to the end")
        .as_size()
        .positive();
    add_channel_option(command, "--to", replay.to, "Replay to this channel, for other subscribers");
    command.add_option("-s,--stream", replay.stream, "Stream id of the replay").show_default();
    add_channel_option(command, "--via", replay.via,
                       "Channel on which to receive the replay; default: aeron:ipc if --control is "
                       "IPC, otherwise a free port on the host of --response, or on localhost")
        .excludes("--to");
    command.add_flag("--print", replay.print, "Print each message").excludes("--to");
    command
        .add_flag("--verify", replay.verify,
                  "Check numbers and checksums of what publish --verify sent")
        .excludes("--to");
    add_archive_options(command, replay.archive);
}

}  // namespace

void add_record_command(Command& tern) {
    auto options = std::make_shared<RecordOptions>();
    Command command = tern.add_command("record", "Record a stream in an archive");
    add_channel_option(command, "-c,--channel,CHANNEL", options->channel, "Channel of the stream")
        .required();
    command.add_option("-s,--stream", options->stream, "Stream id").show_default();
    command
        .add_option(
            "--source", options->source,
            "local: a stream that the archive's driver publishes; remote: one that it receives")
        .one_of({"local", "remote"});
    command.add_option("--extend", options->extend, "Append to this recording")
        .not_negative()
        .value_name("RECORDING-ID");
    command.add_flag("--until-end", options->until_end,
                     "Stop when the first publisher disconnects");
    add_archive_options(command, options->archive);
    command.footer(std::string(kRecordHelp));
    command.run([options] { run_record(*options); });
}

void add_replay_command(Command& tern) {
    auto options = std::make_shared<ReplayCommand>();
    Command command = tern.add_command("replay", "Replay a recording from an archive");
    add_replay_options(command, *options);
    command.footer(std::string(kReplayHelp));
    command.run([options] { run_replay(*options); });
}

}  // namespace tern::tools
