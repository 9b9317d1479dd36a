#include "tern/cluster/store/checkpoint/pack_merge.hpp"

#include <algorithm>
#include <exception>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/store/checkpoint/page_pool.hpp"

namespace tern::cluster {
namespace {

class PackMerge {
  public:
    PackMerge(const StoreDirectory& directory, const std::atomic<bool>& must_stop)
        : pool_(directory), must_stop_(must_stop) {
        for (const Checkpoint& checkpoint : directory.list(StoreFile::checkpoint))
            checkpoints_.emplace_back(pool_, checkpoint.root);
        if (planted(Fault::merge_ignores_old_snapshots) && checkpoints_.size() > 1)
            checkpoints_.erase(checkpoints_.begin());
    }

    /// A pack with a damaged index stays until a scrub has shown that nothing needs it.
    void merge(const Checkpoint& name, std::int64_t reserve) {
        const StoreDirectory& directory = pool_.directory();
        const auto pack = directory.storage().open(directory.path(StoreFile::pack, name),
                                                   platform::Access::read_write);
        const auto index = PackIndex::read(*pack);
        if (!index) return;
        open_base();
        check_space(*index, reserve);
        bool is_needed = false;
        for (const PackIndex::Run& run : index->runs()) {
            for (std::uint32_t i = 0; i < run.count; ++i) {
                if (must_stop_) return;
                StorePage page{};
                pack->read_at(offset_of_slot(run.slot + i), page);
                if (!move_to_base(run.address + i, page)) is_needed = true;
            }
        }
        if (is_needed) return;
        if (!planted(Fault::merge_not_synced)) base_->sync(true);
        directory.remove(StoreFile::pack, name);
        directory.sync();
        // Readers may still have the file open, and must not be the ones who wait for its blocks.
        constexpr std::int64_t kFreedAtOnce = 16 << 20;
        for (std::int64_t size = pack->size(); size > 0;)
            pack->truncate(size = must_stop_ ? 0 : std::max<std::int64_t>(size - kFreedAtOnce, 0));
    }

  private:
    void open_base() {
        if (base_) return;
        auto& storage = pool_.directory().storage();
        const std::string path = pool_.directory().base_path();
        base_ = storage.exists(path) ? storage.open(path, platform::Access::read_write)
                                     : storage.create(path, {});
        pool_.directory().sync();
    }

    void check_space(const PackIndex& index, std::int64_t reserve) const {
        const std::int64_t size = base_->size();
        std::int64_t growth = 0;
        for (const PackIndex::Run& run : index.runs()) {
            const std::int64_t length = offset_of_slot(run.count);
            growth +=
                std::clamp<std::int64_t>(offset_of_slot(run.address) + length - size, 0, length);
        }
        const StoreDirectory& directory = pool_.directory();
        if (growth > 0 && directory.storage().free_space(directory.path()) - growth < reserve)
            throw Error(directory.path() + " has too little free space for a merge");
    }

    /// Returns false if the page is needed, and so is the one that has its place.
    bool move_to_base(PageAddress address, const StorePage& page) {
        const auto users = [&](const PageHash& hash) -> std::ptrdiff_t {
            if (hash == kZeroPageHash) return 0;
            return std::ranges::count(
                checkpoints_, hash, [&](CheckpointReader& each) { return each.hash_at(address); });
        };
        const PageHash hash = hash_page(page);
        const std::ptrdiff_t count = users(hash);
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

    PagePool pool_;
    const std::atomic<bool>& must_stop_;
    std::vector<CheckpointReader> checkpoints_;
    std::unique_ptr<platform::File> base_;
    std::uint32_t written_ = 0;
};

}  // namespace

void merge_packs(const StoreDirectory& directory, std::int64_t keep_from, std::int64_t reserve,
                 const std::atomic<bool>& must_stop) {
    // Without this checkpoint, every page could seem unneeded.
    const auto kept = directory.list(StoreFile::checkpoint);
    if (kept.empty() || kept.back().position < keep_from) return;
    for (const StoreFile kind : {StoreFile::checkpoint, StoreFile::failed}) {
        for (const Checkpoint& name : directory.list(kind)) {
            if (name.position < keep_from) directory.remove(kind, name);
        }
    }
    directory.sync();
    PackMerge merge(directory, must_stop);
    std::exception_ptr failure;
    for (const Checkpoint& pack : directory.list(StoreFile::pack)) {
        try {
            if (pack.position <= keep_from && !must_stop) merge.merge(pack, reserve);
        } catch (const Error&) {
            if (!failure) failure = std::current_exception();
        }
    }
    if (failure) std::rethrow_exception(failure);
}

}  // namespace tern::cluster
