#include "tern/client/waiter.hpp"

#include <algorithm>
#include <optional>

#include "tern/client/aeron.hpp"
#include "tern/client/client_conductor.hpp"
#include "tern/platform/lingering.hpp"
#include "tern/platform/posix/cpu_quota.hpp"
#include "tern/platform/posix/loop_descriptor.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::client {

using platform::Ticks;
using platform::posix::SharedBell;

class Waiter::Impl {
  public:
    Impl(std::shared_ptr<ClientConductor> conductor, const ClientBells::Subscriptions& wanted)
        : conductor_(std::move(conductor)), number_(conductor_->bells().add_waiter(wanted)) {}
    ~Impl() {
        if (number_) conductor_->bells().remove_waiter(*number_);
    }
    Impl(const Impl&) = delete;
    Impl& operator=(const Impl&) = delete;

    /// The driver gives the bell of a closed client to another.
    SharedBell* bell() {
        if (conductor_->is_closed()) {
            bell_.reset();
        } else if (number_ && !bell_) {
            bell_ = conductor_->bells().table()->listen(*number_);
        }
        return bell_.get();
    }

    void on_work() {
        if (bell_) bell_->on_work();
        if (!std::exchange(is_waiting_, false)) return;
        backoff_->reset();
        lingering_.on_work(conductor_->clock().nano_time());
    }

    void wait(std::int64_t limit_ns) {
        is_waiting_ = true;
        if (bell() == nullptr) return backoff_->idle(0);
        const std::int64_t now_ns = conductor_->clock().nano_time();
        if (!lingering_.should_yield(now_ns) || has_cpu_quota_)
            return bell_->wait(std::clamp<std::int64_t>(limit_ns, 0, Ticks::kQuietIntervalNs));
        bell_->watch();
        platform::posix::yield_thread();
        lingering_.on_yield(now_ns, conductor_->clock().nano_time());
    }

    void wake() noexcept {
        if (number_) conductor_->bells().table()->ring(*number_);
    }

    platform::posix::LoopDescriptor& loop() { return loop_ ? *loop_ : loop_.emplace(); }

    /// The first interval is short, because writers used no fence until now.
    void rearm() {
        if (bell() == nullptr) return loop().rearm(kNanosPerMilli);
        loop().rearm(is_in_loop_ ? Ticks::kQuietIntervalNs : kNanosPerMilli);
        if (!is_in_loop_) loop().add(bell_->descriptor());
        is_in_loop_ = true;
        bell_->rearm();
    }

  private:
    const std::shared_ptr<ClientConductor> conductor_;
    const std::optional<int> number_;
    std::unique_ptr<SharedBell> bell_;
    std::unique_ptr<platform::IdleStrategy> backoff_ = platform::make_idle_strategy("backoff");
    platform::Lingering lingering_;
    std::optional<platform::posix::LoopDescriptor> loop_;
    const bool has_cpu_quota_ =
        platform::posix::cpu_quota().has_value();  // Yielding would use it up.
    bool is_waiting_ = false;
    bool is_in_loop_ = false;
};

Waiter::Waiter(Aeron& aeron) : impl_(std::make_unique<Impl>(aeron.conductor_, std::nullopt)) {}

Waiter::Waiter(Aeron& aeron, const std::vector<const Subscription*>& subscriptions) {
    std::set<std::int64_t> ids;
    for (const Subscription* subscription : subscriptions) {
        if (subscription == nullptr || subscription->spec_.conductor != aeron.conductor_)
            throw InvalidArgument("a waiter can only wait for subscriptions of its own client");
        ids.insert(subscription->registration_id());
    }
    impl_ = std::make_unique<Impl>(aeron.conductor_, std::move(ids));
}

Waiter::~Waiter() = default;

void Waiter::idle(int work_count) { idle(work_count, INT64_MAX); }

void Waiter::idle(int work_count, std::int64_t limit_ns) {
    work_count > 0 ? impl_->on_work() : impl_->wait(limit_ns);
}

void Waiter::wake() noexcept { impl_->wake(); }
int Waiter::descriptor() { return impl_->loop().get(); }
void Waiter::rearm() { impl_->rearm(); }
SharedBell* Waiter::bell() { return impl_->bell(); }

}  // namespace tern::client
