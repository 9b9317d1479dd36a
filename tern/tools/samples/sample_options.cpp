#include "tern/tools/samples/sample_options.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/observe/text.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::tools {
namespace {

constexpr std::size_t kLongestMessage = 16 << 20;  // on the longest terms there are

std::string channel_error(const std::string& text) {
    if (std::ranges::any_of(text, [](unsigned char c) { return c > 127; }))
        return fmt::format("{} is not ASCII, and a media driver takes only ASCII in a channel",
                           text);
    try {
        (void)wire::ChannelUri::parse(text);
        return {};
    } catch (const Error& error) {
        return fmt::format("{}; a channel is aeron:udp?endpoint=HOST:PORT or aeron:ipc",
                           printable(error.what()));
    }
}

}  // namespace

void add_sample_options(Command& command, SampleOptions& options) {
    command.add_option("DIR", options.where.directory, "Same as --dir DIR");
    add_client_options(command, options);
    command.add_flag("--driver", options.embed_driver,
                     "Run a media driver in this process, which other clients can also use");
}

void add_client_options(Command& command, SampleOptions& options) {
    add_directory_options(command, options.where);
    command.add_flag("--json", options.json, "Print one JSON object per line");
    command
        .add_option("--idle", options.idle_strategy,
                    "Idle strategy: spin, yield, backoff, noop, ...")
        .show_default();
}

Option add_channel_option(Command& command, const std::string& names, std::string& channel,
                          const std::string& help) {
    Option option = command.add_option(names, channel, help);
    option.value_name("CHANNEL").check(channel_error);
    return option;
}

void take_channel_of_place(SampleOptions& options, std::string& channel) {
    if (!options.where.directory.starts_with("aeron:")) return;
    channel = std::exchange(options.where.directory, {});
    if (const auto error = channel_error(channel); !error.empty()) throw ConfigurationError(error);
}

void add_count_option(Command& command, const std::string& name, std::int64_t& count,
                      const std::string& help) {
    command.add_option(name, count, help).as_count().show_default();
}

void add_length_option(Command& command, std::size_t& length) {
    command.add_option("-L,--length", length, "Message length in bytes, such as 32 or 4k")
        .as_size()
        .in_range(std::size_t{0}, kLongestMessage)
        .show_default();
}

}  // namespace tern::tools
