#include "tern/tools/report.hpp"

#include <fmt/format.h>

#include <cstdio>

#include "tern/base/duration.hpp"
#include "tern/observe/life.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/platform/posix/terminal.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/stat/driver_view.hpp"
#include "tern/tools/watch/watch_screen.hpp"

namespace tern::tools {
namespace {

constexpr std::string_view kClearScreen = "\033[2J\033[H";

std::string failure_report(const ReportOptions& options, const std::exception& error) {
    if (options.json) {
        nlohmann::ordered_json report;
        report["error"] = error.what();
        return to_line(report) + "\n";
    }
    return fmt::format("tern: {}\n", printable(error.what()));
}

/// Whether a person is to watch a screen. Throws ConfigurationError when there is none, and
/// somebody has said how it is to begin.
bool is_for_screen(const ReportOptions& options) {
    if (options.watch && !options.json && platform::posix::Screen::is_there()) return true;
    if (options.view == WatchOptions{}) return false;
    throw ConfigurationError(
        "--sort, --reverse and --filter are for --watch on a terminal, without --json");
}

}  // namespace

void add_report_options(Command& command, ReportOptions& options) {
    command.add_seconds_flag("--watch", options.watch, options.interval_s, 0.01, 86'400.0,
                             "Refresh every SECONDS (default 1) until interrupted; on a terminal, "
                             "keys sort, filter and scroll");
    command.add_option("--sort", options.view.sort, "With --watch: sort by this column (key s)")
        .value_name("COLUMN");
    command.add_flag("--reverse", options.view.is_reversed,
                     "With --watch: reverse the order (key r)");
    command
        .add_option("--filter", options.view.filter,
                    "With --watch: show only rows with this text (key /)")
        .value_name("TEXT")
        .may_be_empty();
    command.add_flag("--json", options.json, "Print one JSON object per line");
}

void print_reports(const ReportOptions& options, const std::function<std::string()>& make,
                   const std::function<WatchTable()>& make_table) {
    const auto interval_ns = static_cast<std::int64_t>(options.interval_s * kNanosPerSecond);
    if (is_for_screen(options)) return watch_on_screen(options.view, interval_ns, make_table);
    if (!options.watch) {
        write_text(stdout, make());
        return;
    }
    auto& stop = platform::posix::ShutdownSignal::of_process();
    std::string report = make();
    while (write_text(stdout, (options.json ? "" : std::string(kClearScreen)) + report) &&
           !stop.wait(interval_ns)) {
        try {
            report = make();
        } catch (const std::exception& error) {
            report = failure_report(options, error);
        }
    }
}

void print_driver_reports(
    const std::string& name, const DriverReportOptions& options,
    const std::function<std::string(const DriverFiles& files, std::int64_t now_ms)>& make,
    const std::function<WatchTable(const DriverFiles& files)>& make_table) {
    platform::Platform platform = platform::posix::make_platform();
    const std::string directory = driver_directory(options.where, platform);
    observe::Life life = observe::Life::alive;
    std::int64_t last_beat_ms = 0;
    const auto make_text = [&] {
        const DriverFiles files(platform.storage, directory);
        life = observe::life_of(files.cnc(), platform);
        return make(files, platform.clock.epoch_ms());
    };
    const auto make_titled_table = [&] {
        const DriverFiles files(platform.storage, directory);
        WatchTable table = make_table(files);
        table.name = name;
        table.place = directory;
        tell_life(table, files.cnc(), platform, last_beat_ms);
        return table;
    };
    print_reports(options.report, make_text, make_titled_table);
    if (life != observe::Life::alive && !options.report.watch)
        throw Error(dead_driver_text(directory));
}

}  // namespace tern::tools
