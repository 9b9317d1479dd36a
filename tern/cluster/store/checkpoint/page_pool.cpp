#include "tern/cluster/store/checkpoint/page_pool.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <ranges>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

DamagedPage::DamagedPage(const StoreDirectory& directory, PageAddress address)
    : Error(fmt::format("page {} of the store in {} is damaged or missing", address,
                        directory.path())) {}

void PagePool::refresh() {
    std::vector<Pack> old = std::exchange(packs_, {});
    const auto names = directory_.list(StoreFile::pack);
    for (const Checkpoint& name : names | std::views::reverse) {
        const auto known = std::ranges::find(old, name, &Pack::name);
        Pack& pack = packs_.emplace_back(Pack{name});
        if (known != old.end() && known->file && !known->was_closed && known->file->size() > 0) {
            pack = std::move(*known);
            continue;
        }
        try {
            if (auto* const file = open(pack)) pack.index = PackIndex::read(*file);
        } catch (const platform::StorageError& error) {
            if (error.code() != EIO) throw;
        }
    }
    auto& storage = directory_.storage();
    if (!base_ && storage.exists(directory_.base_path()))
        base_ = storage.open(directory_.base_path(), platform::Access::read_only);
    is_stale_ = false;
}

platform::File* PagePool::open(Pack& pack) {
    if (pack.file) return pack.file.get();
    const auto is_open = [](const Pack& each) { return each.file != nullptr; };
    if (std::ranges::count_if(packs_, is_open) >= kMaxOpenPacks) {
        Pack& oldest = *std::ranges::find_if(packs_ | std::views::reverse, is_open);
        oldest.file.reset();
        oldest.was_closed = true;
    }
    try {
        pack.file = directory_.storage().open(directory_.path(StoreFile::pack, pack.name),
                                              platform::Access::read_only);
    } catch (const platform::StorageError& error) {
        if (error.code() != ENOENT) throw;
    }
    return pack.file.get();
}

bool PagePool::find(const PageReference& wanted, StorePage& into, std::int64_t position) {
    if (wanted.hash == kZeroPageHash) {
        into.fill(std::byte{});
        return true;
    }
    if (is_stale_) refresh();
    if (search(wanted, into, position)) return true;
    if (!is_stale_) return false;
    refresh();
    return search(wanted, into, INT64_MAX);
}

/// A merge writes a page to the base file before it deletes the pack, so a search cannot miss the
/// page if that file comes last.
bool PagePool::search(const PageReference& wanted, StorePage& into, std::int64_t position) {
    const auto has_page = [&](platform::File* file, std::uint32_t slot) {
        try {
            if (file != nullptr && file->read_at(offset_of_slot(slot), into) == into.size())
                return hash_page(into) == wanted.hash || planted(Fault::checkpoint_pages_unchecked);
        } catch (const platform::StorageError& error) {
            if (error.code() != EIO) throw;
            return false;
        }
        is_stale_ = is_stale_ || file != base_.get() || file == nullptr;  // It has been merged.
        return false;
    };
    const auto is_in = [&](Pack& pack) {
        const auto slot = pack.index ? pack.index->slot_of(wanted.address) : std::nullopt;
        return slot && has_page(open(pack), *slot);
    };
    const auto earlier = std::ranges::find_if(
        packs_, [&](const Pack& pack) { return pack.name.position <= position; });
    return std::any_of(earlier, packs_.end(), is_in) ||
           (base_ && has_page(base_.get(), wanted.address)) ||
           std::any_of(packs_.begin(), earlier, is_in);
}

void PagePool::read(const PageReference& wanted, StorePage& into, std::int64_t position) {
    if (find(wanted, into, position)) return;
    is_stale_ = true;
    if (!find(wanted, into)) throw DamagedPage(directory_, wanted.address);
}

std::vector<Checkpoint> PagePool::unreadable_packs() const {
    std::vector<Checkpoint> names;
    for (const Pack& pack : packs_) {
        if (!pack.index) names.push_back(pack.name);
    }
    return names;
}

CheckpointReader::CheckpointReader(PagePool& pool, const PageHash& root, std::size_t cached_leaves)
    : pool_(&pool), root_(root) {
    for (auto& level : cache_) {
        level.resize(cached_leaves);
        cached_leaves = std::max<std::size_t>(cached_leaves / 4, 1);
    }
}

const StorePage& CheckpointReader::node(TreePlace place, const PageHash& hash) {
    auto& level = cache_.at(static_cast<std::size_t>(place.level - 1));
    auto& cached = level[place.address / TreePlace::span(place.level) % level.size()];
    if (!cached || cached->hash != hash) {
        auto fresh = cached ? std::move(cached) : std::make_unique<Node>();
        pool_->read({place.address, fresh->hash = hash}, fresh->page, position_);
        cached = std::move(fresh);
    }
    return cached->page;
}

std::int64_t CheckpointReader::page_count() {
    return std::clamp<std::int64_t>(load<std::int64_t>(node({}, root_).data() + kPageCountOffset),
                                    0, TreePlace::kMaxPages);
}

PageHash CheckpointReader::hash_at(PageAddress address) {
    PageHash hash = root_;
    for (TreePlace place; place.address != address && hash != kZeroPageHash;) {
        const std::uint32_t index = place.index_towards(address);
        hash = child_hash(node(place, hash), index);
        place = place.child(index);
    }
    return hash;
}

void CheckpointReader::read(std::uint32_t number, StorePage& into) {
    const PageAddress address = TreePlace::address_of_page(number);
    pool_->read({address, hash_at(address)}, into, position_);
}

}  // namespace tern::cluster
