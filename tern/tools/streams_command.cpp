// tern streams, backlog, loss: the streams of a running driver (TLG-3, TLG-5).

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "tern/observe/text.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/report.hpp"
#include "tern/tools/stat/backlog_report.hpp"
#include "tern/tools/stat/driver_documents.hpp"
#include "tern/tools/stat/driver_view.hpp"
#include "tern/tools/stat/lonely_ends.hpp"
#include "tern/tools/stat/loss_table.hpp"
#include "tern/tools/stat/streams_report.hpp"
#include "tern/tools/stat/watch_tables.hpp"

namespace tern::tools {
namespace {

void show_streams(const DriverReportOptions& options) {
    const auto make = [&](const DriverFiles& files, std::int64_t now_ms) {
        if (options.report.json) return to_line(streams_document(files, now_ms)) + "\n";
        const auto counters = sample_counters(files.cnc().counters());
        const auto streams = connected_streams(counters, is_stream_counter, files);
        std::string text = title_text("Streams", files.cnc(), now_ms) +
                           (streams.empty() ? "no streams\n" : streams_text(streams));
        for (const SilentChannel& each : silent_channels(counters)) {
            text += fmt::format("\nno publisher is connected to {}\n", printable(each.channel));
        }
        return text;
    };
    print_driver_reports("streams", options, make, [](const DriverFiles& files) {
        const auto counters = sample_counters(files.cnc().counters());
        return watched_streams(connected_streams(counters, is_stream_counter, files),
                               silent_channels(counters));
    });
}

constexpr std::string_view kStreamsHelp =
    "Shows each counter's name, the registration id of its owner, and its value. Positions and\n"
    "limits count stream bytes: pub-pos (sampled once a second) is bounded by pub-lmt, snd-pos\n"
    "by snd-lmt, and rcv-pos (contiguous data) by rcv-hwm. Publishers without subscribers, and\n"
    "UDP subscribers that no publisher reaches, are marked.\n\n"
    "Examples:\n"
    "  tern streams\n"
    "  tern streams --watch 2\n"
    "  tern streams --json | jq '.streams[] | .channel'\n\n"
    "Exit codes: 0 success, 1 the driver is not running, 2 usage error.";

void show_backlog(const DriverReportOptions& options) {
    const auto make = [&](const DriverFiles& files, std::int64_t now_ms) {
        if (options.report.json) return to_line(backlog_document(files, now_ms)) + "\n";
        const auto backlogs = backlogs_of(
            group_by_stream(sample_counters(files.cnc().counters()), is_stream_position));
        return title_text("Backlog", files.cnc(), now_ms) +
               (backlogs.empty() ? "no streams\n" : backlog_text(backlogs));
    };
    print_driver_reports("backlog", options, make, [](const DriverFiles& files) {
        return watched_backlogs(
            connected_streams(sample_counters(files.cnc().counters()), is_stream_position, files));
    });
}

constexpr std::string_view kBacklogHelp =
    "Shows the backlog in bytes between publisher, sender, receiver and subscribers. A\n"
    "publisher's position is sampled once a second. Two ends of a stream on one driver are\n"
    "listed separately if they spell the channel differently.\n\n"
    "Examples:\n"
    "  tern backlog\n"
    "  tern backlog --watch\n"
    "  tern backlog --json | jq '.streams[].subscribers[].backlog'\n\n"
    "Exit codes: 0 success, 1 the driver is not running, 2 usage error.";

void show_losses(const DriverReportOptions& options) {
    const auto make = [&](const DriverFiles& files, std::int64_t now_ms) {
        if (options.report.json) return to_line(loss_document(files, now_ms)) + "\n";
        return title_text("Loss", files.cnc(), now_ms) + loss_text(files.loss_report()->bytes());
    };
    print_driver_reports("loss", options, make, [](const DriverFiles& files) {
        return watched_losses(files.loss_report()->bytes());
    });
}

constexpr std::string_view kLossHelp =
    "Lists each image that has seen packet loss since the driver started: the number of gaps,\n"
    "their total size, the first and last time, and the stream. Lost data is retransmitted on\n"
    "request; `tern stat label=NAK` counts the requests.\n\n"
    "Examples:\n"
    "  tern loss\n"
    "  tern loss --watch 5\n"
    "  tern loss --json | jq '.losses[] | .total_bytes_lost'\n\n"
    "Exit codes: 0 success, 1 the driver is not running, 2 usage error.";

/// One that reads a driver, and has no options of its own.
void add_report_command(Command& tern, const std::string& name, const std::string& description,
                        std::string_view help, void (*show)(const DriverReportOptions&)) {
    auto options = std::make_shared<DriverReportOptions>();
    Command command = tern.add_command(name, description);
    add_directory_argument(command, options->where);
    add_report_options(command, options->report);
    command.footer(std::string(help));
    command.run([options, show] { show(*options); });
}

}  // namespace

void add_streams_command(Command& tern) {
    add_report_command(tern, "streams", "Show the streams of a running driver and their positions",
                       kStreamsHelp, show_streams);
}

void add_backlog_command(Command& tern) {
    add_report_command(tern, "backlog", "Show the backlog of each stream", kBacklogHelp,
                       show_backlog);
}

void add_loss_command(Command& tern) {
    add_report_command(tern, "loss", "Show packet loss on a running driver's streams", kLossHelp,
                       show_losses);
}

}  // namespace tern::tools
