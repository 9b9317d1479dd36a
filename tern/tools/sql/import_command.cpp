#include "tern/tools/sql/import_command.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/store/store_import.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/platform/posix/terminal.hpp"
#include "tern/tools/archive_tool/progress.hpp"
#include "tern/tools/clients/calling_client.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/report.hpp"
#include "tern/tools/sql/import_file.hpp"

namespace tern::tools {
namespace {

struct ImportOptions {
    ServiceOptions service;
    std::string file;
    bool replaces = false;
};

/// The file has no name, so nothing is left behind after it has been prepared.
std::unique_ptr<platform::File> open_prepared(const platform::Platform& platform,
                                              const std::string& source, Progress& bar) {
    auto& storage = platform.storage;
    if (!storage.exists(source))
        throw ConfigurationError(fmt::format("{} does not exist", printable(source)));
    const std::string path = storage.absolute(
        platform::join_path(platform.system.environment("TMPDIR").value_or("/var/tmp"),
                            fmt::format("tern-import-{:x}.db", platform.random.next_u64())));
    auto file = storage.create(path, {.visibility = platform::Visibility::owner_only});
    const std::int64_t length = storage.file_size(source);
    bar.begin("Checking", length, Progress::Unit::bytes);
    try {
        prepare_import(storage, source, path, [&, calls = 0U] mutable {
            if (++calls % 16 == 0) bar.set(std::min(file->size(), length));
            return !platform::posix::ShutdownSignal::of_process().is_raised();
        });
    } catch (const Error& error) {
        storage.remove(path);
        throw Error(fmt::format("cannot import {}: {}. Nothing was changed", printable(source),
                                printable(error.what())));
    }
    storage.remove(path);
    bar.clear();
    return file;
}

[[noreturn]] void fail_import(const cluster::CallError& error, bool is_last_part) {
    if (is_last_part && error.status() == cluster::CallStatus::outcome_unknown) {
        throw Unconfirmed(
            fmt::format("{}. The store has either all of the file or nothing of it: check with "
                        "`tern sql --store`",
                        error.what()));
    }
    std::string cause = error.what();
    if (error.refusal() == cluster::CallRefusal::by_service) cause = printable(error.reply());
    if (error.refusal() == cluster::CallRefusal::invalid)
        cause = "the log does not carry the changes of a store (docs/store.md)";
    throw Error(fmt::format("nothing was imported, because {}", cause));
}

void send_import(platform::File& file, const ImportOptions& options,
                 const platform::Platform& platform, Progress& bar) {
    constexpr std::int64_t kPage = cluster::Database::kPageLength;
    std::int64_t most = 256 * kPage;
    ServiceOptions service = options.service;
    service.request_length = static_cast<std::size_t>(most + kPage);
    CallingClient client(service);
    cluster::ImportPart part{.id = platform.random.next_u64(),
                             .file_length = file.size(),
                             .replaces_rows = options.replaces ? 1U : 0U};
    bar.begin("Importing", part.file_length, Progress::Unit::bytes);
    std::string request;
    for (; part.offset < part.file_length; bar.set(part.offset)) {
        const std::int64_t length = std::min(most, part.file_length - part.offset);
        request.clear();
        cluster::append_packed(request, part);
        request.resize(sizeof part + static_cast<std::size_t>(length));
        file.read_at(part.offset, std::as_writable_bytes(std::span(request)).subspan(sizeof part));
        try {
            client.cluster().call(request, {.operation = cluster::CallOperation::import_part});
            part.offset += length;
        } catch (const cluster::CallError& error) {
            // The cluster's channels may be too short for such a part.
            if (error.status() != cluster::CallStatus::not_applied || most == kPage ||
                error.refusal() != cluster::CallRefusal::none || !client.cluster().is_connected())
                fail_import(error, part.offset + length == part.file_length);
            most /= 2;
        }
    }
    bar.clear();
}

int run_import(const ImportOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    Progress bar(
        platform::posix::stderr_is_terminal() ? ProgressStyle::terminal : ProgressStyle::lines,
        platform.clock, [](std::string_view text) { write_text(stderr, text); });
    const auto file = open_prepared(platform, options.file, bar);
    send_import(*file, options, platform, bar);
    if (options.service.json) {
        write_text(stdout, to_line({{"file", options.file}, {"bytes", file->size()}}) + "\n");
    } else {
        say("Imported {} from {}.", format_bytes(file->size()), printable(options.file));
    }
    return kExitSuccess;
}

}  // namespace

void add_import_command(Command& store) {
    auto options = std::make_shared<ImportOptions>();
    options->service.timeout_s = 600;
    Command command =
        store.add_command("import", "Load an SQLite file or a dump into a running cluster");
    command.add_option("FILE", options->file, "An SQLite file, or the output of `sqlite3 .dump`")
        .required();
    command.add_flag("--replace", options->replaces,
                     "Delete the tables and rows that the store has");
    add_service_options(command, options->service, "Seconds to wait for each part");
    command.footer(fmt::format(
        "The file becomes the store's whole content, or nothing changes. It needs an operator, "
        "and\n"
        "space for a copy of the file in $TMPDIR or /var/tmp. Calls wait during the last step.\n\n"
        "Examples:\n"
        "  tern store import app.db\n"
        "  tern store import --replace app.sql\n\n"
        "{}\n\n"
        "Exit codes: 0 success, 1 failure, 2 usage error, 4 unconfirmed: the file may or may\n"
        "not have been imported.",
        kServiceClientHelp));
    command.run_for_code([options] { return run_confirmed([&] { return run_import(*options); }); });
}

}  // namespace tern::tools
