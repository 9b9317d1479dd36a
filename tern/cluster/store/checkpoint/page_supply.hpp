#pragma once
// Sends the pages that one member or backup has asked for (STO-7). A page that is not here gets no
// reply, and the requester then asks another member.
//
// Errors: StorageError. Thread safety: none.

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "tern/base/function_ref.hpp"
#include "tern/cluster/store/checkpoint/page_messages.hpp"
#include "tern/cluster/store/checkpoint/page_pool.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

/// The entries of the StoreNotice for the snapshot at this position.
[[nodiscard]] std::vector<StoreNotice::Entry> checkpoints_at(platform::Storage& storage,
                                                             const std::string& cluster_directory,
                                                             std::int64_t position);

class PageSupply {
  public:
    PageSupply(platform::Platform platform, std::string cluster_directory)
        : platform_(platform), cluster_directory_(std::move(cluster_directory)) {}

    void on_request(const PageRequest& request);
    /// Sends a few pages, and returns their number. `send` returns false if it must be tried again.
    int poll(std::int32_t member_id, FunctionRef<bool(const PageReply&)> send);
    /// Whether the requester has been silent for so long that it will ask again, or is gone.
    [[nodiscard]] bool is_idle() const;

  private:
    platform::Platform platform_;
    std::string cluster_directory_;
    std::optional<PagePool> pool_;
    std::deque<PageReference> wants_;
    std::optional<StorePage> page_;  // the first of the wants, once it has been read
    std::int64_t asked_ns_ = 0;
};

}  // namespace tern::cluster
