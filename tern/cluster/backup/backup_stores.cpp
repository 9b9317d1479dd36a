#include "tern/cluster/backup/backup_stores.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/cluster/log/earlier_copies.hpp"

namespace tern::cluster {

void BackupStores::offer(PageSource source, std::int64_t position) {
    source_ = std::move(source);
    position_ = position;
}

void BackupStores::keep_alive() {
    const std::int64_t now_ns = platform_.clock.nano_time();
    if (!source_ || now_ns < next_keep_alive_ns_) return;
    if (source_->send({.position = position_}, 0))
        next_keep_alive_ns_ = now_ns + PageFetch::kRetryNs;
}

/// A merge that was interrupted for each snapshot might never end, so the copy waits for it.
bool BackupStores::copy() {
    constexpr std::int64_t kFullCheckIntervalNs = 24 * 3600 * kNanosPerSecond;
    if (!source_) return true;
    if (merge_.poll()) return false;
    const std::int64_t now_ns = platform_.clock.nano_time();
    if (!copy_) {
        for (const auto& each : StoreDirectory::all(platform_.storage, cluster_directory_))
            each.remove_all(StoreFile::open_pack);
        next_report_ns_ = now_ns + kNanosPerSecond;
        is_full_check_ = now_ns >= next_full_check_ns_;
        copy_.emplace(platform_, *source_,
                      StoreCopy::Spec{cluster_directory_, position_, is_full_check_});
    }
    const bool is_done = copy_->poll();
    if (progress_ && (is_done || now_ns >= next_report_ns_)) {
        next_report_ns_ = now_ns + kNanosPerSecond;
        progress_(fmt::format("{} the store at position {}: {}", is_done ? "copied" : "copying",
                              position_, copy_->describe()));
    }
    if (!is_done) return false;
    if (is_full_check_) next_full_check_ns_ = now_ns + kFullCheckIntervalNs;
    cancel();
    return true;
}

void BackupStores::cancel() noexcept {
    copy_.reset();
    source_.reset();
}

void BackupStores::merge(const RecordingLog& log) {
    if (merge_.poll()) return;
    if (!keep_from_) keep_from_ = oldest_needed(oldest_snapshot_position(log));
    merge_.request(*keep_from_);
}

std::int64_t BackupStores::oldest_needed(std::int64_t oldest_listed) const {
    std::int64_t oldest = oldest_listed;
    for (const std::string& copy : earlier_copies(platform_.storage, cluster_directory_)) {
        const RecordingLog log(platform_.storage, copy, RecordingLog::Open::read_only, 0);
        if (const auto position = oldest_snapshot_position(log); position != kNullPosition)
            oldest = std::min(oldest, position);
    }
    return oldest;
}

void BackupStores::close() noexcept {
    cancel();
    merge_.stop();
}

}  // namespace tern::cluster
