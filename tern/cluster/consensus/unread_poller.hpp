// Polls only those images of a subscription that the driver has marked as unread.
#pragma once

#include <vector>

#include "tern/client/subscription.hpp"
#include "tern/memory/unread_images.hpp"

namespace tern::cluster {

class UnreadPoller {
  public:
    /// Fewer images are cheaper to poll than to wait for the driver's mark.
    static constexpr std::size_t kLeastImages = 16;

    /// Call it when an image or the subscription has closed.
    void forget_images() noexcept {
        images_.clear();
        ids_.clear();
    }

    /// Each call begins after the image with which the last one ended.
    int poll(const client::Subscription& subscription, const memory::UnreadImages& unread,
             auto& handler, int fragment_limit) {
        if (ids_.size() != subscription.image_count()) list_images(subscription);
        int fragments = 0;
        std::size_t index = last_read_;
        for (std::size_t seen = 0; seen < ids_.size() && fragments < fragment_limit; ++seen) {
            if (++index >= ids_.size()) index = 0;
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
    }

    client::ImageList images_;
    std::vector<std::int64_t> ids_;
    std::size_t last_read_ = 0;
};

}  // namespace tern::cluster
