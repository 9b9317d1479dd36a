#include "tern/node/bucket/download.hpp"

#include <fmt/format.h>

#include <condition_variable>
#include <mutex>
#include <ranges>

#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/restore/recording_copy.hpp"
#include "tern/cluster/service/data_directory.hpp"
#include "tern/cluster/store/checkpoint/pack.hpp"
#include "tern/platform/in_parallel.hpp"

namespace tern::node::bucket {
namespace {

constexpr std::size_t kParallelDownloads = 8;

/// Fetches several objects at once, and passes them on in their order, one at a time.
void read_in_order(const SealedBucket& bucket, platform::Storage& storage,
                   std::span<const std::string> names, FunctionRef<void(ConstBytes content)> take) {
    std::mutex mutex;
    std::condition_variable advanced;
    std::size_t turn = 0;
    std::size_t failed = SIZE_MAX;
    platform::in_parallel(storage, kParallelDownloads, names.size(), [&](std::size_t number) {
        try {
            const std::string content = bucket.read(names[number]);
            std::unique_lock lock(mutex);
            advanced.wait(lock, [&] { return turn == number || failed < number; });
            if (failed < number) return;
            take(as_bytes(content));
            ++turn;
        } catch (...) {
            const std::lock_guard lock(mutex);
            failed = std::min(failed, number);
            advanced.notify_all();
            throw;
        }
        advanced.notify_all();
    });
}

std::vector<std::string> part_names(const SnapshotSummary& snapshot,
                                    const SnapshotContents& contents, std::size_t part) {
    std::vector<std::string> names;
    names.reserve(static_cast<std::size_t>(contents.parts[part].object_count));
    for (std::int64_t i = 0; i < contents.parts[part].object_count; ++i)
        names.push_back(part_name(snapshot, part, i));
    return names;
}

std::vector<std::string> page_names(const SnapshotSummary& snapshot,
                                    const SnapshotContents::Store& store) {
    std::vector<std::string> names;
    names.reserve(static_cast<std::size_t>(store.object_count));
    for (std::int64_t i = 0; i < store.object_count; ++i)
        names.push_back(pages_name(snapshot, store.service_id, i));
    return names;
}

SnapshotContents read_contents(const SealedBucket& bucket, const SnapshotSummary& snapshot) {
    return decode_document<SnapshotContents>(bucket.read(contents_name(snapshot)));
}

struct LogObjects {
    std::vector<std::string> names;
    std::string hole;  ///< It names the first object that is missing, which ends the list.
    std::int64_t resumes_at = INT64_MAX;
};

/// Objects of attempts that failed belong to no run, or lie beyond its end.
LogObjects list_log(const SealedBucket& bucket, const Index& index, std::int64_t from,
                    std::int64_t to) {
    LogObjects found;
    std::int64_t position = from;
    const auto visit = [&](const std::string& name) {
        const auto object = parse_log_name(name);
        if (!object) return true;
        if (object->from >= to) return false;
        const auto run = std::ranges::upper_bound(index.runs, object->from, {}, &LogRun::from);
        if (run == index.runs.begin() || std::prev(run)->id != object->run ||
            object->to > std::prev(run)->to || object->from < position)
            return true;
        if (object->from > position) {
            found.resumes_at = object->from;
            return false;
        }
        found.names.push_back(name);
        position = object->to;
        return position < to;
    };
    if (from < to)
        bucket.objects().list(std::string(kLogFolder), numbered_name(kLogFolder, from), visit);
    if (position < to)
        found.hole = fmt::format("the object {}-* is missing", numbered_name(kLogFolder, position));
    return found;
}

class Downloader {
  public:
    Downloader(const SealedBucket& bucket, const Index& index, const platform::Platform& platform,
               cluster::MemberDirectories directories, const cluster::RestoreProgress& progress)
        : bucket_(bucket),
          index_(index),
          platform_(platform),
          directories_(std::move(directories)),
          progress_(progress) {}

    void copy_snapshot(std::size_t number) {
        const auto chain = index_.chain_of(number);
        std::int64_t total = 0;
        std::int64_t done = 0;
        for (const SnapshotSummary& each : chain) total += each.bytes;
        const auto count = [&](ConstBytes content) {
            progress_("downloading the snapshot", done += std::ssize(content), total);
        };
        SnapshotContents contents;
        for (const SnapshotSummary& each : chain) {
            contents = read_contents(bucket_, each);
            for (const auto& store : contents.stores) copy_pages(each, store, count);
        }
        for (const auto& store : contents.stores)
            directory_of(store).add(cluster::StoreFile::checkpoint, store.checkpoint);
        for (std::size_t i = 0; i < contents.parts.size(); ++i) {
            cluster::RecordingCopy copy(platform_, catalog_, directories_.archive,
                                        contents.parts[i].recording, /*syncs=*/false);
            read_in_order(bucket_, platform_.storage, part_names(chain.back(), contents, i),
                          [&](ConstBytes frames) {
                              copy.write_all(frames);
                              count(frames);
                          });
            entries_.emplace_back(contents.parts[i].entry).recording_id = copy.finish();
        }
    }

    /// Returns why the log ends before `to`, if it does.
    std::string copy_log(std::int64_t from, std::int64_t to) {
        LogObjects objects = list_log(bucket_, index_, from, to);
        archive::RecordingDescriptor descriptor = index_.log;
        descriptor.start_position = from;
        cluster::RecordingCopy copy(platform_, catalog_, directories_.archive, descriptor,
                                    /*syncs=*/false);
        try {
            read_in_order(bucket_, platform_.storage, objects.names, [&](ConstBytes frames) {
                copy.write_all(frames);
                progress_("downloading the log", copy.position() - from, to - from);
            });
        } catch (const DamagedObject& damage) {
            objects.hole = damage.what();
        }
        list_recordings(copy.finish());
        return objects.hole;
    }

  private:
    [[nodiscard]] cluster::StoreDirectory directory_of(const SnapshotContents::Store& store) const {
        return {platform_.storage, directories_.cluster, store.service_id};
    }

    /// Later versions of a page replace earlier ones in the base file.
    void copy_pages(const SnapshotSummary& snapshot, const SnapshotContents::Store& store,
                    FunctionRef<void(ConstBytes)> count) {
        const cluster::StoreDirectory directory = directory_of(store);
        directory.create();
        auto& storage = platform_.storage;
        const std::string path = directory.base_path();
        const auto base = storage.exists(path) ? storage.open(path, platform::Access::read_write)
                                               : storage.create(path, {});
        std::string run;
        read_in_order(bucket_, storage, page_names(snapshot, store), [&](ConstBytes content) {
            std::int64_t offset = 0;
            const auto flush = [&] {
                if (!run.empty()) base->write_at(offset, as_bytes(run));
                run.clear();
            };
            for (cluster::PackedReader reader(content, "an object with pages");
                 !reader.rest().empty();) {
                const std::int64_t place =
                    cluster::offset_of_slot(reader.value<cluster::PageAddress>());
                if (place != offset + std::ssize(run)) flush();
                if (run.empty()) offset = place;
                run += as_text(reader.bytes(cluster::kStorePageLength));
            }
            flush();
            count(content);
        });
    }

    void list_recordings(std::int64_t log_id) {
        catalog_.close();
        cluster::RecordingLog log(platform_.storage, directories_.cluster,
                                  cluster::RecordingLog::Open::create_or_read_write, 0);
        const cluster::RecordingLogEntry first =
            entries_.empty() ? cluster::RecordingLogEntry{.leadership_term_id = 0}
                             : entries_.front();
        log.append_term(log_id, first.leadership_term_id, first.term_base_log_position,
                        first.timestamp);
        for (const auto& entry : entries_ | std::views::reverse) {
            log.append_snapshot(entry.recording_id, entry.leadership_term_id,
                                entry.term_base_log_position, entry.log_position, entry.timestamp,
                                entry.service_id);
        }
    }

    const SealedBucket& bucket_;
    const Index& index_;
    platform::Platform platform_;
    cluster::MemberDirectories directories_;
    const cluster::RestoreProgress& progress_;
    archive::Catalog catalog_{{.archive_directory = directories_.archive, .frame_checksums = true},
                              platform_};
    std::vector<cluster::RecordingLogEntry> entries_;
};

}  // namespace

Download download(const SealedBucket& bucket, const Head& head, const platform::Platform& platform,
                  cluster::RestorePoint point, const std::string& directory,
                  const cluster::RestoreProgress& progress) {
    const Index& index = head.index;
    const auto omitted = std::ranges::find_if(index.snapshots, [&](const SnapshotSummary& each) {
        return each.position >= point.before_position || each.time_ms >= point.before_epoch_ms;
    });
    const std::int64_t until =
        omitted == index.snapshots.end() ? head.manifest.log_end : omitted->position;
    Download result{{.cluster = platform::join_path(directory, cluster::kClusterSubdirectory),
                     .archive = platform::join_path(directory, cluster::kArchiveSubdirectory),
                     .parent = directory,
                     .is_single_member = true,
                     .is_download = true},
                    {}};
    // The origin comes last, as the snapshot with the number -1.
    for (auto number = omitted - index.snapshots.begin() - 1; number >= (index.has_origin ? -1 : 0);
         --number) {
        platform.storage.remove_all(directory);
        for (const auto& path : {result.directories.cluster, result.directories.archive})
            platform.storage.create_directories(path, platform::Visibility::shared);
        Downloader downloader(bucket, index, platform, result.directories, progress);
        const std::int64_t from =
            number < 0 ? 0 : index.snapshots[static_cast<std::size_t>(number)].position;
        try {
            if (number >= 0) downloader.copy_snapshot(static_cast<std::size_t>(number));
        } catch (const DamagedObject& damage) {
            result.warnings.push_back(
                fmt::format("the snapshot at position {} cannot be used: {}", from, damage.what()));
            continue;
        }
        const std::int64_t end = index.end_of_range(from);
        std::string& reason = result.directories.cut_short;
        reason = downloader.copy_log(from, std::min(end, until));
        if (reason.empty() && end < until)
            reason = fmt::format("the bucket's log has a gap from position {} on", end);
        return result;
    }
    throw Error(result.warnings.empty()
                    ? "the bucket has nothing to restore before that point. `tern bucket list` "
                      "shows what it has"
                    : result.warnings.front() + ", and no earlier one can replace it");
}

std::vector<std::string> verify_objects(const SealedBucket& bucket, const Head& head,
                                        platform::Storage& storage,
                                        const cluster::RestoreProgress& progress) {
    const Index& index = head.index;
    std::vector<std::string> problems;
    std::vector<std::string> names;
    std::int64_t total = 0;
    for (const SnapshotSummary& snapshot : index.snapshots) {
        total += snapshot.bytes;
        try {
            const SnapshotContents contents = read_contents(bucket, snapshot);
            for (std::size_t i = 0; i < contents.parts.size(); ++i)
                std::ranges::move(part_names(snapshot, contents, i), std::back_inserter(names));
            for (const auto& store : contents.stores)
                std::ranges::move(page_names(snapshot, store), std::back_inserter(names));
        } catch (const DamagedObject& damage) {
            problems.emplace_back(damage.what());
        }
    }
    for (std::int64_t end = -1; const LogRun& run : index.runs) {
        if (run.from <= end) continue;
        end = index.end_of_range(run.from);
        total += end - run.from;
        for (std::int64_t from = run.from; from < end;) {
            LogObjects objects = list_log(bucket, index, from, end);
            std::ranges::move(objects.names, std::back_inserter(names));
            if (!objects.hole.empty()) problems.push_back(objects.hole);
            from = objects.resumes_at;
        }
    }
    std::mutex mutex;
    std::int64_t done = 0;
    platform::in_parallel(storage, kParallelDownloads, names.size(), [&](std::size_t i) {
        try {
            const auto length = std::ssize(bucket.read(names[i]));
            const std::lock_guard lock(mutex);
            progress("verifying", done += length, total);
        } catch (const DamagedObject& damage) {
            const std::lock_guard lock(mutex);
            problems.emplace_back(damage.what());
        }
    });
    std::ranges::sort(problems);
    return problems;
}

}  // namespace tern::node::bucket
