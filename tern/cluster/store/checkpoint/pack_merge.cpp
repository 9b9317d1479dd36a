#include "tern/cluster/store/checkpoint/pack_merge.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

bool PackMerge::run(const std::atomic<bool>& must_pause, const std::atomic<bool>& is_paced) {
    if (!std::exchange(has_begun_, true)) begin();
    const std::uint32_t batch = written_ / kPagesPerSync;
    const auto must_return = [&] {
        return must_pause || (is_paced && written_ / kPagesPerSync != batch);
    };
    while (!packs_.empty()) {
        if (must_return()) return false;
        try {
            if (step(packs_.front())) continue;
        } catch (const Error&) {
            if (!failure_) failure_ = std::current_exception();
        }
        source_.reset();
        packs_.pop_front();
    }
    if (failure_) std::rethrow_exception(failure_);
    return !clears_base_ || clear_base(must_return);
}

/// A page of zeros is never stored, so nothing else replaces its previous version.
bool PackMerge::clear_base(FunctionRef<bool()> must_return) {
    const StoreDirectory& directory = pool_.directory();
    if (checkpoints_.empty() || !directory.storage().exists(directory.base_path())) return true;
    if (!base_)
        base_ = directory.storage().open(directory.base_path(), platform::Access::read_write);
    for (const std::int64_t size = base_->size(); offset_of_slot(next_to_clear_) < size;
         ++next_to_clear_) {
        if (must_return()) return false;
        if (checkpoints_.front().hash_at(next_to_clear_) != kZeroPageHash) continue;
        StorePage page{};
        base_->read_at(offset_of_slot(next_to_clear_), page);
        const PageHash hash = hash_page(page);
        if (hash == kZeroPageHash || std::ranges::count(needed_hashes(next_to_clear_), hash) > 0)
            continue;
        base_->write_at(offset_of_slot(next_to_clear_), StorePage{});
        if (++written_ % kPagesPerSync == 0) base_->sync(false);
    }
    base_->sync(true);
    return true;
}

void PackMerge::begin() {
    const StoreDirectory& directory = pool_.directory();
    // Without this checkpoint, every page could seem unneeded.
    const auto kept = directory.list(StoreFile::checkpoint);
    if (kept.empty() || kept.back().position < keep_from_) return;
    for (const StoreFile kind : {StoreFile::checkpoint, StoreFile::failed}) {
        for (const Checkpoint& name : directory.list(kind)) {
            if (name.position < keep_from_) directory.remove(kind, name);
        }
    }
    directory.sync();
    for (const Checkpoint& checkpoint : directory.list(StoreFile::checkpoint))
        checkpoints_.emplace_back(pool_, checkpoint);
    if (planted(Fault::merge_ignores_old_snapshots) && checkpoints_.size() > 1)
        checkpoints_.erase(checkpoints_.begin());
    for (const Checkpoint& pack : directory.list(StoreFile::pack)) {
        if (pack.position <= keep_from_) packs_.push_back(pack);
    }
}

/// Returns false when nothing more can be done with the pack.
bool PackMerge::step(const Checkpoint& pack) {
    if (!source_) return open(pack);
    Source& source = *source_;
    if (source.run < source.index.runs().size()) {
        const PackIndex::Run& run = source.index.runs()[source.run];
        StorePage page{};
        source.file->read_at(offset_of_slot(run.slot + source.page), page);
        if (!move_to_base(run.address + source.page, page)) source.is_needed = true;
        if (++source.page >= run.count) {
            ++source.run;
            source.page = 0;
        }
        return true;
    }
    if (source.is_needed) return false;
    if (!std::exchange(source.is_deleted, true)) {
        if (!planted(Fault::merge_not_synced)) base_->sync(true);
        pool_.directory().remove(StoreFile::pack, pack);
        pool_.directory().sync();
    }
    // Readers may still have the file open, and must not be the ones who wait for its blocks.
    return free_end_of(*source.file);
}

/// A pack with a damaged index stays until a scrub has shown that nothing needs it.
bool PackMerge::open(const Checkpoint& pack) {
    const StoreDirectory& directory = pool_.directory();
    auto& storage = directory.storage();
    auto file = storage.open(directory.path(StoreFile::pack, pack), platform::Access::read_write);
    auto index = PackIndex::read(*file);
    if (!index) return false;
    if (!base_) {
        const std::string path = directory.base_path();
        auto base = storage.exists(path) ? storage.open(path, platform::Access::read_write)
                                         : storage.create(path, {});
        directory.sync();
        base_ = std::move(base);
    }
    check_space(*index);
    source_ = Source{std::move(file), std::move(*index)};
    return true;
}

void PackMerge::check_space(const PackIndex& index) const {
    const std::int64_t size = base_->size();
    std::int64_t growth = 0;
    for (const PackIndex::Run& run : index.runs()) {
        const std::int64_t length = offset_of_slot(run.count);
        growth += std::clamp<std::int64_t>(offset_of_slot(run.address) + length - size, 0, length);
    }
    const StoreDirectory& directory = pool_.directory();
    if (growth > 0 && directory.storage().free_space(directory.path()) - growth < reserve_)
        throw Error(directory.path() + " has too little free space for a merge");
}

/// The hash that each checkpoint has at this address. A node that they share is read only once.
std::vector<PageHash> PackMerge::needed_hashes(PageAddress address) {
    const PageAddress parent = TreePlace::parent_of(address);
    std::vector<PageHash> hashes;
    for (std::optional<PageHash> previous; CheckpointReader & each : checkpoints_) {
        const PageHash node = each.hash_at(parent);
        const bool is_shared = std::exchange(previous, node) == node;
        hashes.push_back(is_shared ? hashes.back() : each.hash_at(address));
    }
    return hashes;
}

/// Returns false if the page is needed, and so is the one that has its place.
bool PackMerge::move_to_base(PageAddress address, const StorePage& page) {
    const auto users = [needed = needed_hashes(address)](const PageHash& hash) -> std::ptrdiff_t {
        return hash == kZeroPageHash ? 0 : std::ranges::count(needed, hash);
    };
    const std::ptrdiff_t count = users(hash_page(page));
    if (count == 0) return true;
    if (count < std::ssize(checkpoints_)) {
        StorePage present{};
        base_->read_at(offset_of_slot(address), present);
        if (present != page && users(hash_page(present)) > 0) return false;
    }
    base_->write_at(offset_of_slot(address), page);
    if (++written_ % kPagesPerSync == 0) base_->sync(false);
    return true;
}

}  // namespace tern::cluster
