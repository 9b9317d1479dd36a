#include "tern/cluster/consensus/stores/store_scrub.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/scrub/scrubber.hpp"
#include "tern/cluster/store/checkpoint/background_merge.hpp"

namespace tern::cluster {

StoreScrub::StoreScrub(const ReplicaState& replica, const LogExtent& extent, PageExchange& pages)
    : replica_(replica),
      extent_(extent),
      pages_(pages),
      reading_(replica.platform.storage, StoreJob::Priority::low),
      next_pass_ns_(replica.now_ns() +
                    std::min(Scrubber::kFirstPassAfterNs, replica.ctx.scrub_interval_ns)) {}

void StoreScrub::pause() {
    reading_.stop();
    if (copy_) (changes_.empty() ? pass_ : changes_).front().from = copy_->progress();
    copy_.reset();
}

void StoreScrub::reset() {
    pause();
    changes_.clear();
    planned_snapshot_count_.reset();
    if (!latest_.empty()) verified_position_ = kNullPosition;
}

/// A deletion can only lose the pages in which the latest snapshot differs from an older one. While
/// the log is complete, it can lose any.
void StoreScrub::plan_changes() {
    pause();
    const std::int64_t position = replica_.latest_snapshot_position();
    std::int64_t trusted = latest_.empty() ? kNullPosition : verified_position_;
    if (trusted == kNullPosition && extent_.listed_start() > 0)
        trusted = oldest_snapshot_position(replica_.files.recording_log());
    latest_.clear();
    for (const auto& each :
         StoreDirectory::all(replica_.platform.storage, replica_.files.directory())) {
        const auto target = each.at(StoreFile::checkpoint, position);
        if (!target) continue;
        latest_.push_back({each, *target});
        changes_.push_back(
            {each, *target, each.at(StoreFile::checkpoint, trusted).value_or(Checkpoint{}).root});
    }
    // The pass goes on in the new snapshot, because the old one may soon be deleted.
    std::erase_if(pass_, [&](Walk& walk) {
        const auto target = walk.directory.at(StoreFile::checkpoint, position);
        if (target) walk.target = *target;
        return !target;
    });
    verified_position_ = latest_.empty() ? INT64_MAX : trusted;
    next_lengths_ = {};
    planned_snapshot_count_ = replica_.snapshots.count();
}

/// A file that has vanished suggests that others have, too.
void StoreScrub::plan_pass() {
    const std::int64_t now_ns = replica_.now_ns();
    if (now_ns < next_file_check_ns_) return;
    next_file_check_ns_ = now_ns + kNanosPerSecond;
    const auto exists = [](const Walk& walk) {
        return walk.directory.storage().exists(
            walk.directory.path(StoreFile::checkpoint, walk.target));
    };
    if (now_ns < next_pass_ns_ && std::ranges::all_of(latest_, exists)) return;
    next_pass_ns_ = now_ns + std::min(replica_.ctx.scrub_interval_ns, INT64_MAX / 2);
    pass_.assign(latest_.begin(), latest_.end());
}

int StoreScrub::poll(bool is_urgent) try {
    const std::int64_t rate = replica_.ctx.scrub_bytes_per_second;
    if (rate == 0 || reading_.is_running()) return 0;
    if (changes_.empty() && planned_snapshot_count_ != replica_.snapshots.count()) plan_changes();
    if (latest_.empty()) return 0;
    if (changes_.empty() && pass_.empty()) plan_pass();
    const std::int64_t now_ns = replica_.now_ns();
    const bool is_throttled = now_ns < next_read_ns_ && (changes_.empty() || !is_urgent);
    if ((changes_.empty() && pass_.empty()) || is_throttled) return 0;
    const int pages = walk();
    next_read_ns_ = now_ns + (pages * std::int64_t{kStorePageLength} * kNanosPerSecond / rate);
    if (pages > 0) replica_.platform.clock.wake_by(is_urgent ? now_ns : next_read_ns_);
    return pages > 0 ? 1 : 0;
} catch (const DamagedPage& damage) {
    const Walk failed = (changes_.empty() ? pass_ : changes_).front();
    pause();
    failed.directory.add(StoreFile::damaged, failed.target);
    throw DamagedData(damage.what());
} catch (const Error& failure) {
    pause();
    next_read_ns_ = replica_.now_ns() + replica_.ctx.leader_heartbeat_timeout_ns;
    replica_.errors.event(fmt::format("the store was not checked for damage: {}", failure.what()));
    return 0;
}

int StoreScrub::walk() {
    constexpr int kPagesPerPoll = 64;
    if (!copy_) {
        const Walk& next = (changes_.empty() ? pass_ : changes_).front();
        copy_.emplace(next.directory, next.target, next.trusted_root, next.from);
        fetch_.emplace(replica_.platform.clock, pages_.source(-1));
    }
    const int pages = std::exchange(pages_read_, 0);
    // During a repair, this thread reads too, so that it can ask for many pages at once.
    if (!copy_->missing().empty()) return pages + fetch_->poll(*copy_, kPagesPerPoll);
    copy_->is_complete() ? end_walk() : begin_reading();
    return std::max(pages, 1);
}

void StoreScrub::begin_reading() {
    constexpr int kPagesPerJob = 256;
    reading_.start([this](const std::atomic<bool>& must_stop) {
        while (pages_read_ < kPagesPerJob && !must_stop && copy_->advance(1) > 0) ++pages_read_;
    });
}

void StoreScrub::end_walk() {
    const StoreDirectory directory = copy_->directory();
    const Checkpoint target = copy_->target();
    if (copy_->supplied_bytes() > 0 ||
        directory.at(StoreFile::checkpoint, target.position) != target) {
        copy_->commit();
        replica_.errors.event(fmt::format(
            "the store in {} was damaged, and {} pages were replaced with another member's. Check "
            "the disk",
            directory.path(), copy_->supplied_bytes() / std::int64_t{kStorePageLength}));
    }
    PagePool pool(directory);
    next_lengths_.total += CheckpointReader(pool, target.root).length();
    next_lengths_.changed += copy_->read_bytes();
    copy_.reset();
    if (changes_.empty()) {
        for (const Checkpoint& pack : pool.unreadable_packs())
            directory.remove(StoreFile::pack, pack);
        return pass_.pop_front();
    }
    changes_.pop_front();
    if (!changes_.empty()) return;
    verified_position_ = target.position;
    lengths_ = next_lengths_;
}

}  // namespace tern::cluster
