#pragma once
// Syncs a working file in small batches on another thread. The kernel would otherwise collect its
// pages and write them in one burst, during which the syncs of the log wait for the disk.
//
// A store that writes very many pages is left to the kernel, whose cache absorbs repeated writes of
// the same page. Syncing them all would cost it more than a third of its throughput.
//
// Thread safety: the service's thread.

#include <cstdint>
#include <memory>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/store/checkpoint/pack.hpp"
#include "tern/cluster/store/checkpoint/store_job.hpp"
#include "tern/platform/clock.hpp"

namespace tern::cluster {

class WriteBehind {
  public:
    WriteBehind(platform::Storage& storage, const platform::Clock& clock)
        : clock_(clock), job_(storage, StoreJob::Priority::normal) {}

    /// Nothing else may use `file`. It never waits, so a slow disk gets larger batches.
    void on_page_written(const std::shared_ptr<platform::File>& file) {
        if (++pages_ % kPagesPerSync != 0 || planted(Fault::working_file_not_synced)) return;
        if (is_rate_high() || job_.is_running()) return;
        job_.start([file](const auto& /*must_stop*/) {
            try {
                file->sync(false);
            } catch (const platform::StorageError&) {  // NOLINT(bugprone-empty-catch)
                // If a page is lost, its checksum fails when it is read.
            }
        });
    }

  private:
    static constexpr std::int64_t kMaxPagesPerSecond = 4096;

    /// It considers the current second and the one before.
    bool is_rate_high() {
        if (const std::int64_t now_ns = clock_.nano_time(); now_ns >= second_end_ns_) {
            second_end_ns_ = now_ns + kNanosPerSecond;
            previous_pages_ = std::exchange(pages_, 0);
        }
        return pages_ > kMaxPagesPerSecond || previous_pages_ > kMaxPagesPerSecond;
    }

    const platform::Clock& clock_;
    std::int64_t second_end_ns_ = INT64_MIN;
    std::int64_t pages_ = 0;
    std::int64_t previous_pages_ = 0;
    StoreJob job_;
};

}  // namespace tern::cluster
