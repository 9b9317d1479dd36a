#pragma once
// The pages of a running store: its latest checkpoint, and a working file with those that have
// changed since. A new checkpoint freezes the changed pages, and another thread writes them
// (STO-5).
//
// Its functions throw AgentTermination if a page is damaged. Thread safety: the service's thread.

#include <cstdint>
#include <memory>
#include <optional>

#include "tern/cluster/store/checkpoint/page_pool.hpp"
#include "tern/cluster/store/checkpoint/store_job.hpp"
#include "tern/cluster/store/working_file.hpp"

namespace tern::cluster {

class StorePages {
  public:
    explicit StorePages(const StorePlace& place);
    StorePages(const StorePages&) = delete;
    StorePages& operator=(const StorePages&) = delete;

    [[nodiscard]] WorkingFile& file() noexcept { return file_; }
    /// Starts from the checkpoint of the snapshot at this position. The file must be empty.
    void load(std::int64_t position, std::uint64_t id);

    [[nodiscard]] bool takes_checkpoints() const noexcept { return job_.has_value(); }
    /// Whether so many pages have changed that their index takes too much of the cache.
    [[nodiscard]] bool needs_checkpoint() const noexcept;
    /// Call it between transactions, once poll() has returned false. Throws StorageError.
    void begin_checkpoint(std::int64_t position, std::uint64_t id);
    /// Returns true while a checkpoint is in progress. It throws Error if that has failed. The next
    /// checkpoint then includes its pages.
    [[nodiscard]] bool poll();

  private:
    void read(std::uint32_t number, StorePage& into);
    void write_frozen(const std::atomic<bool>& must_stop);
    void thaw();
    [[noreturn]] void fail(const DamagedPage& damage) const;

    StorePlace place_;
    WorkingFile file_;
    std::optional<PagePool> pool_;
    Checkpoint latest_;
    std::optional<CheckpointReader> reader_;
    std::int64_t max_index_length_;
    bool is_busy_ = false;
    // The job has these two while it runs.
    std::shared_ptr<WorkingFile> frozen_;
    Checkpoint next_;
    std::optional<StoreJob> job_;
};

}  // namespace tern::cluster
