// tern store export: a service's store as a plain SQLite file.

#include "tern/cluster/log/earlier_copies.hpp"
#include "tern/cluster/log/store_history.hpp"
#include "tern/node/stored_member.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/platform/posix/terminal.hpp"
#include "tern/tools/archive_tool/progress.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/log/log_command.hpp"
#include "tern/tools/report.hpp"
#include "tern/tools/sql/import_command.hpp"

namespace tern::tools {
namespace {

struct StoreExportOptions {
    std::string source;
    std::string file;
    std::string archive;
    std::int32_t service_id = 0;
    std::int64_t until = INT64_MAX;
    bool json = false;
};

/// Returns the position of the store.
std::int64_t copy_store(const cluster::StoredLog& log, const StoreExportOptions& options,
                        platform::File& file, platform::Clock& clock) try {
    Progress bar(
        platform::posix::stderr_is_terminal() ? ProgressStyle::terminal : ProgressStyle::lines,
        clock, [](std::string_view text) { write_text(stderr, text); });
    std::string_view current;
    const auto show = [&](std::string_view step, std::int64_t done, std::int64_t all) {
        if (platform::posix::ShutdownSignal::of_process().is_raised()) throw Error("interrupted");
        if (std::exchange(current, step) != step) {
            bar.clear();
            bar.begin(std::string(step), all, Progress::Unit::bytes);
        }
        bar.set(done);
    };
    const cluster::StoreHistory store(log, options.service_id, options.until,
                                      options.file + ".working", show);
    cluster::StorePage page;
    for (std::int64_t offset = 0; offset < store.file().size(); offset += std::ssize(page)) {
        store.file().read(offset, page);
        file.write_at(offset, page);
        show("Exporting", offset, store.file().size());
    }
    bar.clear();
    if (!log.directories().earlier_copy.empty() && options.until != INT64_MAX &&
        options.until > log.end()) {
        throw Error(fmt::format("that position lies in a gap of the backup, which begins at {}",
                                log.end()));
    }
    file.sync(true);
    if (!store.is_committed()) {
        write_text(
            stderr,
            fmt::format("warning: the entries after position {} are not known to be committed\n",
                        log.committed()));
    }
    return store.position();
} catch (const cluster::DamagedPage& damage) {
    throw Error(
        fmt::format("{}. The member may have deleted that snapshot meanwhile. Try again, or export "
                    "from another member",
                    damage.what()));
} catch (const Error& error) {
    throw Error(fmt::format("cannot export from {}: {}", options.source, error.what()));
}

void export_store(const StoreExportOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    auto& storage = platform.storage;
    const auto log = cluster::copy_that_begins_before(
        node::open_stored_log(storage, options.source, options.archive),
        options.until == INT64_MAX ? INT64_MAX : options.until + 1);
    if (storage.exists(options.file))
        throw Error(
            fmt::format("{} exists already. Delete it, or choose another name", options.file));
    const std::string partial = options.file + ".partial";
    const auto file = storage.create(partial, {.visibility = platform::Visibility::owner_only});
    std::int64_t position = 0;
    try {
        position = copy_store(log, options, *file, platform.clock);
        storage.rename(partial, options.file);
    } catch (...) {
        storage.remove(partial);
        throw;
    }
    const std::string path = storage.absolute(options.file);
    storage.sync_directory(path.substr(0, path.rfind('/') + 1));
    if (options.json) {
        const nlohmann::ordered_json report{
            {"file", options.file}, {"position", position}, {"bytes", file->size()}};
        write_text(stdout, to_line(report) + "\n");
    } else {
        say("Wrote {} to {}: the store at log position {}.", format_bytes(file->size()),
            printable(options.file), position);
    }
}

}  // namespace

void add_store_command(Command& tern) {
    auto options = std::make_shared<StoreExportOptions>();
    Command store = tern.add_command("store", "Export or import a service's SQL store");
    store.require_command();
    add_import_command(store);
    Command command = store.add_command("export", "Write the store as an SQLite file");
    command
        .add_option("SOURCE", options->source,
                    "Data directory or cluster directory of a member or a backup")
        .required();
    command.add_option("FILE", options->file, "The file to create").required();
    command
        .add_option("--archive", options->archive,
                    "The source's archive directory; default: the one beside its cluster directory")
        .value_name("DIR");
    command
        .add_option("--service-id", options->service_id, "The service, if the member has several")
        .in_range(0, 9);
    command.add_option("--until", options->until, "Leave out the entries after this log position")
        .value_name("POSITION");
    command.add_flag("--json", options->json, "Print the result as JSON");
    command.footer(
        "It writes the latest state that the source knows to be committed, and prints its log\n"
        "position. The member may keep running. If the log does not carry the store's changes,\n"
        "that is the state of the latest snapshot.\n\n"
        "Examples:\n"
        "  tern store export data bank.db\n"
        "  tern store export /mnt/backup bank.db --until 1048576\n\n"
        "Exit codes: 0 success, 1 failure, 2 usage error.");
    command.run([options] { export_store(*options); });
}

}  // namespace tern::tools
