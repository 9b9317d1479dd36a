#pragma once
// Syncs a working file in small batches on another thread. The kernel would otherwise collect its
// pages and write them in one burst, during which the syncs of the log wait for the disk.
//
// Thread safety: the service's thread.

#include <cstdint>
#include <memory>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/store/checkpoint/pack.hpp"
#include "tern/cluster/store/checkpoint/store_job.hpp"

namespace tern::cluster {

class WriteBehind {
  public:
    explicit WriteBehind(platform::Storage& storage) : job_(storage, StoreJob::Priority::normal) {}

    /// Nothing else may use `file`. It never waits, so a slow disk gets larger batches.
    void on_page_written(const std::shared_ptr<platform::File>& file) {
        if (++unsynced_pages_ < kPagesPerSync || planted(Fault::working_file_not_synced)) return;
        if (job_.is_running()) return;
        unsynced_pages_ = 0;
        job_.start([file](const auto& /*must_stop*/) {
            try {
                file->sync(false);
            } catch (const platform::StorageError&) {  // NOLINT(bugprone-empty-catch)
                // If a page is lost, its checksum fails when it is read.
            }
        });
    }

  private:
    std::int64_t unsynced_pages_ = 0;
    StoreJob job_;
};

}  // namespace tern::cluster
