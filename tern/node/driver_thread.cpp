#include "tern/node/driver_thread.hpp"

#include <chrono>
#include <utility>

namespace tern::node {
namespace {

client::Context ringing(client::Context client, platform::posix::Doorbell& doorbell) {
    client.wake_driver = [&doorbell] { doorbell.ring(); };
    return client;
}

}  // namespace

DriverThread::DriverThread(driver::DriverContext driver, client::Context client,
                           const platform::Platform& platform)
    : idle_(platform::make_idle_strategy(driver.shared_idle_strategy.name,
                                         driver.shared_idle_strategy.options)),
      may_sleep_(driver.shared_idle_strategy.name == "backoff"),
      driver_(std::move(driver), ringing(std::move(client), doorbell_), platform) {
    const auto& context = driver_.driver().context();
    runner_.start(context.threads.place(role_name(), context.conductor_cpu_affinity));
}

DriverThread::~DriverThread() {
    const auto idle = platform::make_idle_strategy("backoff");
    const std::int64_t deadline_ns = platform().clock.nano_time() + kNanosPerSecond;
    while (!runner_.is_finished() && driver_.has_publications() &&
           platform().clock.nano_time() < deadline_ns)
        idle->idle(0);
    stop();
}

void DriverThread::stop() {
    runner_.request_stop();
    doorbell_.ring();
    runner_.close();
}

int DriverThread::do_work() {
    const bool has_rung = doorbell_.take();
    const int work = driver_.invoke();
    const std::int64_t now_ns = platform().clock.nano_time();
    const bool is_active = driver_.has_received_data() || has_rung;
    if (is_active) active_ns_ = now_ns;
    const std::int64_t quiet_ns = now_ns - active_ns_;
    if (is_active || (work > 0 && quiet_ns < PrivateDriver::kDozingNs)) announce_news();
    if (work > 0 || is_active || !may_sleep_) {
        idle_->idle(is_active ? 1 : work);
    } else if (quiet_ns < kPollingNs) {
        doorbell_.wait([this] { idle_->idle(0); });
    } else {
        doorbell_.park(PrivateDriver::sleep_ns(quiet_ns));
    }
    return work;
}

void DriverThread::announce_news() {
    ++news_;
    if (sleepers_ == 0) return;
    { const std::scoped_lock until_they_sleep(mutex_); }
    has_news_.notify_all();
}

void DriverThread::await_news(std::uint64_t seen, std::int64_t timeout_ns) {
    std::unique_lock lock(mutex_);
    ++sleepers_;
    has_news_.wait_for(lock, std::chrono::nanoseconds(timeout_ns), [&] { return news_ != seen; });
    --sleepers_;
}

}  // namespace tern::node
