#include "tern/cluster/store/checkpoint/store_copy.hpp"

#include <fmt/format.h>

namespace tern::cluster {

StoreCopy::StoreCopy(platform::Platform platform, const PageSource& source, Spec spec)
    : platform_(platform),
      source_(source),
      spec_(std::move(spec)),
      fetch_(platform.clock, source),
      notice_deadline_ns_(platform.clock.nano_time() + source.timeout_ns) {}

bool StoreCopy::await_notice() {
    remaining_ = source_.inbox->notice(spec_.position);
    if (remaining_) return true;
    const std::int64_t now_ns = platform_.clock.nano_time();
    if (now_ns > notice_deadline_ns_) throw TimeoutError("the member has not described its store");
    if (now_ns >= next_request_ns_ && source_.send({.position = spec_.position}, 0))
        next_request_ns_ = now_ns + PageFetch::kRetryNs;
    platform_.clock.note_activity();
    return false;
}

void StoreCopy::begin_next() {
    const StoreNotice::Entry entry = remaining_->back();
    remaining_->pop_back();
    const StoreDirectory directory(platform_.storage, spec_.cluster_directory,
                                   static_cast<std::int32_t>(entry.service_id));
    const auto own = directory.list(StoreFile::checkpoint);
    is_reading_all_ = spec_.reads_all || own.empty() || !directory.list(StoreFile::damaged).empty();
    copy_.emplace(directory, Checkpoint{spec_.position, entry.checkpoint_id, entry.root},
                  is_reading_all_ ? kZeroPageHash : own.back().root);
}

bool StoreCopy::poll() try {
    constexpr int kPagesPerPoll = 256;
    if (!remaining_ && !await_notice()) return false;
    if (!copy_ && remaining_->empty()) return true;
    if (!copy_) begin_next();
    if (fetch_.poll(*copy_, kPagesPerPoll) == 0 && !copy_->is_complete()) return false;
    platform_.clock.wake_by(platform_.clock.nano_time());
    if (!copy_->is_complete()) {
        if (platform_.storage.free_space(spec_.cluster_directory) >= spec_.reserve) return false;
        throw Error(fmt::format("{} has no space for the store", spec_.cluster_directory));
    }
    copy_->commit();
    if (is_reading_all_) copy_->directory().remove_all(StoreFile::damaged);
    fetched_bytes_ += copy_->supplied_bytes();
    read_bytes_ += copy_->read_bytes();
    copy_.reset();
    return remaining_->empty();
} catch (const platform::StorageError& failure) {  // No file that counts is in doubt.
    throw Error(failure.what());
} catch (const DamagedPage&) {
    throw TimeoutError(
        fmt::format("no member has sent the remaining pages of the store at "
                    "position {}",
                    spec_.position));
}

std::string StoreCopy::describe() const {
    return fmt::format("{} KiB fetched, {} KiB verified here",
                       (fetched_bytes_ + (copy_ ? copy_->supplied_bytes() : 0)) >> 10,
                       (read_bytes_ + (copy_ ? copy_->read_bytes() : 0)) >> 10);
}

}  // namespace tern::cluster
