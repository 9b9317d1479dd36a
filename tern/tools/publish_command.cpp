// tern publish and subscribe: streams of messages (TLG-15.1).

#include <fmt/format.h>

#include "tern/node/runtime/misspelling.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/samples/publish.hpp"
#include "tern/tools/samples/subscribe.hpp"

namespace tern::tools {
namespace {

void run_publish(PublishOptions& options) {
    take_channel_of_place(options.sample, options.channel);
    node::warn_of_misspelt_parameters(options.channel);
    SampleSession session(options.sample);
    Publisher publisher(options, session);
    publisher.run();
    if (options.sample.json) {
        auto json = publisher.report().summary_json();
        json["back_pressure_ratio"] = publisher.back_pressure_ratio();
        say("{}", to_line(json));
    } else {
        say("Done streaming: {}. Back pressure ratio {:.4g}", publisher.report().summary_text(),
            publisher.back_pressure_ratio());
    }
}

constexpr std::string_view kPublishHelp =
    "Waits for a subscriber, then reports the throughput every second. SIGINT stops it and\n"
    "prints a summary. Each message that is long enough begins with its sequence number as an\n"
    "int64.\n\n"
    "Examples (Aeron's subscribers also work as the peer):\n"
    "  tern driver &\n"
    "  tern subscribe &\n"
    "  tern publish\n"
    "  tern publish --messages 5 --rate 1 --text 'Hello World!'\n"
    "  tern publish --verify --length 1k --messages 0      # until interrupted\n"
    "  tern publish -c 'aeron:udp?endpoint=224.20.30.39:24326|interface=localhost'\n\n"
    "Exit codes: 0 success, 1 no driver, 2 usage error.";

void run_subscribe(SubscribeOptions& options) {
    take_channel_of_place(options.sample, options.channel);
    node::warn_of_misspelt_parameters(options.channel);
    SampleSession session(options.sample);
    Subscriber subscriber(options, session);
    subscriber.run();
    tell_received(options, subscriber);
}

constexpr std::string_view kSubscribeHelp =
    "Reports the throughput every second. SIGINT stops it and prints a summary.\n\n"
    "Examples (Aeron's publishers also work as the peer):\n"
    "  tern subscribe\n"
    "  tern subscribe --print --messages 5\n"
    "  tern subscribe --verify --until-end       # pairs with `tern publish --verify`\n"
    "  tern subscribe -c 'aeron:udp?endpoint=224.20.30.39:24326|interface=localhost' --json\n\n"
    "Exit codes: 0 success, 1 no driver or verification failed, 2 usage error.";

}  // namespace

void add_publish_command(Command& tern) {
    auto options = std::make_shared<PublishOptions>();
    Command command = tern.add_command("publish", "Send a stream of messages");
    add_channel_option(command, "-c,--channel", options->channel, "Channel to publish to")
        .show_default();
    command.add_option("-s,--stream", options->stream, "Stream id").show_default();
    add_count_option(command, "-m,--messages", options->messages,
                     "Number of messages; 0: until interrupted");
    add_length_option(command, options->length);
    command.add_option("--text", options->text, "Send this text instead of bytes");
    command.add_option("--rate", options->rate, "Messages per second; 0: unlimited")
        .in_range(0.0, 1e9)
        .show_default();
    command
        .add_flag("--verify", options->verify,
                  "Number the messages and give them checksums, for subscribe --verify")
        .excludes("--text");
    command
        .add_option("-l,--linger", options->linger_s,
                    "Seconds to linger after the last message or a first signal, to serve "
                    "retransmissions; default: 1 with --driver, otherwise 0")
        .in_range(0.0, 86'400.0);
    add_sample_options(command, options->sample);
    command.footer(std::string(kPublishHelp));
    command.run([options] { run_publish(*options); });
}

void add_subscribe_command(Command& tern) {
    auto options = std::make_shared<SubscribeOptions>();
    Command command = tern.add_command("subscribe", "Receive a stream of messages");
    add_channel_option(command, "-c,--channel", options->channel, "Channel to subscribe to")
        .show_default();
    command.add_option("-s,--stream", options->stream, "Stream id").show_default();
    add_count_option(command, "-m,--messages", options->messages,
                     "Stop after this many messages; 0: never");
    command.add_flag("--until-end", options->until_end,
                     "Stop at the end of the first publisher's stream");
    command.add_flag("--verify", options->verify,
                     "Check numbers and checksums of what publish --verify sends");
    command.add_flag("--print", options->print, "Print each message");
    command
        .add_option("-f,--fragment-limit", options->fragment_limit,
                    "Maximum number of fragments per poll")
        .in_range(1, 1'000'000)
        .show_default();
    add_sample_options(command, options->sample);
    command.footer(std::string(kSubscribeHelp));
    command.run([options] { run_subscribe(*options); });
}

}  // namespace tern::tools
