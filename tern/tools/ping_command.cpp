// tern ping and pong: round trips (TLG-15.2).

#include "tern/node/runtime/misspelling.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/samples/ping.hpp"
#include "tern/tools/samples/pong.hpp"

namespace tern::tools {
namespace {

void run_ping(const PingOptions& options) {
    node::warn_of_misspelt_parameters(options.ping_channel);
    node::warn_of_misspelt_parameters(options.pong_channel);
    SampleSession session(options.sample);
    Ping ping(options, session);
    const auto tell = [&] {
        if (options.sample.json) {
            say("{}", to_line(round_trips_json(options, ping.round_trips())));
        } else if (ping.round_trips().count() > 0) {
            say("{}", round_trips_text(options, ping.round_trips()));
        }
    };
    try {
        ping.run();
    } catch (const Error&) {
        tell();  // what came back until then
        throw;
    }
    tell();
}

constexpr std::string_view kPingHelp =
    "Without --rate, each message is sent when the previous one has returned. With --rate,\n"
    "messages are sent on a fixed schedule and latency is measured from the scheduled time,\n"
    "which corrects for coordinated omission. SIGINT stops the run and prints the results so\n"
    "far.\n\n"
    "Examples (Aeron's Pong also works as the peer):\n"
    "  tern driver &\n"
    "  tern pong &\n"
    "  tern ping\n"
    "  tern ping --messages 100k --length 1k\n"
    "  tern ping --rate 10000 --messages 100k --json\n\n"
    "Over shared memory: tern pong -c aeron:ipc -C aeron:ipc, and the same for ping.\n"
    "Exit codes: 0 success, 1 no driver or pong disconnected, 2 usage error.";

void run_pong(const PongOptions& options) {
    node::warn_of_misspelt_parameters(options.ping_channel);
    node::warn_of_misspelt_parameters(options.pong_channel);
    SampleSession session(options.sample);
    const std::int64_t messages = answer_pings(options, session);
    if (options.sample.json) {
        say("{}", to_line({{"type", "summary"}, {"messages", messages}}));
    } else {
        say("{} messages sent back", group_thousands(messages));
    }
}

constexpr std::string_view kPongHelp =
    "Runs until SIGINT or SIGTERM.\n\n"
    "Examples (Aeron's Ping also works as the peer):\n"
    "  tern pong\n"
    "  tern pong --driver        # no `tern driver` needed\n"
    "  tern pong -c aeron:udp?endpoint=224.20.30.39:24326 -C aeron:udp?endpoint=10.1.1.2:20124\n\n"
    "Exit codes: 0 success, 1 no driver, 2 usage error.";

}  // namespace

void add_ping_command(Command& tern) {
    auto options = std::make_shared<PingOptions>();
    Command command = tern.add_command("ping", "Measure round-trip latency against `tern pong`");
    add_channel_option(command, "-c,--ping-channel", options->ping_channel, "Channel for pings")
        .show_default();
    add_channel_option(command, "-C,--pong-channel", options->pong_channel, "Channel for pongs")
        .show_default();
    command.add_option("-s,--ping-stream", options->ping_stream, "Stream id of pings")
        .show_default();
    command.add_option("-S,--pong-stream", options->pong_stream, "Stream id of pongs")
        .show_default();
    add_count_option(command, "-m,--messages", options->messages, "Round trips to measure");
    add_count_option(command, "-w,--warm-up", options->warm_up,
                     "Warm-up round trips; with --rate, at most one second's worth");
    add_length_option(command, options->length);
    command.add_option("--rate", options->rate, "Messages per second; 0: one at a time")
        .in_range(0.0, 1e9)
        .show_default();
    add_sample_options(command, options->sample);
    command.footer(std::string(kPingHelp));
    command.run([options] { run_ping(*options); });
}

void add_pong_command(Command& tern) {
    auto options = std::make_shared<PongOptions>();
    Command command = tern.add_command("pong", "Echo the messages of `tern ping`");
    add_channel_option(command, "-c,--ping-channel", options->ping_channel, "Channel for pings")
        .show_default();
    add_channel_option(command, "-C,--pong-channel", options->pong_channel, "Channel for pongs")
        .show_default();
    command.add_option("-s,--ping-stream", options->ping_stream, "Stream id of pings")
        .show_default();
    command.add_option("-S,--pong-stream", options->pong_stream, "Stream id of pongs")
        .show_default();
    add_sample_options(command, options->sample);
    command.footer(std::string(kPongHelp));
    command.run([options] { run_pong(*options); });
}

}  // namespace tern::tools
