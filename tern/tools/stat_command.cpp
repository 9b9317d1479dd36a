// tern stat: the counters of a running driver (TLG-2).

#include "tern/base/properties.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/report.hpp"
#include "tern/tools/stat/counters_report.hpp"
#include "tern/tools/stat/driver_documents.hpp"
#include "tern/tools/stat/driver_view.hpp"
#include "tern/tools/stat/lonely_ends.hpp"
#include "tern/tools/stat/watch_tables.hpp"

namespace tern::tools {
namespace {

constexpr std::int64_t kLongestDelayS = 86'400;

struct StatOptions {
    DriverReportOptions driver;
    std::vector<std::string> filters;
};

/// A filter is NAME=PATTERN; a path has no '=', or a '/' before it.
bool is_path(std::string_view word) {
    return word.find('/') < word.find('=') || !word.contains('=');
}

/// The directory may stand among the filters, as may `watch=` and `delay=` of upstream's AeronStat
/// (TLG-2.1). That watches unless it is told not to; here, who names a delay means to.
void take_other_words(StatOptions& options) {
    std::erase_if(options.filters, [&](const std::string& word) {
        if (is_path(word)) options.driver.where.directory = word;
        return is_path(word);
    });
    Properties words;
    std::erase_if(options.filters, [&](const std::string& word) {
        const bool is_taken = word.starts_with("watch=") || word.starts_with("delay=");
        if (is_taken) words.set_from_define(word);
        return is_taken;
    });
    ReportOptions& report = options.driver.report;
    if (const std::int64_t delay_s = words.get_int("delay", 0, 0, kLongestDelayS); delay_s > 0) {
        report.watch = true;
        report.interval_s = static_cast<double>(delay_s);
    }
    if (const auto watch = words.find("watch")) {
        report.watch = Properties::fold(*watch) == "TRUE";
    }
}

void run(StatOptions options) {
    take_other_words(options);
    const CounterFilter filter(options.filters);
    const auto make = [&](const DriverFiles& files, std::int64_t now_ms) {
        if (options.driver.report.json) {
            return to_line(counters_document(files, now_ms, filter)) + "\n";
        }
        const memory::CountersReader reader = files.cnc().counters();
        return title_text("Aeron Stat", files.cnc(), now_ms) +
               counters_text(sample_counters(reader), filter, reader.max_counter_id());
    };
    print_driver_reports("stat", options.driver, make, [&](const DriverFiles& files) {
        const auto counters = sample_counters(files.cnc().counters());
        const auto streams = connected_streams(counters, is_stream_counter, files);
        return watched_counters(counters, filter, streams, silent_channels(counters));
    });
}

constexpr std::string_view kStatHelp =
    "FILTER is NAME=PATTERN, as in Aeron's AeronStat. The pattern is an unanchored regular\n"
    "expression. A counter is shown if all filters match.\n"
    "  type=      type id: 0 system, 1 pub-lmt, 2 snd-pos, 3 rcv-hwm, 4 sub-pos,\n"
    "             5 rcv-pos, 6 snd-channel, 7 rcv-channel, 9 snd-lmt, 12 pub-pos, ...\n"
    "  identity=  id of a system counter, or registration id of a stream counter\n"
    "  session=, stream=, channel=   apply to stream counters\n"
    "  label=     text of any counter's label\n"
    "Like AeronStat, it also takes watch=true|false and delay=SECONDS. A word without '=' is the\n"
    "same as --dir.\n\n"
    "Examples:\n"
    "  tern stat\n"
    "  tern stat --watch\n"
    "  tern stat --watch 0.5 type='^(2|9)$' stream='^1001$'\n"
    "  tern stat /dev/shm/aeron-me --json label=Errors\n\n"
    "Exit codes: 0 success, 1 the driver is not running, 2 usage error.";

}  // namespace

void add_stat_command(Command& tern) {
    auto options = std::make_shared<StatOptions>();
    Command command = tern.add_command("stat", "Show the counters of a running driver");
    add_directory_options(command, options->driver.where);
    add_report_options(command, options->driver.report);
    command.add_option("FILTER", options->filters, "Show only matching counters; see below");
    command.footer(std::string(kStatHelp));
    command.run([options] { run(*options); });
}

}  // namespace tern::tools
