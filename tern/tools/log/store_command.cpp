// tern store export: a service's store as a plain SQLite file.

#include "tern/cluster/service/snapshot_records.hpp"
#include "tern/cluster/store/store_records.hpp"
#include "tern/node/stored_member.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/platform/posix/terminal.hpp"
#include "tern/tools/archive_tool/progress.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/log/log_command.hpp"
#include "tern/tools/report.hpp"
#include "tern/tools/text.hpp"

namespace tern::tools {
namespace {

struct StoreExportOptions {
    std::string source;
    std::string file;
    std::string archive;
    std::int32_t service_id = 0;
    bool json = false;
};

void copy_store(const cluster::StoredLog& log, std::int64_t recording_id, platform::File& file,
                platform::Clock& clock) {
    const auto recording =
        cluster::find_recording(log.storage(), log.directories().archive, recording_id);
    if (const auto gap = recording.first_checksum_gap())
        throw Error(
            fmt::format("{} is damaged at position {}", recording.segment_path(*gap), *gap));
    Progress bar(
        platform::posix::stderr_is_terminal() ? ProgressStyle::terminal : ProgressStyle::lines,
        clock, [](std::string_view text) { write_text(stderr, text); });
    bar.begin("Exporting", recording.end, Progress::Unit::bytes);
    std::int64_t length = 0;
    cluster::StoreRecords store;
    cluster::SnapshotRecords records([&](ConstBytes record) {
        store.take(record, [&](ConstBytes pages) {
            file.write_at(std::exchange(length, length + std::ssize(pages)), pages);
        });
    });
    bool has_records = false;  // The container's own messages come first.
    cluster::StoredMessageReader reader(log.storage(), recording, 0);
    while (const auto message = reader.next()) {
        if (platform::posix::ShutdownSignal::of_process().is_raised()) throw Error("interrupted");
        has_records = has_records || as_text(message->bytes).starts_with("TERNREC");
        if (has_records) records.take(message->bytes);
        bar.set(reader.position());
    }
    bar.clear();
    if (has_records && !records.is_complete())
        throw Error("the latest snapshot is incomplete. Export from another member");
    if (!store.finish())
        throw Error("the latest snapshot has no store. The service must declare a schema");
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
        copy_store(log, snapshots.front().recording_id, *file, platform.clock);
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
