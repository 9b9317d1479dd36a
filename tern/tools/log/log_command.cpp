#include "tern/tools/log/log_command.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>
#include <utility>

#include "tern/cluster/log/earlier_copies.hpp"
#include "tern/cluster/log/stored_log.hpp"
#include "tern/cluster/log/typed_number.hpp"
#include "tern/cluster/restore/recording_extent.hpp"
#include "tern/node/stored_member.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/directory_argument.hpp"
#include "tern/tools/log/log_text.hpp"

namespace tern::tools {
namespace {

constexpr std::size_t kShownPayloadLength = 200;
constexpr std::int64_t kLogPollIntervalNs = 100'000'000;
/// A running member replaces its files now and then, so a single failed look means nothing.
constexpr int kMaxFailedLogPolls = 20;

struct LogOptions {
    DirectoryArgument where{.properties = {"aeron.cluster.dir", "tern.node.data"}};
    std::string archive;
    std::optional<std::string> from;
    std::optional<std::string> to;
    std::optional<std::string> last;
    std::optional<std::string> session;
    bool follow = false;
    bool json = false;
    bool full = false;
};

struct LogSelection {
    std::int64_t from = 0;
    std::int64_t to = INT64_MAX;
    std::optional<std::int64_t> last;
    std::optional<std::int64_t> session;

    [[nodiscard]] bool includes(const cluster::LogEntry& entry) const {
        return !session || entry.session == session;
    }
};

LogSelection log_selection(const LogOptions& options) {
    LogSelection selection;
    if (options.from) selection.from = cluster::parse_typed_number("--from", *options.from);
    if (options.to) selection.to = cluster::parse_typed_number("--to", *options.to);
    if (options.last) selection.last = cluster::parse_typed_number("--last", *options.last);
    if (options.session) {
        selection.session = cluster::parse_typed_number("--session", *options.session);
    }
    if (selection.from > selection.to) {
        throw ConfigurationError(
            fmt::format("--from {} is after --to {}", selection.from, selection.to));
    }
    return selection;
}

/// Returns the next selected entry's position, or nothing once it would be after `to`.
std::optional<std::int64_t> next_selected(cluster::StoredLogReader& reader,
                                          const LogSelection& selection, std::int64_t to) {
    while (const auto stored = reader.next(to)) {
        if (selection.includes(cluster::decode_log_entry(stored->bytes))) return stored->end;
    }
    return std::nullopt;
}

/// Where the last `wanted` selected entries up to `to` start. It counts backwards, one term buffer
/// at a time, because entries can only be read forwards.
std::int64_t start_of_last(const cluster::StoredLog& log, const LogSelection& selection,
                           std::int64_t wanted, std::int64_t to) {
    const auto& recording = log.recording();
    if (!recording) return selection.from;
    if (wanted == 0) return std::max(selection.from, to + 1);
    const std::int64_t lowest = std::max(selection.from, log.start() + 1);
    while (to >= lowest) {
        const std::int64_t from =
            std::max(lowest, to - recording->summary.geometry().term_offset(to - 1));
        std::int64_t count = 0;
        for (cluster::StoredLogReader reader(log, from); next_selected(reader, selection, to);) {
            ++count;
        }
        if (count >= wanted) {
            cluster::StoredLogReader reader(log, from);
            for (; count > wanted; --count) static_cast<void>(next_selected(reader, selection, to));
            return next_selected(reader, selection, to).value_or(from);
        }
        wanted -= count;
        to = from - 1;
    }
    return selection.from;
}

class LogPrinter {
  public:
    LogPrinter(const LogOptions& options, LogSelection selection, const cluster::StoredLog& log)
        : options_(options),
          selection_(selection),
          reader_(log, selection.last ? start_of_last(log, selection, *selection.last,
                                                      std::min(log.end(), limit(log)))
                                      : selection.from) {}

    /// Prints what the log holds now. Returns false once the end of the range has been reached.
    bool print_available(const platform::posix::ShutdownSignal* stop = nullptr) {
        report_warnings();
        while (stop == nullptr || !stop->is_raised()) {
            const auto stored = reader_.next(limit(reader_.log()));
            if (!stored) break;
            print(*stored);
        }
        if (std::fflush(stdout) != 0) throw Error("cannot write to standard output");
        return std::min(reader_.log().end(), limit(reader_.log())) < selection_.to;
    }

    void follow() {
        auto& stop = platform::posix::ShutdownSignal::of_process();
        int failures = 0;
        while (print_available(&stop) && !stop.wait(kLogPollIntervalNs)) {
            try {
                reader_.update(reader_.log().reopened());
                failures = 0;
            } catch (const cluster::LogChanged&) {
                throw;
            } catch (const Error&) {
                if (++failures == kMaxFailedLogPolls) throw;
            }
        }
    }

    /// Says on stderr what the entries alone do not show.
    void explain() const {
        const cluster::StoredLog& log = reader_.log();
        if (!has_printed_) {
            complain("no entries match; the log reaches from position {} to {}", log.start(),
                     log.end());
        } else if (selection_.from < log.start() && !selection_.last) {
            complain(
                "the log starts after position {}; a snapshot has replaced the earlier entries",
                log.start());
        }
        if (has_unconfirmed_ && !options_.json) {
            complain("entries marked ? are not known to be committed, because {}",
                     log.stores_commit_position()
                         ? "the member had not stored a commit position that covers them"
                         : "this directory stores no commit position");
        }
        if (selection_.to <= log.end()) return;
        if (const auto hole = cluster::find_hole(log)) {
            warn("{}. Read another member's log for the rest", *hole);
        } else if (const auto& recording = log.recording();
                   recording && recording->has_partial_frame) {
            warn("{}", recording->describe_partial_frame());
        }
    }

  private:
    /// While following, an entry is held back until it is committed, if the member says when.
    [[nodiscard]] std::int64_t limit(const cluster::StoredLog& log) const {
        const bool waits = options_.follow && log.stores_commit_position();
        return std::min(selection_.to, waits ? log.committed() : INT64_MAX);
    }

    void report_warnings() {
        const auto& warnings = reader_.log().warnings();
        if (warnings == reported_) return;
        reported_ = warnings;
        for (const std::string& warning : warnings) warn("{}", warning);
    }

    void print(const cluster::StoredMessage& stored) {
        if (!time_unit_) time_unit_ = reader_.log().time_unit();
        const LogLine line{.position = stored.end,
                           .is_committed = stored.end <= reader_.log().committed(),
                           .time_unit = *time_unit_,
                           .entry = cluster::decode_log_entry(stored.bytes)};
        if (!selection_.includes(line.entry)) return;
        if (!std::exchange(has_printed_, true) && !options_.json) write(log_heading());
        has_unconfirmed_ = has_unconfirmed_ || !line.is_committed;
        write(options_.json ? log_line_json(line)
                            : log_line_text(line, options_.full ? SIZE_MAX : kShownPayloadLength));
    }

    static void write(std::string line) {
        line += '\n';
        if (std::fwrite(line.data(), 1, line.size(), stdout) != line.size()) {
            throw Error("cannot write to standard output");
        }
    }

    const LogOptions& options_;
    LogSelection selection_;
    cluster::StoredLogReader reader_;
    std::optional<cluster::TimeUnit> time_unit_;
    std::vector<std::string> reported_;
    bool has_printed_ = false;
    bool has_unconfirmed_ = false;
};

void print_log(const LogOptions& options) {
    const LogSelection selection = log_selection(options);
    const auto directory = named_directory(options.where);
    if (!directory) throw ConfigurationError("name the member's directory: tern log DIR");
    const platform::Platform platform = platform::posix::make_platform();
    const cluster::StoredLog log =
        node::open_stored_log(platform.storage, *directory, options.archive);
    if (log.directories().earlier_copy.empty()) {
        for (const auto& copy :
             cluster::earlier_copies(platform.storage, log.directories().cluster))
            complain("this backup has a gap. For entries before it, run `tern log {}`",
                     printable(copy));
    }
    try {
        LogPrinter printer(options, selection, log);
        if (options.follow) return printer.follow();
        printer.print_available();
        printer.explain();
    } catch (const cluster::DamagedRecording& damage) {
        std::fflush(stdout);
        throw Error(fmt::format(
            "{}. Read another member's log, or pass over the damage with a later --from",
            damage.what()));
    }
}

constexpr std::string_view kLogHelp =
    "Reads the files directly and changes nothing, so the member may be running or stopped.\n"
    "An entry's position is where it ends, as in the service's error log. A ? after the position\n"
    "marks an entry that is not known to be committed.\n\n"
    "Examples:\n"
    "  tern log data --last 20\n"
    "  tern log data --to 4096 --last 5       the entry at position 4096 and the four before it\n"
    "  tern log data --session 7 --json\n"
    "  tern log data --follow --last 0        only new entries\n"
    "  tern log /var/lib/tern/cluster --archive /mnt/archive\n\n"
    "Exit codes: 0 success, 1 the log is missing or damaged, or was truncated or purged while it\n"
    "was being read, 2 usage error.";

}  // namespace

void add_log_command(Command& tern) {
    auto options = std::make_shared<LogOptions>();
    Command command = tern.add_command("log", "Print the entries of a cluster member's log");
    add_directory_argument(command, options->where,
                           "Data directory or cluster directory of a member or a backup");
    command
        .add_option("--archive", options->archive,
                    "Archive directory; default: the one beside the cluster directory")
        .value_name("DIR");
    command.add_option("--from", options->from, "Only entries at this position or later")
        .value_name("POSITION");
    command.add_option("--to", options->to, "Only entries at this position or earlier")
        .value_name("POSITION");
    command.add_option("--session", options->session, "Only entries of this client session")
        .value_name("ID");
    command.add_option("-n,--last", options->last, "Only the last N of the selected entries")
        .value_name("N");
    command.add_flag("-f,--follow", options->follow, "Wait for new entries, until interrupted");
    command.add_flag("--json", options->json, "Print one JSON object per entry");
    command.add_flag(
        "--full", options->full,
        fmt::format("Print whole payloads, not just the first {} bytes", kShownPayloadLength));
    command.footer(std::string(kLogHelp));
    command.run([options] { print_log(*options); });
}

}  // namespace tern::tools
