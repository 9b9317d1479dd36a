#include "tern/cluster/store/checkpoint/page_fetch.hpp"

#include <algorithm>

#include "tern/cluster/cluster_types.hpp"

namespace tern::cluster {

bool PageInbox::on_message(ConstBytes message) {
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->schema_id != wire::cluster::kSchema.id) return false;
    if (header->template_id == PageReply::kId) {
        const auto reply = wire::decode<PageReply>(message);
        if (reply && reply->page.size() == kStorePageLength &&
            pages_.size() < 2 * CheckpointCopy::kMaxMissing)
            pages_.emplace_back(reply->address, load<StorePage>(reply->page.data()));
        return true;
    }
    if (header->template_id != StoreNotice::kId) return false;
    const auto notice = wire::decode<StoreNotice>(message);
    if (!notice) return true;
    notice_ = read_elements<StoreNotice::Entry>(notice->entries, kMaxServiceCount);
    const bool is_valid = std::ranges::all_of(notice_, [](const StoreNotice::Entry& entry) {
        return entry.service_id >= 0 && entry.service_id < kMaxServiceCount;
    });
    notice_position_ = is_valid ? std::optional(notice->position) : std::nullopt;
    return true;
}

int PageFetch::poll(CheckpointCopy& copy, int count) {
    int received = 0;
    for (const auto& [address, page] : source_.inbox->take_pages()) {
        if (!copy.supply(address, page)) continue;
        asked_.erase(address);
        ++received;
    }
    const int read = source_.send ? copy.advance(count) : copy.verify(count);
    const auto missing = copy.missing();
    const std::int64_t now_ns = clock_->nano_time();
    if (received > 0 || missing.empty()) waiting_since_ns_.reset();
    if (missing.empty()) return received + read;
    if (!waiting_since_ns_) {
        waiting_since_ns_ = now_ns;
        retry_ns_ = now_ns + kRetryNs;
    } else if (now_ns >= retry_ns_) {
        // A pause of this process is no timeout, so the members get another chance after one.
        const std::int64_t pause_ns = now_ns - retry_ns_;
        *waiting_since_ns_ += pause_ns;
        if (now_ns - *waiting_since_ns_ > source_.timeout_ns)
            throw DamagedPage(copy.directory(), missing.front().address);
        retry_ns_ = now_ns + kRetryNs;
        asked_.clear();
        ++attempt_;
    }
    if (asked_.size() <= PageRequest::kMaxWants) ask(copy, missing);
    clock_->note_activity();
    return received + read;
}

void PageFetch::ask(const CheckpointCopy& copy, const std::vector<PageReference>& missing) {
    std::vector<PageReference> wants;
    for (const PageReference& page : missing) {
        if (wants.size() < PageRequest::kMaxWants && !asked_.contains(page.address))
            wants.push_back(page);
    }
    const PageRequest request{.position = copy.target().position,
                              .service_id = copy.directory().service_id(),
                              .wants = std::as_bytes(std::span(wants))};
    if (wants.empty() || !source_.send(request, attempt_)) return;
    for (const PageReference& page : wants) asked_.insert(page.address);
}

}  // namespace tern::cluster
