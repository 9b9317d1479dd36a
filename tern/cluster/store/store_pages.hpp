#pragma once
// The pages of a running store: its latest checkpoint, and a working file with those that have
// changed since. A new checkpoint freezes the changed pages, and another thread writes them
// (STO-5).
//
// Its functions throw AgentTermination if a page is damaged. Thread safety: the service's thread.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "tern/cluster/store/checkpoint/page_pool.hpp"
#include "tern/cluster/store/checkpoint/store_job.hpp"
#include "tern/cluster/store/recent_pages.hpp"
#include "tern/cluster/store/working_file.hpp"
#include "tern/cluster/store/write_behind.hpp"

namespace tern::cluster {

class StorePages {
  public:
    explicit StorePages(const StorePlace& place);
    StorePages(const StorePages&) = delete;
    StorePages& operator=(const StorePages&) = delete;

    [[nodiscard]] WorkingFile& file() noexcept { return file_; }
    /// Starts from the checkpoint of the snapshot at this position. The file must be empty.
    void load(std::int64_t position, std::uint64_t id);
    /// Uses this much further memory for pages that it has read from the checkpoint.
    void keep_recent_pages(std::int64_t length) {
        recent_ = RecentPages(static_cast<std::size_t>(length / WorkingFile::kPageLength));
    }

    [[nodiscard]] bool takes_checkpoints() const noexcept { return job_.has_value(); }
    /// One checkpoint may wait for another, so that a snapshot need not wait for a long one.
    [[nodiscard]] bool can_begin_checkpoint() const noexcept { return frozen_.size() < 2; }
    /// Call it between transactions. A large checkpoint waits for poll(). Throws StorageError.
    void begin_checkpoint(std::int64_t position, std::uint64_t id);
    /// Returns true while a checkpoint is in progress. It throws Error if that has failed. The next
    /// checkpoint then includes its pages.
    [[nodiscard]] bool poll();

  private:
    struct Frozen {
        std::shared_ptr<WorkingFile> pages;
        Checkpoint checkpoint;
    };
    enum class Job : std::uint8_t { none, waiting, writing, freeing };

    void read_from(const PageHash& root);
    [[nodiscard]] std::int64_t max_tree_length() const noexcept;
    void read(std::uint32_t number, StorePage& into);
    void share_cache() noexcept;
    void begin_writing();
    void write(Frozen& frozen, const std::atomic<bool>& must_stop) const;
    void thaw();
    [[noreturn]] void fail(const DamagedPage& damage) const;

    StorePlace place_;
    WorkingFile file_;
    std::optional<PagePool> pool_;
    Checkpoint latest_;
    std::optional<CheckpointReader> reader_;
    RecentPages recent_;
    std::deque<Frozen> frozen_;  // The job writes the first.
    Job running_ = Job::none;
    std::optional<StoreJob> job_;
    std::optional<WriteBehind> write_behind_;
};

}  // namespace tern::cluster
