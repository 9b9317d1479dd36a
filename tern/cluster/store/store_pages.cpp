#include "tern/cluster/store/store_pages.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/cluster/store/canonical_pages.hpp"
#include "tern/cluster/store/checkpoint/checkpoint_writer.hpp"

namespace tern::cluster {
namespace {

/// They cover 1 GiB of a store.
constexpr std::size_t kCachedTreeLeaves = 1024;
/// The index of the changed pages may take this part of the cache.
constexpr std::int64_t kIndexDivisor = 4;
/// While the frozen pages fill the cache, new ones get this part of it on top.
constexpr std::int64_t kLeastCacheDivisor = 16;

}  // namespace

StorePages::StorePages(const StorePlace& place)
    : place_(place),
      file_(place, [this](std::uint32_t number, StorePage& into) { read(number, into); }),
      max_index_length_(place.cache_length / kIndexDivisor) {
    if (place.cluster_directory.empty()) return;
    pool_.emplace(StoreDirectory(*place.storage, place.cluster_directory, place.service_id));
    if (place.is_read_only) return;
    pool_->directory().create();
    job_.emplace(*place.storage);
}

void StorePages::load(std::int64_t position, std::uint64_t id) {
    if (!pool_) throw Error("the snapshot's store is in a checkpoint, which this host cannot read");
    const auto found = pool_->directory().find(id);
    latest_ = found.value_or(Checkpoint{position, id});
    try {
        if (!found) throw DamagedPage(pool_->directory(), 0);
        reader_.emplace(*pool_, latest_.root, kCachedTreeLeaves);
        file_.grow(reader_->length());
    } catch (const DamagedPage& damage) {
        fail(damage);
    }
}

void StorePages::read(std::uint32_t number, StorePage& into) {
    if (frozen_ && frozen_->read_written(number, into)) return;
    try {
        reader_ ? reader_->read(number, into) : into.fill(std::byte{});
    } catch (const DamagedPage& damage) {
        // During a long entry, the next checkpoint may have replaced this one. It has the page too.
        const auto next = frozen_ ? pool_->directory().find(next_.id) : std::nullopt;
        if (!next || next->root == reader_->root()) fail(damage);
        reader_.emplace(*pool_, next->root, kCachedTreeLeaves);
        read(number, into);
    }
}

void StorePages::fail(const DamagedPage& damage) const {
    if (!takes_checkpoints()) {
        throw AgentTermination(
            fmt::format("{}. If its member is running, use a copy of its directory", damage.what()),
            false);
    }
    pool_->directory().add(StoreFile::damaged, latest_);
    throw AgentTermination::curable(
        fmt::format("the member must restart: {}. It will check all its pages, and fetch the "
                    "damaged ones from another member. Check the disk",
                    damage.what()));
}

bool StorePages::needs_checkpoint() const noexcept {
    return file_.index_length() > max_index_length_ && takes_checkpoints() && !is_busy_;
}

void StorePages::begin_checkpoint(std::int64_t position, std::uint64_t id) {
    // If this one fails, the next is not due at once.
    max_index_length_ = file_.index_length() + (place_.cache_length / kIndexDivisor);
    next_ = {position, id};
    pool_->directory().remove(StoreFile::failed, next_);
    pool_->directory().add(StoreFile::pending, next_);
    frozen_ = std::make_shared<WorkingFile>(place_);
    frozen_->swap_pages(file_);
    frozen_->grow(file_.size());
    file_.set_cache_length(std::max(place_.cache_length - frozen_->memory_length(),
                                    place_.cache_length / kLeastCacheDivisor));
    is_busy_ = true;
    job_->start([this](const std::atomic<bool>& must_stop) { write_frozen(must_stop); });
}

void StorePages::write_frozen(const std::atomic<bool>& must_stop) {
    const StoreDirectory& directory = pool_->directory();
    CheckpointWriter writer(directory, next_.position, latest_.root);
    for (StorePage page; const std::uint32_t number : frozen_->written_pages()) {
        if (must_stop) return;
        frozen_->read_in_background(number, page);
        if (number == 0) clear_own_counters(page);
        writer.write(number, page);
    }
    next_.root = writer.finish(frozen_->size() / WorkingFile::kPageLength);
    directory.commit(next_);
    directory.remove(StoreFile::pending, next_);
}

bool StorePages::poll() {
    if (!is_busy_) return false;
    try {
        if (job_->is_running()) return true;
    } catch (const DamagedPage& damage) {
        fail(damage);
    } catch (const AgentTermination&) {
        throw;
    } catch (const std::exception& error) {
        thaw();
        throw Error(fmt::format("the store's checkpoint at log position {} has failed: {}",
                                next_.position, error.what()));
    }
    if (!frozen_) {
        file_.set_cache_length(place_.cache_length);
        return is_busy_ = false;
    }
    latest_ = next_;
    reader_.emplace(*pool_, latest_.root, kCachedTreeLeaves);
    max_index_length_ = place_.cache_length / kIndexDivisor;
    // Freeing the pages and their file takes long too.
    job_->start([pages = std::move(frozen_)](const auto& /*must_stop*/) mutable { pages.reset(); });
    return true;
}

/// The consensus module waits for the pending checkpoint, so it must learn of the failure.
void StorePages::thaw() try {
    is_busy_ = false;
    const StoreDirectory& directory = pool_->directory();
    directory.storage().rename(directory.path(StoreFile::pending, next_),
                               directory.path(StoreFile::failed, next_));
    for (StorePage page; const std::uint32_t number : file_.written_pages()) {
        static_cast<void>(file_.read_written(number, page));
        frozen_->write(number * WorkingFile::kPageLength, page);
    }
    file_.swap_pages(*frozen_);
    file_.set_cache_length(place_.cache_length);
    frozen_.reset();
} catch (const std::exception& error) {
    throw AgentTermination::curable(fmt::format(
        "the member must restart: its store has failed after a checkpoint: {}", error.what()));
}

}  // namespace tern::cluster
