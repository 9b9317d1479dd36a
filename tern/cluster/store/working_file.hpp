#pragma once
// A file that lasts as long as this object, with its latest writes in memory. It is never synced,
// because a restart rebuilds the store from a snapshot and the log. Each page on disk has a
// checksum in memory.
//
// After an exception, its content is undefined. Thread safety: none.

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/cluster/store/store_place.hpp"
#include "tern/platform/storage.hpp"

namespace tern::cluster {

class WorkingFile {
  public:
    static constexpr std::int64_t kPageLength = 4096;

    /// The file on disk is created when the cache first overflows.
    explicit WorkingFile(StorePlace place) : place_(std::move(place)) {}

    [[nodiscard]] std::int64_t size() const noexcept { return size_; }
    /// Bytes that were never written are zero. Throws AgentTermination for a damaged page.
    void read(std::int64_t offset, Bytes into);
    void write(std::int64_t offset, ConstBytes from);
    /// It only shortens the file.
    void truncate(std::int64_t size);

  private:
    using Page = std::array<std::byte, kPageLength>;
    static constexpr std::uint32_t kNone = UINT32_MAX;
    static constexpr std::size_t kMinSlots = 4;

    struct PageState {
        std::uint32_t slot = kNone;
        std::uint32_t checksum = 0;  ///< 0 unless the page is on disk
    };
    struct Slot {
        std::unique_ptr<Page> bytes;
        std::uint32_t page = kNone;
        bool is_recent = false;
    };

    void read_uncached(std::size_t page, Bytes into);
    Page& cache(std::size_t page, bool needs_content);
    std::size_t free_slot();
    void write_back(Slot& slot);

    StorePlace place_;
    std::unique_ptr<platform::File> file_;
    std::int64_t size_ = 0;
    std::deque<PageState> pages_;  // Its memory counts as part of the cache.
    std::vector<Slot> slots_;
    std::size_t hand_ = 0;  // the next candidate for eviction
};

}  // namespace tern::cluster
