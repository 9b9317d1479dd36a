#include "tern/cluster/restore/restore.hpp"

#include <fmt/format.h>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/restore/recording_copy.hpp"
#include "tern/cluster/service/data_directory.hpp"
#include "tern/cluster/store/checkpoint/checkpoint_copy.hpp"
#include "tern/cluster/tool/member_state_edits.hpp"
#include "tern/platform/in_parallel.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {
namespace {

constexpr std::int32_t kRestoreSyncLevel = 2;

/// A client that kept its session would not notice that the cluster has forgotten its commands.
void close_restored_sessions(RecordingCopy& log, const RestorePlan& plan) {
    if (planted(Fault::restored_sessions_stay_open)) return;
    for (const auto id : plan.open_sessions) {
        const wire::cluster::SessionCloseEvent event{
            .leadership_term_id = plan.terms.back().leadership_term_id,
            .cluster_session_id = id,
            .timestamp = plan.timestamp,
            .close_reason = wire::cluster::CloseReason::timeout};
        std::vector<std::byte> bytes(wire::encoded_length(event));
        (void)wire::encode(bytes, event);
        log.append(bytes);
    }
}

/// A suspension was meant for the old cluster. The new one would admit no client.
void resume_restored_cluster(RecordingCopy& log, const RestorePlan& plan) {
    wire::cluster::ClusterActionRequest request{
        .leadership_term_id = plan.terms.back().leadership_term_id,
        .timestamp = plan.timestamp,
        .action = wire::cluster::ClusterAction::resume,
        .term_base_log_position = plan.terms.back().term_base_log_position};
    std::vector<std::byte> bytes(wire::encoded_length(request));
    request.log_position = log.end_of_next(bytes.size());
    (void)wire::encode(bytes, request);
    log.append(bytes);
}

/// Returns the id of each part's copy.
std::vector<std::int64_t> copy_restored_parts(platform::Platform platform, const RestorePlan& plan,
                                              const std::string& directory,
                                              const RestoreProgress& progress) {
    archive::Catalog catalog({.archive_directory = directory,
                              .file_sync_level = kRestoreSyncLevel,
                              .frame_checksums = true,
                              .are_segments_synced = true},
                             platform);
    std::vector<std::int64_t> ids;
    for (const auto& part : plan.parts) {
        archive::RecordingDescriptor model = describe_recording(platform.storage, part.recording);
        model.start_position = part.from;
        RecordingCopy copy(platform, catalog, directory, std::move(model));
        std::int64_t done = 0;
        const auto batch = ids.empty() ? plan.shortened_batch : std::nullopt;
        copy.copy_up_to(part.recording, batch ? batch->begin : part.to, [&](std::int64_t bytes) {
            progress("copying", done += bytes, part.to - part.from);
        });
        if (batch) copy.append(as_bytes(batch->bytes));
        if (ids.empty() && plan.is_suspended) resume_restored_cluster(copy, plan);
        if (ids.empty()) close_restored_sessions(copy, plan);
        ids.push_back(copy.finish());
    }
    catalog.close();
    return ids;
}

void verify_restored_part(platform::Storage& storage, const RestorePlan::Part& original,
                          const StoredRecording& recording, const RestoreProgress& progress) {
    RestorePlan::Part copy{recording, recording.start(), recording.start()};
    StoredMessageReader reader(storage, recording, 0);
    while (const auto message = reader.next()) {
        if (message->end <= original.to) copy.add(*message);
        progress("verifying", copy.to - copy.from, original.to - original.from);
    }
    if (copy.to == original.to && copy.digest == original.digest) return;
    throw Error(
        fmt::format("the copy in {} differs from the source. Stop whatever writes to the source, "
                    "delete the copy, and restore again",
                    recording.archive_directory));
}

/// It reads the copy back.
void copy_restored_store(const RestorePlan::Store& store, const std::string& cluster_directory,
                         const RestoreProgress& progress) {
    constexpr int kPagesPerStep = 256;
    const StoreDirectory target(store.directory.storage(), cluster_directory,
                                store.directory.service_id());
    PagePool source(store.directory);
    const std::int64_t length = CheckpointReader(source, store.checkpoint.root).length();
    CheckpointCopy copy(target, store.checkpoint);
    for (StorePage page; !copy.is_complete(); copy.advance(kPagesPerStep)) {
        for (const PageReference& missing : copy.missing()) {
            source.read(missing, page);
            copy.supply(missing.address, page);
        }
        progress("copying the store", std::min(copy.supplied_bytes(), length), length);
    }
    copy.commit();
    for (CheckpointCopy check(target, store.checkpoint); !check.is_complete();) {
        check.verify(kPagesPerStep);
        progress("verifying the store", std::min(check.read_bytes(), length), length);
    }
}

/// A download has all pages in its base file. They are verified while that is being synced.
void move_restored_store(const RestorePlan::Store& store, const std::string& cluster_directory,
                         const RestoreProgress& progress) {
    constexpr int kPagesPerStep = 256;
    constexpr std::int64_t kSlices = 8;
    auto& storage = store.directory.storage();
    const StoreDirectory target(storage, cluster_directory, store.directory.service_id());
    target.create();
    storage.rename(store.directory.base_path(), target.base_path());
    const std::int64_t length = storage.file_size(target.base_path());
    std::mutex mutex;
    std::int64_t done = 0;
    platform::in_parallel(storage, kSlices + 1, kSlices + 1, [&](std::size_t job) {
        if (job == kSlices)
            return storage.open(target.base_path(), platform::Access::read_write)->sync(true);
        const auto start_of = [&](std::size_t slice) {
            const auto address = length / std::int64_t{kStorePageLength} *
                                 static_cast<std::int64_t>(slice) / kSlices;
            return slice == kSlices ? TreePlace{}.end() : static_cast<PageAddress>(address);
        };
        for (CheckpointCopy check(target, store.checkpoint, kZeroPageHash, start_of(job));
             check.progress() < start_of(job + 1);) {
            const int pages = check.verify(kPagesPerStep);
            const std::lock_guard lock(mutex);
            done += pages * std::int64_t{kStorePageLength};
            progress("verifying the store", std::min(done, length), length);
        }
    });
    target.commit(store.checkpoint);
}

void list_restored_parts(RecordingLog log, const RestorePlan& plan,
                         const std::vector<std::int64_t>& ids) {
    log.add_checksums();
    const auto first = plan.snapshots.empty() ? RecordingLogEntry{} : plan.snapshots.front();
    for (const auto& term : plan.terms) {
        log.ensure_coherent(ids.front(), first.leadership_term_id, first.term_base_log_position,
                            term.leadership_term_id, term.term_base_log_position, kNullPosition,
                            term.timestamp);
    }
    for (auto index = plan.snapshots.size(); index > 0; --index) {
        const auto& entry = plan.snapshots[index - 1];
        log.append_snapshot(ids[index], entry.leadership_term_id, entry.term_base_log_position,
                            entry.log_position, entry.timestamp, entry.service_id);
    }
    log.force();
}

}  // namespace

void check_restore_target(const StoredLog& source, const std::string& directory) {
    auto& storage = source.storage();
    for (const auto& part : {source.directories().cluster, source.directories().archive}) {
        if ((storage.absolute(directory) + "/").starts_with(storage.absolute(part) + "/")) {
            throw ConfigurationError(
                fmt::format("{} lies inside the source; name another directory", directory));
        }
    }
    check_restore_target(storage, directory);
}

void check_restore_target(platform::Storage& storage, const std::string& directory) {
    if (!storage.exists(directory)) return;
    if (!storage.is_directory(directory) ||
        std::ranges::any_of(storage.list(directory),
                            [](const auto& name) { return name != "lost+found"; })) {
        throw ConfigurationError(fmt::format(
            "{} is not an empty directory, and a restore overwrites nothing; name a new one",
            directory));
    }
}

void mark_as_restoring(platform::Storage& storage, const std::string& directory) {
    const auto cluster = platform::join_path(directory, kClusterSubdirectory);
    storage.create_directories(cluster, platform::Visibility::shared);
    (void)storage.create(platform::join_path(cluster, kRestoreMarkerFileName),
                         {.exclusive = false});
    storage.sync_directory(cluster);
}

ClusterIdentity restore(platform::Platform platform, const RestorePlan& plan,
                        const std::string& directory, const RestoreProgress& progress,
                        const std::function<void()>& complete) {
    auto& storage = platform.storage;
    const auto cluster = platform::join_path(directory, kClusterSubdirectory);
    const auto archive = platform::join_path(directory, kArchiveSubdirectory);
    const auto marker = platform::join_path(cluster, kRestoreMarkerFileName);
    mark_as_restoring(storage, directory);
    storage.create_directories(archive, platform::Visibility::shared);

    const auto ids = copy_restored_parts(platform, plan, archive, progress);
    for (std::size_t i = 0; i < ids.size(); ++i)
        verify_restored_part(storage, plan.parts[i], find_recording(storage, archive, ids[i]),
                             progress);
    for (const auto& store : plan.stores)
        (plan.moves_stores ? move_restored_store : copy_restored_store)(store, cluster, progress);
    list_restored_parts(
        {storage, cluster, RecordingLog::Open::create_or_read_write, kRestoreSyncLevel}, plan, ids);
    const auto identity = accept_loss(platform, cluster);
    if (complete) complete();

    for (const auto& path : {archive, cluster, directory, platform::join_path(directory, "..")})
        storage.sync_directory(path);
    storage.remove(marker);
    storage.sync_directory(cluster);
    return identity;
}

}  // namespace tern::cluster
