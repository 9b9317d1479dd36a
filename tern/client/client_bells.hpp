#pragma once
// The bells of one client: that of its conductor, and those of its waiters, which it enters in the
// logs of their subscriptions (TRN-16). It does nothing if the driver has no bells.
//
// Thread safety: any thread.

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "tern/client/mapped_log.hpp"
#include "tern/memory/bells.hpp"

namespace tern::client {

class ClientBells {
  public:
    /// Registration ids. Without a value, it stands for all subscriptions.
    using Subscriptions = std::optional<std::set<std::int64_t>>;

    ClientBells(std::shared_ptr<memory::Bells> bells, std::int64_t client_id)
        : bells_(std::move(bells)), client_id_(client_id) {}

    /// It may be null.
    [[nodiscard]] const std::shared_ptr<memory::Bells>& table() const noexcept { return bells_; }

    /// The first command claims the conductor's bell, so a driver knows each bell's client.
    void on_command() noexcept;
    /// Returns null until the conductor has a bell.
    [[nodiscard]] std::unique_ptr<platform::posix::SharedBell> listen_for_events();
    void wake_conductor() noexcept;
    void wake_waiters() noexcept;

    void on_available_image(std::int64_t subscription, const std::shared_ptr<MappedLog>& log);
    void on_unavailable_image(std::int64_t subscription, const std::shared_ptr<MappedLog>& log);

    /// Returns a bell that rings for those subscriptions, if one is free.
    [[nodiscard]] std::optional<int> add_waiter(const Subscriptions& subscriptions);
    void remove_waiter(int bell) noexcept;

  private:
    using ImageKey = std::pair<std::int64_t, std::shared_ptr<MappedLog>>;
    static constexpr int kUnclaimed = -2;
    static constexpr int kNoBell = -1;

    void count(int bell, const Subscriptions& subscriptions, const ImageKey& image, int change);

    const std::shared_ptr<memory::Bells> bells_;
    const std::int64_t client_id_;
    std::atomic<int> own_{kUnclaimed};

    std::mutex mutex_;  // It guards the rest.
    std::set<ImageKey> images_;
    std::map<int, Subscriptions> waiters_;
    std::map<std::pair<MappedLog*, int>, int> counts_;  // It counts images by log and bell.
};

}  // namespace tern::client
