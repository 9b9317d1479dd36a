#pragma once
// How the commands that look at files of others print: once or again and again, for people or for
// machines.

#include <cstdint>
#include <functional>
#include <string>

#include "tern/observe/driver_files.hpp"
#include "tern/tools/directory_argument.hpp"
#include "tern/tools/watch/watch_table.hpp"
#include "tern/tools/watch/watch_view.hpp"

namespace tern::tools {

class Command;

struct ReportOptions {
    bool json = false;
    bool watch = false;
    double interval_s = 1.0;
    WatchOptions view = {};  ///< of --watch on a terminal
};

/// Gives the command --watch [SECONDS], how that begins, and --json.
void add_report_options(Command& command, ReportOptions& options);

/// Prints what `make` returns. With --watch again and again, on a cleared screen unless it is
/// JSON, until SIGINT or SIGTERM comes or nobody reads the output any more. An exception out of
/// the first `make` is passed on; a later one is shown instead of the report, so that one can
/// watch a driver being restarted.
/// A person at a terminal watches what `make_table` returns (watch_screen.hpp) instead.
void print_reports(const ReportOptions& options, const std::function<std::string()>& make,
                   const std::function<WatchTable()>& make_table);

/// Of the commands that read a driver.
struct DriverReportOptions {
    DirectoryArgument where;
    ReportOptions report;
};

/// print_reports of the driver, whose files are looked up afresh each time. What one has left is
/// shown, too; but without --watch an Error follows, that no driver is alive there. The table needs
/// no more than columns and rows; `name` is the command's.
void print_driver_reports(
    const std::string& name, const DriverReportOptions& options,
    const std::function<std::string(const DriverFiles& files, std::int64_t now_ms)>& make,
    const std::function<WatchTable(const DriverFiles& files)>& make_table);

}  // namespace tern::tools
