#include "tern/client/client_bells.hpp"

namespace tern::client {

using memory::Bells;

void ClientBells::on_command() noexcept {
    if (!bells_) return;
    if (int unclaimed = kUnclaimed; own_.compare_exchange_strong(unclaimed, kNoBell))
        own_ = bells_->claim(Bells::Use::conductor, client_id_).value_or(kNoBell);
    bells_->ring(Bells::kDriver);
}

std::unique_ptr<platform::posix::SharedBell> ClientBells::listen_for_events() {
    return own_ >= 0 ? bells_->listen(own_) : nullptr;
}

void ClientBells::wake_conductor() noexcept {
    if (own_ >= 0) bells_->ring(own_);
}

void ClientBells::wake_waiters() noexcept {
    const std::scoped_lock lock(mutex_);
    for (const auto& [bell, subscriptions] : waiters_) bells_->ring(bell);
}

void ClientBells::on_available_image(std::int64_t subscription,
                                     const std::shared_ptr<MappedLog>& log) {
    if (!bells_) return;
    const std::scoped_lock lock(mutex_);
    const auto [image, is_new] = images_.emplace(subscription, log);
    if (!is_new) return;
    for (const auto& [bell, subscriptions] : waiters_) count(bell, subscriptions, *image, 1);
}

void ClientBells::on_unavailable_image(std::int64_t subscription,
                                       const std::shared_ptr<MappedLog>& log) {
    const std::scoped_lock lock(mutex_);
    const auto image = images_.extract({subscription, log});
    if (!image) return;
    for (const auto& [bell, subscriptions] : waiters_)
        count(bell, subscriptions, image.value(), -1);
}

std::optional<int> ClientBells::add_waiter(const Subscriptions& subscriptions) {
    const auto bell = bells_ ? bells_->claim(Bells::Use::subscriber, client_id_) : std::nullopt;
    if (!bell) return std::nullopt;
    const std::scoped_lock lock(mutex_);
    waiters_[*bell] = subscriptions;
    for (const ImageKey& image : images_) count(*bell, subscriptions, image, 1);
    return bell;
}

void ClientBells::remove_waiter(int bell) noexcept {
    const std::scoped_lock lock(mutex_);
    const auto waiter = waiters_.extract(bell);
    for (const ImageKey& image : images_) count(bell, waiter.mapped(), image, -1);
    bells_->release(bell, client_id_);
}

/// A new image may have messages already, and its subscriber may be waiting for an old one's end.
void ClientBells::count(int bell, const Subscriptions& subscriptions, const ImageKey& image,
                        int change) {
    const auto& [subscription, log] = image;
    if (subscriptions && !subscriptions->contains(subscription)) return;
    const int images = counts_[{log.get(), bell}] += change;
    if (images > 0) {
        log->metadata().listeners().add(bell);
    } else {
        log->metadata().listeners().remove(bell);
        counts_.erase({log.get(), bell});
    }
    bells_->ring(bell);
}

}  // namespace tern::client
