#pragma once
// A file that lasts as long as this object, with its latest writes in memory. It need not be
// durable, because a restart rebuilds the store from a snapshot and the log. Each page on disk has
// a checksum, which is in memory until the index outgrows its part of the cache.
//
// After an exception, its content is undefined. Thread safety: its owner's thread. While nobody
// changes it, one other thread may call for_each_written() and read_in_background().

#include <bitset>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <memory_resource>
#include <optional>
#include <unordered_map>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/base/function_ref.hpp"
#include "tern/cluster/store/checkpoint/page_hash.hpp"
#include "tern/cluster/store/store_place.hpp"
#include "tern/platform/storage.hpp"

namespace tern::cluster {

class WriteBehind;

class WorkingFile {
  public:
    static constexpr std::int64_t kPageLength = kStorePageLength;
    using Source = std::function<void(std::uint32_t number, StorePage& into)>;

    /// The file on disk is created when the cache first overflows. Pages that were never written
    /// come from `source`, or else are zero.
    explicit WorkingFile(StorePlace place, Source source = {})
        : place_(std::move(place)), source_(std::move(source)) {}

    /// Call it before the first write. The file is otherwise never synced.
    void sync_with(WriteBehind& write_behind) noexcept { write_behind_ = &write_behind; }

    [[nodiscard]] std::int64_t size() const noexcept { return size_; }
    /// Throws AgentTermination for a damaged page.
    void read(std::int64_t offset, Bytes into) const;
    void write(std::int64_t offset, ConstBytes from);
    /// A page beyond the end is zero.
    void read_page_or_zeros(std::uint32_t number, StorePage& into) const {
        number* kPageLength < size_ ? read_page(number, into) : into.fill(std::byte{});
    }
    /// The same without a copy, if the page is in memory. The result lasts until the next write.
    [[nodiscard]] const StorePage& view(std::uint32_t number, StorePage& spare) const;
    /// Lets the caller write the page in place, until the file's next use.
    [[nodiscard]] StorePage& edit(std::uint32_t number);
    /// The observer gets the number of each page that is about to be written. It may be empty.
    void before_write(std::function<void(std::uint32_t)> observer) noexcept {
        before_write_ = std::move(observer);
    }
    /// It only shortens the file, and must keep all that comes from the source.
    void truncate(std::int64_t size);
    void grow(std::int64_t size) noexcept { size_ = size; }

    /// Passes on the numbers of the pages that were written, in order.
    void for_each_written(FunctionRef<void(std::uint32_t)> action) const;
    /// Returns false if the page was never written.
    [[nodiscard]] bool read_written(std::uint32_t number, StorePage& into) const {
        return read_stored(own_->file.get(), number, into);
    }
    /// The page must have been written.
    void read_in_background(std::uint32_t number, StorePage& into) const {
        read_stored(own_->background_file.get(), number, into);
    }
    /// Frees a part of the file on disk, and returns whether any is left. No page may be read or
    /// written afterwards.
    [[nodiscard]] bool free_part() noexcept;
    /// Exchanges the pages that were written with those of another file.
    void swap_pages(WorkingFile& other) noexcept { std::swap(own_, other.own_); }

    /// The memory of its index and its cached pages.
    [[nodiscard]] std::int64_t memory_length() const noexcept;
    void set_cache_length(std::int64_t length) noexcept { place_.cache_length = length; }

  private:
    static constexpr std::uint32_t kNone = UINT32_MAX;
    static constexpr std::size_t kMinSlots = 4;

    struct PageState {
        std::uint32_t slot = kNone;
        std::uint32_t block = kNone;  ///< its place in the file on disk
        std::uint32_t checksum = 0;
    };
    /// What the index has on disk for a page.
    struct Entry {
        std::uint32_t block = 0;
        std::uint32_t checksum = 0;
    };
    static constexpr std::uint32_t kEntriesPerBlock = kPageLength / sizeof(Entry);
    /// A block of the file that has the entries of consecutive pages.
    struct IndexBlock {
        std::uint32_t block = kNone;
        std::bitset<kEntriesPerBlock> has_entry;

        [[nodiscard]] std::int64_t offset_of(std::uint32_t number) const {
            return (block * kPageLength) +
                   (number % kEntriesPerBlock * std::int64_t{sizeof(Entry)});
        }
    };
    struct Slot {
        std::unique_ptr<StorePage> bytes;
        std::uint32_t page = kNone;
        bool is_recent = false;
    };
    struct Pages {
        /// On the heap, each state would lie between two pages, and so miss the CPU's caches.
        std::pmr::unsynchronized_pool_resource state_pool;
        std::pmr::unordered_map<std::uint32_t, PageState> states{&state_pool};
        std::map<std::uint32_t, IndexBlock> index_blocks;  ///< for the pages that have no state
        std::vector<Slot> slots;
        std::size_t hand = 0;  // the next candidate for eviction
        std::unique_ptr<platform::File> file;
        std::unique_ptr<platform::File> background_file;  ///< the same, for the other thread
        std::shared_ptr<platform::File> synced_file;      ///< the same, for WriteBehind
        std::uint32_t block_count = 0;
        std::vector<std::uint32_t> free_blocks;
    };

    [[nodiscard]] std::int64_t index_length() const noexcept;
    [[nodiscard]] std::optional<PageState> find(platform::File* file, std::uint32_t number) const;
    /// Brings a page's entry back into memory, if it is on disk.
    void recall_entry(std::uint32_t number);
    void spill_entry(std::uint32_t number, const PageState& state);
    [[nodiscard]] std::uint32_t take_block();
    bool read_stored(platform::File* file, std::uint32_t number, StorePage& into) const;
    void read_page(std::uint32_t number, StorePage& into) const;
    StorePage& cache(std::uint32_t number, bool needs_content);
    std::size_t free_slot();
    void write_back(Slot& slot);
    void release_blocks();

    StorePlace place_;
    Source source_;
    std::function<void(std::uint32_t)> before_write_;
    WriteBehind* write_behind_ = nullptr;
    std::int64_t size_ = 0;
    std::unique_ptr<Pages> own_ = std::make_unique<Pages>();
};

}  // namespace tern::cluster
