#pragma once
// Lets a subscriber sleep until one of its subscriptions has a message.
//
//     Waiter waiter(*aeron);
//     while (is_running) waiter.idle(subscription->poll(handler, 10));
//
// An event loop watches descriptor() instead. Whenever that is readable, call rearm(), and then
// poll until the subscriptions return 0. Use either idle() or the descriptor, and not both.
//
// Both also wake when an image comes or goes, when the client closes, and at least every 100 ms. If
// the driver cannot wake its clients, as Aeron's cannot, they poll at least every millisecond.
//
// Thread safety: one thread at a time, except wake(). It may outlive its client and subscriptions.

#include <cstdint>
#include <memory>
#include <vector>

#include "tern/platform/idle_strategy.hpp"

namespace tern::platform::posix {
class SharedBell;
}

namespace tern::client {

class Aeron;
class Subscription;

class Waiter final : public platform::IdleStrategy {
  public:
    /// Waits for all subscriptions of the client, including later ones.
    explicit Waiter(Aeron& aeron);
    /// Waits only for these, which must belong to the client.
    Waiter(Aeron& aeron, const std::vector<const Subscription*>& subscriptions);
    ~Waiter() override;
    Waiter(const Waiter&) = delete;
    Waiter& operator=(const Waiter&) = delete;

    /// Call it after each round of polls, with the number of fragments. After a round without any,
    /// it sleeps until something new arrives.
    void idle(int work_count) override;
    /// The same, but it sleeps for at most this long.
    void idle(int work_count, std::int64_t limit_ns);
    void reset() override {}
    /// Ends the current or the next sleep. Any thread may call it.
    void wake() noexcept;

    /// The waiter owns it. Throws Error if the process has no descriptors left.
    [[nodiscard]] int descriptor();
    /// Makes the descriptor unreadable until something new arrives.
    void rearm();

    /// For a scheduler that sleeps in the waiter's place. It is null while the waiter must poll.
    [[nodiscard]] platform::posix::SharedBell* bell();

  private:
    class Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace tern::client
