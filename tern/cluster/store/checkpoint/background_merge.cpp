#include "tern/cluster/store/checkpoint/background_merge.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/cluster/store/checkpoint/pack_merge.hpp"

namespace tern::cluster {

std::int64_t oldest_snapshot_position(const RecordingLog& log) {
    std::int64_t oldest = INT64_MAX;
    for (const auto& entry : log.entries()) {
        if (entry.is_valid_snapshot()) oldest = std::min(oldest, entry.log_position);
    }
    return oldest == INT64_MAX ? kNullPosition : oldest;
}

void BackgroundMerge::request(const RecordingLog& log) {
    if (is_running_ || platform_.clock.nano_time() < retry_ns_) return;
    const std::int64_t keep_from = oldest_snapshot_position(log);
    if (keep_from == kNullPosition || std::exchange(keep_from_, keep_from) == keep_from) return;
    auto directories = StoreDirectory::all(platform_.storage, cluster_directory_);
    if (directories.empty()) return;
    is_running_ = true;
    job_.start([directories, keep_from, reserve = reserve_](const std::atomic<bool>& must_stop) {
        for (const auto& each : directories) merge_packs(each, keep_from, reserve, must_stop);
    });
}

bool BackgroundMerge::poll() try {
    is_running_ = is_running_ && job_.is_running();
    return is_running_;
} catch (const Error& failure) {
    constexpr std::int64_t kRetryIntervalNs = 10 * kNanosPerSecond;
    stop();
    retry_ns_ = platform_.clock.nano_time() + kRetryIntervalNs;
    throw Error(fmt::format("the space of the store's old checkpoints cannot be freed yet: {}",
                            failure.what()));
}

void BackgroundMerge::stop() noexcept {
    job_.stop();
    if (std::exchange(is_running_, false)) keep_from_.reset();
}

}  // namespace tern::cluster
