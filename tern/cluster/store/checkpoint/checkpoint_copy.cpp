#include "tern/cluster/store/checkpoint/checkpoint_copy.hpp"

#include <algorithm>

#include "tern/base/assert.hpp"

namespace tern::cluster {

CheckpointCopy::CheckpointCopy(const StoreDirectory& directory, const Checkpoint& target,
                               const PageHash& trusted_root, PageAddress from)
    : pool_(directory), pack_(directory, target.position), target_(target), from_(from) {
    plan({{}, target.root, trusted_root});
}

CheckpointCopy::~CheckpointCopy() {
    try {
        pack_.seal();
    } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): They will be copied again.
    }
}

void CheckpointCopy::plan(const Visit& visit) {
    if (visit.hash != kZeroPageHash && visit.hash != visit.trusted_hash &&
        visit.place.end() > from_)
        to_visit_.emplace(visit.place.address, visit);
}

void CheckpointCopy::plan_children(const Visit& visit, const StorePage& node) {
    if (visit.place.level == 0) return;
    StorePage trusted;
    if (!pool_.find({visit.place.address, visit.trusted_hash}, trusted, target_.position - 1))
        trusted = {};
    for (std::uint32_t index = 0; index < visit.place.child_count(); ++index)
        plan({visit.place.child(index), child_hash(node, index), child_hash(trusted, index)});
}

int CheckpointCopy::advance(int count) {
    int done = 0;
    for (StorePage page; done < count && !to_visit_.empty() && missing_.size() < kMaxMissing;
         ++done) {
        const Visit visit = to_visit_.begin()->second;
        if (pool_.find({visit.place.address, visit.hash}, page, target_.position)) {
            read_bytes_ += std::ssize(page);
            if (on_read_) on_read_(visit.place.address, page);
            plan_children(visit, page);
        } else {
            missing_.emplace(visit.place.address, visit);
        }
        to_visit_.erase(visit.place.address);
    }
    return done;
}

int CheckpointCopy::verify(int count) {
    const int done = advance(count);
    if (!missing_.empty()) throw DamagedPage(directory(), missing_.begin()->first);
    return done;
}

std::vector<PageReference> CheckpointCopy::missing() const {
    std::vector<PageReference> pages;
    pages.reserve(missing_.size());
    for (const auto& [address, visit] : missing_) pages.push_back({address, visit.hash});
    return pages;
}

bool CheckpointCopy::supply(PageAddress address, const StorePage& page) {
    // A crash loses no more of the copy than this.
    constexpr std::uint32_t kPagesPerPack = (1 << 30) / kStorePageLength;
    const auto found = missing_.find(address);
    if (found == missing_.end() || hash_page(page) != found->second.hash) return false;
    plan_children(found->second, page);
    pack_.append(address, page);
    missing_.erase(found);
    supplied_bytes_ += std::ssize(page);
    if (pack_.page_count() == kPagesPerPack) pack_.seal();
    return true;
}

void CheckpointCopy::commit() {
    TERN_ASSERT(is_complete(), "a checkpoint counts only with all its pages");
    pack_.seal();
    directory().commit(target_);
}

PageAddress CheckpointCopy::progress() const {
    PageAddress first = TreePlace{}.end();
    for (const auto* visits : {&to_visit_, &missing_}) {
        if (!visits->empty()) first = std::min(first, visits->begin()->first);
    }
    return std::max(first, from_);
}

}  // namespace tern::cluster
