// Polls only those images of a subscription that the driver has marked as unread.
#pragma once

#include <algorithm>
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
        ids_.clear();
        for (const auto& image : images_) ids_.push_back(image->correlation_id());
        marks_ = -1;
    }

    [[gnu::noinline]] void list_unread(const memory::UnreadImages& unread) {
        marks_ = unread.marks();
        unread_.clear();
        for (std::size_t index = 0; index < ids_.size(); ++index) {
            if (unread.may_contain(ids_[index])) unread_.push_back(index);
        }
    }

    client::ImageList images_;
    std::vector<std::int64_t> ids_;
    std::vector<std::size_t> unread_;  // ascending indexes of the images
    std::int64_t marks_ = -1;
    std::size_t last_read_ = 0;
};

}  // namespace tern::cluster
