#include "tern/cluster/store/checkpoint/background_merge.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

std::int64_t oldest_snapshot_position(const RecordingLog& log) {
    std::int64_t oldest = INT64_MAX;
    for (const auto& entry : log.entries()) {
        if (entry.is_valid_snapshot()) oldest = std::min(oldest, entry.log_position);
    }
    return oldest == INT64_MAX ? kNullPosition : oldest;
}

void BackgroundMerge::request(std::int64_t keep_from) {
    if (platform_.clock.nano_time() < retry_ns_) return;
    const bool is_due = keep_from != kNullPosition &&
                        (keep_from != keep_from_ || (wants_thorough_ && !is_thorough_));
    if (is_due == is_running_) is_behind_ = is_due && !planted(Fault::late_merge_paced);
    if (is_running_ || !is_due) return;
    keep_from_ = keep_from;
    is_thorough_ = wants_thorough_;
    for (const auto& each : StoreDirectory::all(platform_.storage, cluster_directory_))
        merges_.emplace_back(each, keep_from, reserve_, is_thorough_);
    start_job();
}

void BackgroundMerge::start_job() {
    is_running_ = !merges_.empty();
    if (!is_running_) return;
    job_.start([this](const std::atomic<bool>& must_pause) {
        while (!merges_.empty() && merges_.front().run(must_pause, is_paced_)) merges_.pop_front();
    });
}

bool BackgroundMerge::poll() try {
    if (is_running_ && !job_.is_running()) start_job();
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
    merges_.clear();
    if (std::exchange(is_running_, false)) keep_from_.reset();
}

}  // namespace tern::cluster
