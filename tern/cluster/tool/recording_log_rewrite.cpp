#include "tern/cluster/tool/recording_log_rewrite.hpp"

#include <algorithm>
#include <ranges>
#include <span>
#include <vector>

#include "tern/base/math.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/store/checkpoint/store_directory.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::cluster {
namespace {

std::int64_t length(const RecordingLogEntry& row) {
    constexpr auto kFixed = RecordingLog::kMaxEntryLength - RecordingLog::kMaxEndpointLength;
    return align_up(kFixed + static_cast<std::int64_t>(row.archive_endpoint.size()),
                    RecordingLog::kSlotLength);
}

bool is_sorted(std::span<const RecordingLogEntry> rows) {
    std::int32_t index = 0;
    return std::ranges::all_of(rows, [&](const auto& row) { return row.entry_index == index++; });
}

/// The rows as they are in the file, one behind the other.
std::vector<std::byte> in_order(std::span<const RecordingLogEntry> rows, ConstBytes file) {
    std::vector<std::byte> content;
    for (const RecordingLogEntry& row : rows) {
        const auto bytes = file.subspan(static_cast<std::size_t>(row.file_offset),
                                        static_cast<std::size_t>(length(row)));
        content.insert(content.end(), bytes.begin(), bytes.end());
    }
    return content;
}

/// The newest snapshot of the consensus module with those of as many services as there are.
std::vector<RecordingLogEntry> newest_snapshots(const RecordingLog& log) {
    std::vector<RecordingLogEntry> newest = log.latest_snapshots(0);
    for (int services = 1; services <= kMaxServiceCount && !newest.empty(); ++services) {
        auto more = log.latest_snapshots(services);
        if (more.empty() || more.front().log_position != newest.front().log_position) break;
        newest = std::move(more);
    }
    return newest;
}

}  // namespace

bool sort_recording_log(platform::Storage& storage, const std::string& directory) {
    const auto path = platform::join_path(directory, kRecordingLogFileName);
    const RecordingLog log(storage, directory, RecordingLog::Open::read_only, 0);
    if (is_sorted(log.entries())) return false;
    replace_whole_file(storage, directory, path,
                       in_order(log.entries(), read_whole_file(storage, path)));
    return true;
}

void seed_recording_log_from_snapshot(platform::Storage& storage, const std::string& directory) {
    const auto path = platform::join_path(directory, kRecordingLogFileName);
    const auto old = read_whole_file(storage, path);
    auto rows =
        newest_snapshots(RecordingLog(storage, directory, RecordingLog::Open::read_only, 0));
    replace_whole_file(storage, directory, path + ".bak", old);
    if (rows.empty()) {
        storage.remove(path);
        return storage.sync_directory(directory);
    }
    const auto stores = StoreDirectory::all(storage, directory);
    for (const StoreDirectory& store : stores) {
        if (const auto latest = store.at(StoreFile::checkpoint, rows.front().log_position))
            store.commit({0, latest->id, latest->root});
    }
    std::ranges::for_each(rows,
                          [](auto& row) { row.term_base_log_position = row.log_position = 0; });
    replace_recording_log(storage, directory, rows);
    storage.remove(path + ".replaced");
    // The new log would take long to reach the positions at which these packs could be merged.
    for (const StoreDirectory& store : stores) {
        for (const Checkpoint& pack : store.list(StoreFile::pack)) {
            storage.rename(store.path(StoreFile::pack, pack),
                           store.path(StoreFile::pack, store.unused_pack_name(0)));
        }
    }
}

void replace_recording_log(platform::Storage& storage, const std::string& directory,
                           std::span<const RecordingLogEntry> entries) {
    constexpr std::int32_t kSyncWithMetadata = 2;
    const auto path = platform::join_path(directory, kRecordingLogFileName);
    const auto staging = path + ".new";
    storage.remove_all(staging);
    storage.create_directories(staging, platform::Visibility::shared);
    RecordingLog next(storage, staging, RecordingLog::Open::create_or_read_write,
                      kSyncWithMetadata);
    for (const auto& entry : entries | std::views::reverse) {
        if (entry.type == RecordingLogEntry::Type::term) {
            next.append_term(entry.recording_id, entry.leadership_term_id,
                             entry.term_base_log_position, entry.timestamp);
        } else {
            next.append_snapshot(entry.recording_id, entry.leadership_term_id,
                                 entry.term_base_log_position, entry.log_position, entry.timestamp,
                                 entry.service_id);
        }
    }
    next.force();
    next.close();
    if (storage.exists(path) && storage.file_size(path) > 0) {
        replace_whole_file(storage, directory, path + ".replaced", read_whole_file(storage, path));
    } else if (storage.exists(path + ".damaged")) {
        storage.rename(path + ".damaged", path + ".replaced");
    }
    storage.rename(platform::join_path(staging, kRecordingLogFileName), path);
    storage.sync_directory(directory);
    storage.remove_all(staging);
}

}  // namespace tern::cluster
