#pragma once
// A pack is a file with some pages of a store, and an index of their addresses (STO-6). It never
// changes once it has its name.
//
// Errors: StorageError. Thread safety: none.

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "tern/cluster/store/checkpoint/page_tree.hpp"
#include "tern/cluster/store/checkpoint/store_directory.hpp"

namespace tern::cluster {

/// Whoever writes many pages syncs after this many, so that the log's syncs never wait for more.
inline constexpr std::uint32_t kPagesPerSync = 64;

/// Frees the end of a file that is no longer needed, and returns whether any of it is left. A file
/// system that discards freed blocks would stall the log if it got those of a large file at once.
[[nodiscard]] bool free_end_of(platform::File& file);

class PackIndex {
  public:
    /// Pages that follow each other, both in the file and by their addresses.
    struct Run {
        PageAddress address = 0;
        std::uint32_t count = 0;
        std::uint32_t slot = 0;  ///< where the first is in the file, in pages
    };

    /// Returns nothing if the index is damaged. Throws Error for a later format.
    [[nodiscard]] static std::optional<PackIndex> read(platform::File& file);

    /// In the order of their addresses.
    [[nodiscard]] const std::vector<Run>& runs() const { return runs_; }
    [[nodiscard]] std::optional<std::uint32_t> slot_of(PageAddress address) const;

  private:
    std::vector<Run> runs_;
};

[[nodiscard]] inline std::int64_t offset_of_slot(std::uint32_t slot) {
    return std::int64_t{slot} * std::int64_t{kStorePageLength};
}

class PackWriter {
  public:
    /// The pack is kept at least as long as the checkpoints before this position.
    PackWriter(StoreDirectory directory, std::int64_t position)
        : directory_(std::move(directory)), position_(position) {}
    /// Deletes the pages that were appended since the last seal().
    ~PackWriter();
    PackWriter(const PackWriter&) = delete;
    PackWriter& operator=(const PackWriter&) = delete;

    /// An address may occur only once in a pack.
    void append(PageAddress address, const StorePage& page);
    /// Makes the pages durable, and visible to readers. Further pages begin another pack.
    void seal();
    [[nodiscard]] std::uint32_t page_count() const { return page_count_; }

  private:
    void flush();

    StoreDirectory directory_;
    std::int64_t position_;
    Checkpoint name_;
    std::unique_ptr<platform::File> file_;
    std::vector<std::byte> buffer_;
    std::int64_t length_ = 0;
    std::vector<PackIndex::Run> runs_;
    std::uint32_t page_count_ = 0;
    bool has_failed_ = false;  // After a failed sync, a later one proves nothing.
};

}  // namespace tern::cluster
