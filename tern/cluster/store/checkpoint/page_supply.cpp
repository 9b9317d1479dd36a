#include "tern/cluster/store/checkpoint/page_supply.hpp"

#include "tern/base/duration.hpp"
#include "tern/cluster/store/checkpoint/checkpoint_copy.hpp"

namespace tern::cluster {

std::vector<StoreNotice::Entry> checkpoints_at(platform::Storage& storage,
                                               const std::string& cluster_directory,
                                               std::int64_t position) {
    std::vector<StoreNotice::Entry> entries;
    for (const StoreDirectory& directory : StoreDirectory::all(storage, cluster_directory)) {
        if (const auto found = directory.at(StoreFile::checkpoint, position))
            entries.push_back({directory.service_id(), found->id, found->root});
    }
    return entries;
}

void PageSupply::on_request(const PageRequest& request) {
    if (request.wants.empty()) return;
    asked_ns_ = platform_.clock.nano_time();
    platform_.clock.wake_by(asked_ns_);
    if (!pool_ || pool_->directory().service_id() != request.service_id) {
        pool_.emplace(StoreDirectory(platform_.storage, cluster_directory_, request.service_id));
        wants_.clear();
        page_.reset();
    }
    pool_->refresh();
    for (const auto& want : read_elements<PageReference>(request.wants, PageRequest::kMaxWants)) {
        if (wants_.size() < 2 * CheckpointCopy::kMaxMissing) wants_.push_back(want);
    }
}

int PageSupply::poll(std::int32_t member_id, FunctionRef<bool(const PageReply&)> send) {
    constexpr int kPagesPerPoll = 16;
    if (is_idle()) {
        pool_.reset();
        wants_.clear();
    }
    int sent = 0;
    for (int i = 0; i < kPagesPerPoll && !wants_.empty(); ++i) {
        const PageReference want = wants_.front();
        if (StorePage page; !page_ && pool_->find(want, page)) page_ = page;
        if (page_ && !send({member_id, want.address, *page_})) break;
        sent += page_ ? 1 : 0;
        page_.reset();
        wants_.pop_front();
    }
    if (!wants_.empty()) {
        const auto delay_ns = page_ ? platform::Ticks::kRetryNs : 0;
        platform_.clock.wake_by(platform_.clock.nano_time() + delay_ns);
    }
    return sent;
}

bool PageSupply::is_idle() const {
    return platform_.clock.nano_time() - asked_ns_ > 2 * kNanosPerSecond;
}

}  // namespace tern::cluster
