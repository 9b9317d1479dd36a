// tern store export: a service's store as a plain SQLite file.

#include "tern/cluster/log/stored_store.hpp"
#include "tern/cluster/store/checkpoint/page_pool.hpp"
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

namespace tern::tools {
namespace {

struct StoreExportOptions {
    std::string source;
    std::string file;
    std::string archive;
    std::int32_t service_id = 0;
    bool json = false;
};

void copy_store(const cluster::StoredLog& log, const cluster::RecordingLogEntry& snapshot,
                platform::File& file, platform::Clock& clock) {
    const auto recording =
        cluster::find_recording(log.storage(), log.directories().archive, snapshot.recording_id);
    if (const auto gap = recording.first_checksum_gap())
        throw Error(
            fmt::format("{} is damaged at position {}", recording.segment_path(*gap), *gap));
    Progress bar(
        platform::posix::stderr_is_terminal() ? ProgressStyle::terminal : ProgressStyle::lines,
        clock, [](std::string_view text) { write_text(stderr, text); });
    const auto show = [&](std::int64_t done) {
        if (platform::posix::ShutdownSignal::of_process().is_raised()) throw Error("interrupted");
        bar.set(done);
    };
    bar.begin("Reading the snapshot", recording.end, Progress::Unit::bytes);
    std::int64_t length = 0;
    const auto append = [&](ConstBytes pages) {
        file.write_at(std::exchange(length, length + std::ssize(pages)), pages);
    };
    cluster::StoredStore store(append);
    cluster::StoredMessageReader reader(log.storage(), recording, 0);
    while (const auto message = reader.next()) {
        store.take(message->bytes);
        show(reader.position());
    }
    bar.clear();
    if (!store.exists())
        throw Error("the latest snapshot has no store. The service must declare a schema");
    cluster::PagePool pool({log.storage(), log.directories().cluster, snapshot.service_id});
    if (const auto checkpoint = store.checkpoint(pool.directory())) try {
            cluster::CheckpointReader pages(pool, checkpoint->root);
            bar.begin("Exporting", pages.length(), Progress::Unit::bytes);
            cluster::StorePage page;
            for (std::uint32_t number = 0; number < pages.page_count(); ++number) {
                pages.read(number, page);
                append(page);
                show(length);
            }
            bar.clear();
        } catch (const cluster::DamagedPage& damage) {
            throw Error(
                fmt::format("{}. The member may have deleted that snapshot meanwhile. Try "
                            "again, or export from another member",
                            damage.what()));
        }
    file.sync(true);
}

void export_store(const StoreExportOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    auto& storage = platform.storage;
    const auto log = node::open_stored_log(storage, options.source, options.archive);
    const auto snapshots = log.snapshots(options.service_id);
    if (snapshots.empty()) {
        throw Error(fmt::format(
            "{} has no snapshot of service {}. Take one with `tern cluster-tool DIR snapshot`",
            options.source, options.service_id));
    }
    if (storage.exists(options.file))
        throw Error(
            fmt::format("{} exists already. Delete it, or choose another name", options.file));
    const std::string partial = options.file + ".partial";
    const auto file = storage.create(partial, {.visibility = platform::Visibility::owner_only});
    try {
        copy_store(log, snapshots.front(), *file, platform.clock);
        storage.rename(partial, options.file);
    } catch (...) {
        storage.remove(partial);
        throw;
    }
    const std::string path = storage.absolute(options.file);
    storage.sync_directory(path.substr(0, path.rfind('/') + 1));
    const std::int64_t position = snapshots.front().log_position;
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
    Command command = tern.add_command("store", "Export a service's SQL store as an SQLite file");
    auto action = std::make_shared<std::string>();
    command.add_option("ACTION", *action, "What to do").one_of({"export"}).required();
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
    command.add_flag("--json", options->json, "Print the result as JSON");
    command.footer(
        "It copies the store from the latest snapshot, and the member may keep running.\n\n"
        "Examples:\n"
        "  tern cluster-tool data snapshot && tern store export data bank.db\n"
        "  tern store export /mnt/backup bank.db\n\n"
        "Exit codes: 0 success, 1 failure, 2 usage error.");
    command.run([options, action] { export_store(*options); });
}

}  // namespace tern::tools
