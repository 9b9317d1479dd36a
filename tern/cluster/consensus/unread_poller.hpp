// Polls only those images of a subscription that the driver has marked as unread.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "tern/client/subscription.hpp"
#include "tern/memory/unread_images.hpp"

namespace tern::cluster {

class UnreadPoller {
  public:
    /// Fewer images are cheaper to poll than to wait for the driver's mark.
    static constexpr std::size_t kLeastImages = memory::UnreadImages::kLeastImages;

    /// Call it when an image or the subscription has closed.
    void forget_images() noexcept {
        images_.clear();
        ids_.clear();
        unread_.clear();
    }

    /// Each call begins after the image with which the last one ended.
    int poll(const client::Subscription& subscription, const memory::UnreadImages& unread,
             auto& handler, int fragment_limit) {
        if (ids_.size() != subscription.image_count()) list_images(subscription);
        if (marks_ != unread.marks()) list_unread(unread);
        int fragments = 0;
        auto next = static_cast<std::size_t>(std::ranges::upper_bound(unread_, last_read_) -
                                             unread_.begin());
        for (std::size_t seen = 0; seen < unread_.size() && fragments < fragment_limit; ++seen) {
            if (next == unread_.size()) next = 0;
            const std::size_t index = unread_[next++];
            if (!unread.may_contain(ids_[index])) continue;
            const auto image = images_[index];  // The handler may call forget_images().
            const int read = image->controlled_poll(handler, fragment_limit - fragments);
            if (read > 0) last_read_ = index;
            fragments += read;
        }
        return fragments;
    }

  private:
    [[gnu::noinline]] void list_images(const client::Subscription& subscription) {
        images_ = subscription.images();
        std::ranges::sort(images_, {}, [](const auto& image) { return image->correlation_id(); });
        ids_.clear();
        for (const auto& image : images_) ids_.push_back(image->correlation_id());
        marks_ = -1;
    }

    [[gnu::noinline]] void list_unread(const memory::UnreadImages& unread) {
        const std::int64_t first = std::exchange(marks_, unread.marks());
        if (first >= 0 && add_marked_since(first, unread)) return;
        unread_.clear();
        for (std::size_t index = 0; index < ids_.size(); ++index) {
            if (unread.may_contain(ids_[index])) unread_.push_back(index);
        }
    }

    /// Returns false if there have been too many marks to know their images.
    bool add_marked_since(std::int64_t first, const memory::UnreadImages& unread) {
        std::erase_if(unread_, [&](std::size_t index) { return !unread.may_contain(ids_[index]); });
        for (std::int64_t number = first; number < marks_; ++number) {
            const auto id = unread.image_of(number);
            if (!id) return false;
            const auto found = std::ranges::lower_bound(ids_, *id);
            if (found == ids_.end() || *found != *id) continue;  // It has another subscription.
            const auto index = static_cast<std::size_t>(found - ids_.begin());
            const auto place = std::ranges::lower_bound(unread_, index);
            if (place == unread_.end() || *place != index) unread_.insert(place, index);
        }
        return true;
    }

    client::ImageList images_;
    std::vector<std::int64_t> ids_;    // ascending
    std::vector<std::size_t> unread_;  // ascending indexes of the images
    std::int64_t marks_ = -1;
    std::size_t last_read_ = 0;
};

}  // namespace tern::cluster
