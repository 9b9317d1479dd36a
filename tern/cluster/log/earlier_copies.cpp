#include "tern/cluster/log/earlier_copies.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::cluster {
namespace {

bool begins_before(const StoredLog& log, std::int64_t position, std::int64_t epoch_ms) {
    if (log.start() == 0) return true;
    const std::int64_t units_per_ms = kNanosPerMilli / nanos_per(log.time_unit());
    return std::ranges::any_of(log.snapshots(kConsensusModuleServiceId), [&](const auto& snapshot) {
        return snapshot.log_position >= log.start() && snapshot.log_position < position &&
               snapshot.timestamp / units_per_ms < epoch_ms;
    });
}

}  // namespace

std::vector<std::string> earlier_copies(platform::Storage& storage,
                                        const std::string& cluster_directory) {
    const std::string parent = platform::join_path(cluster_directory, kEarlierCopiesDirectory);
    std::vector<std::string> copies;
    if (!storage.is_directory(parent)) return copies;
    for (const std::string& name : storage.list(parent)) {
        std::string copy = platform::join_path(parent, name);
        if (storage.is_directory(copy) &&
            storage.exists(platform::join_path(copy, kRecordingLogFileName)))
            copies.push_back(std::move(copy));
    }
    std::ranges::sort(copies, std::greater<>());
    return copies;
}

void keep_as_earlier_copy(platform::Storage& storage, const std::string& cluster_directory,
                          std::int64_t log_recording_id) {
    using platform::join_path;
    const std::string parent = join_path(cluster_directory, kEarlierCopiesDirectory);
    const std::string copy = join_path(parent, fmt::format("{:010}", log_recording_id));
    storage.create_directories(copy, platform::Visibility::shared);
    replace_whole_file(
        storage, copy, join_path(copy, kRecordingLogFileName),
        read_whole_file(storage, join_path(cluster_directory, kRecordingLogFileName)));
    storage.sync_directory(parent);
    storage.sync_directory(cluster_directory);
}

void forget_earlier_copies(platform::Storage& storage, const std::string& cluster_directory) {
    const std::string parent = platform::join_path(cluster_directory, kEarlierCopiesDirectory);
    if (!storage.exists(parent)) return;
    storage.remove_all(parent);
    storage.sync_directory(cluster_directory);
}

StoredLog copy_that_begins_before(StoredLog log, std::int64_t position, std::int64_t epoch_ms) {
    if (!log.directories().earlier_copy.empty()) return log;
    const auto copies = earlier_copies(log.storage(), log.directories().cluster);
    if (copies.empty() || begins_before(log, position, epoch_ms)) return log;
    MemberDirectories directories = log.directories();
    for (const std::string& copy : copies) {
        directories.earlier_copy = copy;
        StoredLog earlier(log.storage(), directories);
        if (begins_before(earlier, position, epoch_ms)) return earlier;
    }
    return log;
}

}  // namespace tern::cluster
