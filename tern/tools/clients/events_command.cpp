// tern events: prints a service's events, and manages their consumers.

#include <fmt/format.h>

#include <algorithm>

#include "tern/cluster/log/typed_number.hpp"
#include "tern/node/event_text.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/clients/calling_client.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/user_data.hpp"

namespace tern::tools {
namespace {

struct EventsOptions {
    ServiceOptions service;
    std::string action = "print";
    std::string consumer;
    std::optional<std::string> after;
    std::optional<std::string> position;
    bool follows = false;
};

void print_events(CallingClient& client, const EventsOptions& options,
                  std::optional<cluster::EventCursor> after) {
    const auto print_batch = [&] {
        const auto batch =
            client.cluster().read({.kind = cluster::QueryKind::events, .after = after});
        std::string lines;
        for (const auto& event : cluster::decode_events(as_bytes(batch.reply))) {
            lines += options.service.json ? node::event_json(event)
                                          : event.cursor.to_string() + ' ' + data_text(event.data);
            lines += '\n';
        }
        write_or_fail(lines);
        after = batch.cursor;
        return true;
    };
    if (options.follows) return client.repeat(print_batch);
    const auto status = client.cluster().event_status();
    if (after.value_or(status.oldest) == status.newest) return;
    print_batch();
    while (after && after->sequence < status.newest.sequence) print_batch();
}

/// Returns the cursor of the last event that the log up to this position has caused.
cluster::EventCursor cursor_at(cluster::ExactlyOnceClient& cluster, std::int64_t position) {
    const auto status = cluster.event_status();
    auto cursor = status.oldest;
    for (bool is_past = false; !is_past && cursor.sequence < status.newest.sequence;) {
        for (const auto& event : cluster.read_events(cursor)) {
            is_past = event.log_position > position;
            if (!is_past) cursor = event.cursor;
        }
    }
    if (cursor != status.oldest || cursor.sequence == 0) return cursor;
    throw Error(fmt::format(
        "the events up to position {} have been dropped. The oldest cursor that works is {}. "
        "`PROGRAM --replay DIR --events-after CURSOR` regenerates older events with their cursors",
        position, cursor.to_string()));
}

void print_consumers(const cluster::EventStatus& status, bool is_json) {
    if (is_json) return write_or_fail(node::consumers_json(status));
    say("Retained: the events after {}, up to {}", status.oldest.to_string(),
        status.newest.to_string());
    say("Unacknowledged: {} of {}", format_bytes(static_cast<std::int64_t>(status.bytes)),
        format_bytes(static_cast<std::int64_t>(status.max_bytes)));
    say("{:<24} {:>12}  {}", "CONSUMER", "LAG", "ACKNOWLEDGED");
    for (const auto& [name, cursor] : status.consumers)
        say("{:<24} {:>12}  {}", name, status.newest.sequence - cursor.sequence,
            cursor.to_string());
}

void run_events(const EventsOptions& options) {
    const bool needs_name = options.action == "add" || options.action == "remove";
    if (needs_name ? !cluster::is_consumer_name(options.consumer) : !options.consumer.empty())
        throw ConfigurationError(
            "add and remove, and only these, take a NAME of 1 to 64 letters, digits, '_', '-' and "
            "'.'");
    if (options.action != "print" && (options.after || options.follows))
        throw ConfigurationError("--after and --follow are only for printing events");
    if ((options.action == "cursor") != options.position.has_value())
        throw ConfigurationError("cursor, and only cursor, takes --position");
    const auto position = options.position.transform(
        [](const auto& text) { return cluster::parse_typed_number("--position", text); });
    const auto after = options.after.transform(
        [](const auto& text) { return node::parse_typed_cursor("--after", text); });

    auto& stop = platform::posix::ShutdownSignal::of_process();
    CallingClient client(options.service, [&] { return !stop.is_raised(); });
    auto& cluster = client.cluster();
    if (options.action == "print") return print_events(client, options, after);
    if (position) {
        const auto cursor = cursor_at(cluster, *position).to_string();
        return write_or_fail(
            (options.service.json ? fmt::format(R"({{"cursor":"{}"}})", cursor) : cursor) + '\n');
    }
    if (options.action == "add") cluster.add_consumer(options.consumer);
    if (options.action == "remove") {
        if (std::ranges::count(cluster.event_status().consumers, options.consumer,
                               &cluster::EventConsumer::name) == 0)
            throw Error(fmt::format("there is no consumer {}: `tern events consumers` lists them",
                                    options.consumer));
        cluster.remove_consumer(options.consumer);
    }
    print_consumers(cluster.event_status(), options.service.json);
}

}  // namespace

void add_events_command(Command& tern) {
    auto options = std::make_shared<EventsOptions>();
    Command command =
        tern.add_command("events", "Print a service's events, or manage their consumers");
    command.add_option("ACTION", options->action, "What to do")
        .one_of({"print", "consumers", "add", "remove", "cursor"})
        .show_default();
    command.add_option("NAME", options->consumer, "The consumer to add or remove");
    command
        .add_option("--after", options->after,
                    "Start after this event; default: at the oldest retained")
        .value_name("CURSOR");
    command
        .add_option("--position", options->position,
                    "For cursor: print that of the last event up to this log position")
        .value_name("POSITION");
    command.add_flag("-f,--follow", options->follows, "Wait for new events until interrupted");
    add_service_options(command, options->service, "Seconds to wait for a response");
    command.footer(
        "Each line has an event's cursor and its data. Printing acknowledges nothing.\n\n"
        "Examples:\n"
        "  tern events --follow --endpoints alpha:9000,beta:9000,gamma:9000\n"
        "  tern events --after 17-5f3a09c2d4e6b781 --json\n"
        "  tern events consumers          # how far each consumer is behind\n"
        "  tern events remove warehouse   # stop keeping events for it\n"
        "  tern events cursor --position 4096   # where to resume after a restore\n\n"
        "Exit codes: 0 success, 1 failure, 2 usage error.");
    command.run([options] { run_events(*options); });
}

}  // namespace tern::tools
