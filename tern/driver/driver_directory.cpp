#include "tern/driver/driver_directory.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <functional>
#include <vector>

#include "tern/base/math.hpp"
#include "tern/base/timestamp.hpp"
#include "tern/memory/bells.hpp"
#include "tern/memory/cnc_file.hpp"
#include "tern/memory/counter.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/memory/loss_report.hpp"
#include "tern/memory/owner.hpp"
#include "tern/platform/try_open_mapped.hpp"

namespace tern::driver {
namespace {

constexpr std::array<std::string_view, 2> kLogDirectories{"publications", "images"};
constexpr std::string_view kLogSuffix = ".logbuffer";

struct Start {
    std::int64_t pid = 0;
    std::int64_t timestamp_ms = 0;
};

/// Of the driver that made a CnC file, ready or not; all 0 when the file is too short to tell.
Start start_of(const std::string& path, const platform::Platform& platform) {
    const auto mapping = platform::try_open_mapped(
        platform.storage, path, platform::Access::read_only, memory::kCncHeaderLength);
    if (!mapping) return {};
    const std::byte* const header = mapping->bytes().data();
    return {.pid = load<std::int64_t>(header + memory::cnc::kPidOffset),
            .timestamp_ms = load<std::int64_t>(header + memory::cnc::kStartTimestampOffset)};
}

void save_errors(const DriverContext& context, const platform::Platform& platform,
                 const std::string& path) {
    const auto mapping = platform::try_open_mapped(
        platform.storage, path, platform::Access::read_only, memory::kCncHeaderLength + 1);
    if (!mapping) return;
    std::string saved;
    try {
        const memory::CncFile cnc(mapping->bytes());
        if (cnc.version() == 0) return;
        saved = fmt::format("{}-{}-error.log", context.aeron_directory,
                            format_file_timestamp(platform.clock.epoch_ms()));
        if (!memory::save_error_report(platform.storage, saved, cnc.error_log())) return;
    } catch (const std::exception&) {
        return;  // not a CnC file that can be read: nothing to save, and no reason not to start
    }
    std::fprintf(stderr, "WARNING: Existing errors saved to: %s\n", saved.c_str());
}

/// Whether the directories of the logs go with them.
enum class LogDirectories : std::uint8_t { keep, remove };

/// Deletes what drivers have made, as long as `is_ours` says so. cnc.dat goes last: while it is
/// there it tells whose the rest is, and keeps the next driver out.
void delete_driver_files(platform::Storage& storage, const std::string& directory,
                         LogDirectories log_directories, const std::function<bool()>& is_ours) {
    const auto clear = [&](std::string_view part, std::string_view suffix, bool removes_part) {
        const std::string files = platform::join_path(directory, part);
        if (!storage.is_directory(files)) return;
        for (const std::string& name : storage.list(files)) {
            if (name.ends_with(suffix) && is_ours())
                storage.remove(platform::join_path(files, name));
        }
        if (removes_part && is_ours()) storage.remove_directory(files);
    };
    for (const std::string_view part : kLogDirectories)
        clear(part, kLogSuffix, log_directories == LogDirectories::remove);
    clear(memory::kBellsDirectoryName, memory::kBellSuffix, true);
    for (const std::string_view name : {memory::kLossReportFileName, memory::kCncFileName}) {
        if (!is_ours()) return;
        storage.remove(platform::join_path(directory, name));
    }
}

/// To who has asked for the directory to be deleted.
void tell_what_stays(platform::Storage& storage, const std::string& directory) {
    std::vector<std::string> names = storage.list(directory);
    std::erase_if(names, [](const std::string& name) {
        return std::ranges::find(kLogDirectories, name) != kLogDirectories.end();
    });
    if (names.empty()) return;
    const std::string more =
        names.size() > 1 ? fmt::format(" and {} more", names.size() - 1) : std::string();
    std::fprintf(
        stderr,
        "WARNING: %s was not deleted completely: it contains %s%s, which no driver created\n",
        directory.c_str(), names.front().c_str(), more.c_str());
}

/// A file of `length` whose blocks are reserved.
template <typename Create>
std::unique_ptr<platform::Mapping> create_whole(const DriverContext& context,
                                                platform::Storage& storage, std::int64_t length,
                                                std::string_view settings, Create&& create) {
    try {
        return create();
    } catch (const platform::StorageError& error) {
        if (error.error_number() != ENOSPC) throw;
        throw platform::StorageError(
            fmt::format("{}: the file needs {} bytes, but only {} are free; give the driver a "
                        "larger file system, or reduce {}",
                        error.what(), length, storage.free_space(context.aeron_directory),
                        settings),
            ENOSPC);
    }
}

}  // namespace

void refuse_active_driver(const DriverContext& context, const platform::Platform& platform) {
    const std::string path = platform::join_path(context.aeron_directory, memory::kCncFileName);
    if (context.delete_directory_on_start || !platform.storage.exists(path)) return;
    const Start start = start_of(path, platform);
    const std::int64_t now_ms = platform.clock.epoch_ms();
    const std::int64_t timeout_ms =
        memory::owner_timeout_ms(platform.system, start.pid, context.driver_timeout_ms);
    const memory::DriverPresence presence = memory::check_driver_presence(
        platform.storage, context.aeron_directory, now_ms, timeout_ms);
    // Until it is ready, that it began is the only sign of life that a driver gives.
    const bool is_starting = presence == memory::DriverPresence::starting && start.pid > 0 &&
                             start.timestamp_ms > now_ms - timeout_ms;
    if (presence != memory::DriverPresence::active && !is_starting) return;
    if (!memory::is_owner_seen(platform.system, start.pid)) {  // for the next attempt
        try {
            memory::date_heartbeat_back(platform.storage, context.aeron_directory, platform.clock);
        } catch (const Error&) {
            // Another user's: that it is in use says more.
        }
    }
    throw memory::OwnerActiveError(
        fmt::format("Active media driver detected: {} (process {}; stop it, wait {} ms after it "
                    "died, or use another aeron.dir)",
                    path, start.pid, context.driver_timeout_ms),
        start.pid);
}

void take_over_directory(const DriverContext& context, const platform::Platform& platform) {
    platform::Storage& storage = platform.storage;
    const std::string& directory = context.aeron_directory;
    if (storage.is_directory(directory)) {
        if (context.warn_if_directory_exists) {
            std::fprintf(stderr, "WARNING: %s exists\n", directory.c_str());
        }
        const std::string path = platform::join_path(directory, memory::kCncFileName);
        if (!context.delete_directory_on_start && storage.exists(path)) {
            save_errors(context, platform, path);
        }
        delete_driver_files(storage, directory, LogDirectories::keep, [] { return true; });
        if (context.delete_directory_on_start) tell_what_stays(storage, directory);
    }
    for (const std::string_view part : kLogDirectories) {
        storage.create_directories(platform::join_path(directory, part),
                                   platform::Visibility::shared);
    }
    storage.make_private(directory);
}

void delete_own_files(const DriverContext& context, const platform::Mapping& cnc,
                      platform::Storage& storage) {
    delete_driver_files(storage, context.aeron_directory, LogDirectories::keep,
                        [&] { return cnc.is_in_place(); });
}

void delete_own_directory(const DriverContext& context, const platform::Mapping& cnc,
                          platform::Storage& storage) {
    if (!cnc.is_in_place()) return;
    const std::string& directory = context.aeron_directory;
    delete_driver_files(storage, directory, LogDirectories::remove,
                        [&] { return cnc.is_in_place(); });
    if (!storage.remove_directory(directory) && storage.is_directory(directory) &&
        !storage.exists(cnc.path())) {
        tell_what_stays(storage, directory);
    }
}

std::unique_ptr<platform::Mapping> create_cnc(const DriverContext& context,
                                              const platform::Platform& platform) {
    // Whole counters only: what comes behind them has to be aligned.
    const std::int32_t counters_length =
        align_up(context.counters_values_buffer_length,
                 static_cast<std::int32_t>(memory::kCounterValueLength));
    const memory::CncHeader header{.to_driver_length = context.to_driver_buffer_length,
                                   .to_clients_length = context.to_clients_buffer_length,
                                   .counters_values_length = counters_length,
                                   .error_log_length = context.error_buffer_length,
                                   .client_liveness_timeout_ns = context.client_liveness_timeout_ns,
                                   .start_timestamp_ms = platform.clock.epoch_ms(),
                                   .pid = platform.system.process_id(),
                                   .file_page_size = context.file_page_size};
    return create_whole(
        context, platform.storage, memory::cnc_file_length(header),
        "aeron.counters.buffer.length (the file needs five times its value) or "
        "aeron.error.buffer.length",
        [&] { return memory::create_cnc_file(platform.storage, context.aeron_directory, header); });
}

std::unique_ptr<platform::Mapping> create_loss_report(const DriverContext& context,
                                                      const platform::Platform& platform) {
    const std::int64_t length =
        memory::loss_report_file_length(context.loss_report_buffer_length, context.file_page_size);
    return create_whole(context, platform.storage, length, "aeron.loss.report.buffer.length", [&] {
        return platform.storage.create_mapped(
            platform::join_path(context.aeron_directory, memory::kLossReportFileName), length,
            {.sparse = false});
    });
}

}  // namespace tern::driver
