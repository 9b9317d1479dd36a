#include "tern/cluster/store/store_pages.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "tern/cluster/store/canonical_pages.hpp"
#include "tern/cluster/store/checkpoint/checkpoint_writer.hpp"

namespace tern::cluster {
namespace {

/// The hashes may take this part of the cache. With the default cache, they cover 5 GB of a store.
constexpr std::int64_t kTreeDivisor = 4;
/// This part of the cache is kept for the pages that change while frozen ones fill the rest.
constexpr std::int64_t kLeastCacheDivisor = 16;

}  // namespace

StorePages::StorePages(const StorePlace& place)
    : place_(place),
      file_(place, [this](std::uint32_t number, StorePage& into) { read(number, into); }) {
    if (place.cluster_directory.empty()) return;
    pool_.emplace(StoreDirectory(*place.storage, place.cluster_directory, place.service_id));
    if (place.is_read_only) return;
    pool_->directory().create();
    job_.emplace(*place.storage, StoreJob::Priority::normal);
    if (place.clock != nullptr)
        file_.sync_with(write_behind_.emplace(*place.storage, *place.clock));
}

void StorePages::load(std::int64_t position, std::uint64_t id) {
    if (!pool_) throw Error("the snapshot's store is in a checkpoint, which this host cannot read");
    const auto found = pool_->directory().find(id);
    latest_ = found.value_or(Checkpoint{position, id});
    try {
        if (!found) throw DamagedPage(pool_->directory(), 0);
        read_from(latest_.root);
        file_.grow(reader_->length());
        share_cache();
    } catch (const DamagedPage& damage) {
        fail(damage);
    }
}

void StorePages::read_from(const PageHash& root) {
    recent_.clear();
    if (reader_) return reader_->change_root(root);
    // A quarter of this memory is for the upper levels.
    const auto nodes = static_cast<std::size_t>(max_tree_length() / WorkingFile::kPageLength);
    reader_.emplace(*pool_, root, std::max<std::size_t>(nodes * 3 / 4, 1));
}

std::int64_t StorePages::max_tree_length() const noexcept {
    return place_.cache_length / kTreeDivisor;
}

void StorePages::read(std::uint32_t number, StorePage& into) {
    for (const Frozen& each : frozen_ | std::views::reverse) {
        if (each.pages->read_written(number, into)) return;
    }
    if (!reader_) return into.fill(std::byte{});
    if (const StorePage* const recent = recent_.find(number)) {
        into = *recent;
        return;
    }
    try {
        reader_->read(number, into);
        recent_.add(number, into);
    } catch (const DamagedPage& damage) {
        // During a long entry, the next checkpoint may have replaced this one. It has the page too.
        const auto next =
            frozen_.empty() ? std::nullopt : pool_->directory().find(frozen_.front().checkpoint.id);
        if (!next || next->root == reader_->root()) fail(damage);
        read_from(next->root);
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

void StorePages::begin_checkpoint(std::int64_t position, std::uint64_t id) {
    const Checkpoint name{position, id};
    pool_->directory().remove(StoreFile::failed, name);
    pool_->directory().add(StoreFile::pending, name);
    WorkingFile& pages =
        *frozen_.emplace_back(Frozen{std::make_shared<WorkingFile>(place_), name}).pages;
    pages.swap_pages(file_);
    pages.grow(file_.size());
    share_cache();
    if (running_ != Job::none) return;
    running_ = Job::waiting;
    if (pages.memory_length() <= kPagesPerSync * WorkingFile::kPageLength) begin_writing();
}

void StorePages::share_cache() noexcept {
    const std::int64_t tree_length =
        file_.size() / WorkingFile::kPageLength * std::int64_t{sizeof(PageHash)};
    std::int64_t length = place_.cache_length - std::min(tree_length, max_tree_length());
    const std::int64_t least = place_.cache_length / kLeastCacheDivisor;
    if (frozen_.empty()) length -= least;
    for (const Frozen& each : frozen_) length -= each.pages->memory_length();
    file_.set_cache_length(std::max(length, least));
}

void StorePages::begin_writing() {
    running_ = Job::writing;
    job_->start([this, first = &frozen_.front()](const std::atomic<bool>& must_stop) {
        write(*first, must_stop);
    });
}

void StorePages::write(Frozen& frozen, const std::atomic<bool>& must_stop) const {
    const StoreDirectory& directory = pool_->directory();
    CheckpointWriter writer(directory, frozen.checkpoint.position, latest_.root);
    StorePage page;
    frozen.pages->for_each_written([&](std::uint32_t number) {
        if (must_stop) return;
        frozen.pages->read_in_background(number, page);
        if (number == 0) clear_own_counters(page);
        writer.write(number, page);
    });
    if (must_stop) return;
    frozen.checkpoint.root = writer.finish(frozen.pages->size() / WorkingFile::kPageLength);
    directory.commit(frozen.checkpoint);
    directory.remove(StoreFile::pending, frozen.checkpoint);
}

bool StorePages::poll() {
    if (running_ == Job::none) return false;
    if (running_ == Job::waiting) begin_writing();
    try {
        if (job_->is_running()) return true;
    } catch (const DamagedPage& damage) {
        fail(damage);
    } catch (const AgentTermination&) {
        throw;
    } catch (const std::exception& error) {
        const std::int64_t position = frozen_.front().checkpoint.position;
        thaw();
        throw Error(fmt::format("the store's checkpoint at log position {} has failed: {}",
                                position, error.what()));
    }
    if (std::exchange(running_, Job::none) == Job::freeing) {
        share_cache();
        if (!frozen_.empty()) begin_writing();
        return !frozen_.empty();
    }
    latest_ = frozen_.front().checkpoint;
    read_from(latest_.root);
    // Freeing the pages and their file takes long too.
    auto pages = std::move(frozen_.front().pages);
    frozen_.pop_front();
    running_ = Job::freeing;
    job_->start([pages = std::move(pages)](const auto& must_stop) mutable {
        while (!must_stop && pages->free_part()) {
        }
        pages.reset();
    });
    return true;
}

/// The consensus module waits for the pending checkpoints, so it must learn of the failure.
void StorePages::thaw() try {
    running_ = Job::none;
    const StoreDirectory& directory = pool_->directory();
    WorkingFile& oldest = *frozen_.front().pages;
    const auto add_to_oldest = [&](const WorkingFile& later) {
        later.for_each_written([&](std::uint32_t number) {
            StorePage page;
            static_cast<void>(later.read_written(number, page));
            oldest.write(number * WorkingFile::kPageLength, page);
        });
    };
    for (const Frozen& each : frozen_) {
        directory.storage().rename(directory.path(StoreFile::pending, each.checkpoint),
                                   directory.path(StoreFile::failed, each.checkpoint));
        if (each.pages.get() != &oldest) add_to_oldest(*each.pages);
    }
    add_to_oldest(file_);
    file_.swap_pages(oldest);
    frozen_.clear();
    share_cache();
} catch (const std::exception& error) {
    throw AgentTermination::curable(fmt::format(
        "the member must restart: its store has failed after a checkpoint: {}", error.what()));
}

}  // namespace tern::cluster
