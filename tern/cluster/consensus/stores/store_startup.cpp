#include "tern/cluster/consensus/stores/store_startup.hpp"

#include <fmt/format.h>

#include "tern/base/duration.hpp"

namespace tern::cluster {

std::optional<StoreDirectory> StoreStartup::find_marked() const {
    for (const auto& each :
         StoreDirectory::all(replica_.platform.storage, replica_.files.directory())) {
        if (!each.list(StoreFile::damaged).empty()) return each;
    }
    return std::nullopt;
}

bool StoreStartup::verify() try {
    const auto directory = copy_ ? copy_->directory() : find_marked();
    if (!directory) return true;
    if (!read_latest(*directory)) return false;
    replica_.platform.clock.wake_by(replica_.now_ns());
    copy_.reset();
    directory->remove_all(StoreFile::damaged);
    directory->sync();
    return false;
} catch (const platform::StorageError& failure) {
    copy_.reset();
    throw DamagedData(fmt::format("the store cannot be repaired: {}", failure.what()));
} catch (const DamagedPage& damage) {
    copy_.reset();
    throw DamagedData(
        replica_.members().size() > 1
            ? damage.what()
            : fmt::format("{}. Run `tern restore` on this directory, which looks for an intact "
                          "snapshot, or on a backup",
                          damage.what()));
}

bool StoreStartup::read_latest(const StoreDirectory& directory) {
    constexpr int kPagesPerPoll = 256;
    if (!copy_) {
        const std::int64_t position = replica_.latest_snapshot_position();
        // A snapshot that has seeded the cluster is listed at 0, but still has its old position.
        for (const Checkpoint& mark : directory.list(StoreFile::damaged)) {
            if ((mark.position == position || position == 0) && !directory.find(mark.id))
                throw DamagedPage(directory, 0);
        }
        const auto latest = directory.at(StoreFile::checkpoint, position);
        if (!latest) return true;
        copy_.emplace(directory, *latest);
        fetch_.emplace(replica_.platform.clock, pages_.source(-1));
    }
    if (fetch_->poll(*copy_, kPagesPerPoll) > 0) replica_.platform.clock.wake_by(replica_.now_ns());
    if (replica_.now_ns() >= next_report_ns_) {
        next_report_ns_ = replica_.now_ns() + kNanosPerSecond;
        replica_.notify(fmt::format("checking the store in {} for damage: {} MiB so far",
                                    directory.path(), copy_->read_bytes() >> 20));
    }
    if (!copy_->is_complete()) return false;
    copy_->commit();
    replica_.notify(fmt::format("the store in {} is intact again: {} KiB fetched", directory.path(),
                                copy_->supplied_bytes() >> 10));
    return true;
}

void StoreStartup::remove_leftovers() const {
    for (const auto& each :
         StoreDirectory::all(replica_.platform.storage, replica_.files.directory())) {
        for (const StoreFile kind : {StoreFile::open_pack, StoreFile::pending, StoreFile::failed})
            each.remove_all(kind);
        for (const Checkpoint& checkpoint : each.list(StoreFile::checkpoint)) {
            if (!replica_.files.lists_snapshot(checkpoint.position))
                each.remove(StoreFile::checkpoint, checkpoint);
        }
    }
}

void StoreStartup::remove_stores() const {
    auto& storage = replica_.platform.storage;
    for (const auto& each : StoreDirectory::all(storage, replica_.files.directory())) {
        // A checkpoint's file vouches for its pages, so it goes first.
        each.remove_all(StoreFile::checkpoint);
        each.sync();
        storage.remove_all(each.path());
    }
}

}  // namespace tern::cluster
