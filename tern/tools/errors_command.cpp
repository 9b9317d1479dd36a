// tern errors: the distinct error logs of a driver, an archive or a cluster node (TLG-4).

#include <fmt/format.h>

#include "tern/node/member_directory.hpp"
#include "tern/observe/life.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/error_logs.hpp"
#include "tern/tools/error_text.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/report.hpp"
#include "tern/tools/stat/driver_documents.hpp"
#include "tern/tools/stat/driver_view.hpp"
#include "tern/tools/stat/watch_tables.hpp"

namespace tern::tools {
namespace {

struct ErrorsOptions {
    DirectoryArgument where{.properties = {"aeron.dir", "aeron.archive.dir", "aeron.cluster.dir"}};
    ReportOptions report;
};

std::string report_text(const std::vector<ErrorLogFile>& logs) {
    std::string text;
    for (const auto& log : logs) {
        text += fmt::format("{}{} ({}):\n{}\n{} distinct errors observed.\n",
                            text.empty() ? "" : "\n", log.component, log.path,
                            errors_text(log.bytes), errors_json(log.bytes).size());
    }
    return text;
}

bool has_driver(const std::string& path, const platform::Platform& platform) {
    return platform.storage.exists(platform::join_path(path, memory::kCncFileName));
}

WatchTable report_table(const std::vector<ErrorLogFile>& logs, const std::string& path,
                        const platform::Platform& platform, std::int64_t& last_beat_ms) {
    WatchTable table = watched_errors(logs);
    table.name = "errors";
    table.place = path;
    table.time_ms = platform.clock.epoch_ms();
    if (has_driver(path, platform)) {
        tell_life(table, DriverFiles(platform.storage, path).cnc(), platform, last_beat_ms);
    }
    return table;
}

/// The driver's log is included for as long as its directory exists.
std::vector<ErrorLogFile> member_error_logs(const std::string& data, platform::Platform& platform) {
    auto directories = observe::component_directories({data}, platform.storage);
    const std::string driver = driver_directory({.directory = data}, platform);
    if (has_driver(driver, platform)) directories.push_back(driver);
    std::vector<ErrorLogFile> logs;
    for (const std::string& directory : directories) {
        for (auto& log : find_error_logs(platform.storage, directory))
            logs.push_back(std::move(log));
    }
    return logs;
}

void run(const ErrorsOptions& options) {
    platform::Platform platform = platform::posix::make_platform();
    const auto path = named_directory(options.where).value_or(default_aeron_directory(platform));
    const auto find_logs = [&] {
        if (options.where.directory.empty() && !platform.storage.exists(path)) {
            throw Error(no_driver_text(path));
        }
        if (observe::cluster_directory_of(path, platform.storage) != path)
            return member_error_logs(path, platform);
        return find_error_logs(platform.storage, path);
    };
    const auto make = [&] {
        const auto logs = find_logs();
        return options.report.json ? to_line(errors_document(logs)) + "\n" : report_text(logs);
    };
    std::int64_t last_beat_ms = 0;
    print_reports(options.report, make,
                  [&] { return report_table(find_logs(), path, platform, last_beat_ms); });
    if (options.report.watch || !has_driver(path, platform)) return;
    const DriverFiles driver(platform.storage, path);
    if (observe::life_of(driver.cnc(), platform) != observe::Life::alive)
        throw Error(dead_driver_text(path));
}

constexpr std::string_view kErrorsHelp =
    "Lists each distinct error with its count and the times of its first and last occurrence.\n"
    "For a directory, it also lists the errors that were saved at each component's last ten\n"
    "restarts after an error.\n\n"
    "Examples:\n"
    "  tern errors\n"
    "  tern errors /var/lib/tern --watch 5\n"
    "  tern errors /var/lib/tern/archive/archive-mark.dat --json\n\n"
    "Exit codes: 0 success, 1 no log was found or its driver is not running, 2 usage error.";

}  // namespace

void add_errors_command(Command& tern) {
    auto options = std::make_shared<ErrorsOptions>();
    Command command = tern.add_command("errors", "Show the error logs of a component");
    add_directory_argument(command, options->where,
                           "Directory of a driver, an archive or a cluster node, or a single file "
                           "(cnc.dat, a mark file)");
    add_report_options(command, options->report);
    command.footer(std::string(kErrorsHelp));
    command.run([options] { run(*options); });
}

}  // namespace tern::tools
