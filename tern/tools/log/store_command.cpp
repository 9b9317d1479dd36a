// tern store export: a service's store as a plain SQLite file.

#include "tern/cluster/log/earlier_copies.hpp"
#include "tern/cluster/log/store_history.hpp"
#include "tern/node/stored_member.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/log/bucket_source.hpp"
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
    BucketOptions bucket;
    bool json = false;
};

/// Returns the position of the store.
std::int64_t copy_store(const cluster::StoredLog& log, const StoreExportOptions& options,
                        platform::File& file, StepProgress& show) try {
    const cluster::StoreHistory store(log, options.service_id, options.until,
                                      options.file + ".working", show);
    cluster::StorePage page;
    for (std::int64_t offset = 0; offset < store.file().size(); offset += std::ssize(page)) {
        store.file().read(offset, page);
        file.write_at(offset, page);
        show("Exporting", offset, store.file().size());
    }
    show.clear();
    if (const std::string& reason = log.directories().cut_short;
        !reason.empty() && options.until > log.end())
        throw Error(
            fmt::format("{}. Pass --until {} to export what precedes that", reason, log.end()));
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

/// The download lies beside the file, where there is likely to be room.
std::int64_t copy_from_source(const StoreExportOptions& options, platform::File& file,
                              const platform::Platform& platform) {
    auto& storage = platform.storage;
    StepProgress progress(platform.clock);
    const std::int64_t before = options.until == INT64_MAX ? INT64_MAX : options.until + 1;
    if (!node::BucketAddress::is_url(options.source)) {
        return copy_store(
            cluster::copy_that_begins_before(
                node::open_stored_log(storage, options.source, options.archive), before),
            options, file, progress);
    }
    const BucketSource source(options.source, options.bucket, platform);
    const std::string directory =
        fmt::format("{}.download-{:x}", options.file, platform.random.next_u64());
    try {
        storage.create_directories(directory, platform::Visibility::owner_only);
        const auto [directories, warnings] =
            download(source.bucket(), source.head(), platform, {.before_position = before},
                     directory + "/copy", std::ref(progress));
        for (const std::string& warning : warnings) warn("{}", warning);
        const std::int64_t position = copy_store({storage, directories}, options, file, progress);
        storage.remove_all(directory);
        return position;
    } catch (...) {
        storage.remove_all(directory);
        throw;
    }
}

void export_store(const StoreExportOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    auto& storage = platform.storage;
    if (storage.exists(options.file))
        throw Error(
            fmt::format("{} exists already. Delete it, or choose another name", options.file));
    const std::string partial = options.file + ".partial";
    const auto file = storage.create(partial, {.visibility = platform::Visibility::owner_only});
    std::int64_t position = 0;
    try {
        position = copy_from_source(options, *file, platform);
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
                    "Directory of a member or a backup, or the URL of a bucket")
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
    options->bucket.add_key_to(command);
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
