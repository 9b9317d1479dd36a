#pragma once
// Asks other processes for the pages that a checkpoint lacks (STO-7). The hashes prove each page,
// so any member may supply it.
//
// Thread safety: none.

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "tern/cluster/store/checkpoint/checkpoint_copy.hpp"
#include "tern/cluster/store/checkpoint/page_messages.hpp"
#include "tern/platform/clock.hpp"

namespace tern::cluster {

/// Keeps the replies until whoever has asked is polled.
class PageInbox {
  public:
    using Pages = std::vector<std::pair<PageAddress, StorePage>>;

    /// Returns false if the message is neither a PageReply nor a StoreNotice.
    bool on_message(ConstBytes message);
    [[nodiscard]] Pages take_pages() { return std::exchange(pages_, {}); }
    /// The latest notice, if it is about this position.
    [[nodiscard]] std::optional<std::vector<StoreNotice::Entry>> notice(
        std::int64_t position) const {
        return position == notice_position_ ? std::optional(notice_) : std::nullopt;
    }
    void forget_notice() { notice_position_.reset(); }

  private:
    Pages pages_;
    std::optional<std::int64_t> notice_position_;
    std::vector<StoreNotice::Entry> notice_;
};

/// How a process reaches those who have the pages.
struct PageSource {
    PageInbox* inbox = nullptr;
    /// Returns false if it must be tried again. `attempt` rises whenever nobody has replied. It is
    /// empty if there is nobody to ask.
    std::function<bool(PageRequest request, std::size_t attempt)> send{};
    std::int64_t timeout_ns = 0;
};

class PageFetch {
  public:
    /// A request is repeated after this time, and goes to the next member.
    static constexpr std::int64_t kRetryNs = 300 * kNanosPerMilli;

    PageFetch(platform::Clock& clock, PageSource source)
        : clock_(&clock), source_(std::move(source)) {}

    /// Advances the copy by up to `count` local pages, and returns the number of pages that it has
    /// read or received. Throws DamagedPage if no missing page has arrived within the timeout.
    int poll(CheckpointCopy& copy, int count);

  private:
    void ask(const CheckpointCopy& copy, const std::vector<PageReference>& missing);

    platform::Clock* clock_;
    PageSource source_;
    std::set<PageAddress> asked_;
    std::size_t attempt_ = 0;
    std::optional<std::int64_t> waiting_since_ns_;
    std::int64_t retry_ns_ = 0;
};

}  // namespace tern::cluster
