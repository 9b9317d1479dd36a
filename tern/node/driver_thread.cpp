#include "tern/node/driver_thread.hpp"

#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <set>
#include <utility>

#include "tern/memory/counter_types.hpp"
#include "tern/memory/system_counters.hpp"
#include "tern/platform/posix/private_storage.hpp"

namespace tern::node {
namespace {

/// No file can have this path.
constexpr const char* kPrivateDirectory = "/dev/null/embedded-driver";
/// The driver and its clients are paused together and end together, so neither times the other out.
constexpr std::int64_t kNeverNs = INT64_MAX / 8;
/// Retransmissions and connection attempts have short timers, so sleeps are short at first.
constexpr std::int64_t kDozingNs = 500 * kNanosPerMilli;
constexpr std::int64_t kShortSleepNs = 5 * kNanosPerMilli;

bool has_publications(const memory::CountersReader& counters) {
    bool has_any = false;
    counters.for_each([&](std::int32_t id) {
        has_any = has_any || counters.type_id(id) == memory::counter_type::kSenderPosition;
    });
    return has_any;
}

driver::DriverContext as_private(driver::DriverContext context) {
    context.aeron_directory = kPrivateDirectory;
    context.threading_mode = driver::ThreadingMode::invoker;
    context.delete_directory_on_shutdown = false;
    // With these two, a closed publication disappears as soon as it has been sent.
    context.timer_interval_ns = 10 * kNanosPerMilli;
    context.publication_linger_timeout_ns = 0;
    context.client_liveness_timeout_ns = kNeverNs;
    context.publication_unblock_timeout_ns = 2 * kNeverNs;
    context.lean_subscriptions = true;
    context.tries_every_address = true;
    context.re_resolution_check_interval_ns =
        std::min(context.re_resolution_check_interval_ns, DriverThread::kLongestSleepNs / 2);
    // Nobody can read a refusal in the driver's error log.
    context.error_handler =
        [printed = std::make_shared<std::set<std::string>>()](const std::exception& error) {
            const auto* const known = dynamic_cast<const driver::SecurityWarning*>(&error);
            if (known != nullptr && printed->insert(known->what()).second)
                std::fputs(fmt::format("tern: warning: {}\n", known->what()).c_str(), stderr);
        };
    return context;
}

}  // namespace

DriverThread::DriverThread(driver::DriverContext driver, client::Context client,
                           const platform::Platform& platform)
    : storage_(platform::posix::make_private_storage(platform.storage, kPrivateDirectory)),
      platform_{platform.clock, platform.network, *storage_, platform.random, platform.system},
      idle_(platform::make_idle_strategy(driver.shared_idle_strategy.name,
                                         driver.shared_idle_strategy.options)),
      may_sleep_(driver.shared_idle_strategy.name == "backoff"),
      driver_(driver::MediaDriver::launch(as_private(std::move(driver)), platform_)) {
    client.aeron_directory = kPrivateDirectory;
    client.driver_timeout_ns = kNeverNs;
    client.use_conductor_invoker = true;
    client.wake_driver = [this] { doorbell_.ring(); };
    aeron_ = client::Aeron::connect(std::move(client), platform_);
    runner_.start(
        driver_->context().threads.place(role_name(), driver_->context().conductor_cpu_affinity));
}

DriverThread::~DriverThread() {
    const auto idle = platform::make_idle_strategy("backoff");
    const std::int64_t deadline_ns = platform_.clock.nano_time() + kNanosPerSecond;
    while (!runner_.is_finished() && has_publications(driver_->counters()) &&
           platform_.clock.nano_time() < deadline_ns)
        idle->idle(0);
    stop();
}

void DriverThread::stop() {
    runner_.request_stop();
    doorbell_.ring();
    runner_.close();
}

bool DriverThread::has_received_data() {
    const auto counter = [&](memory::SystemCounter which) {
        return driver_->counters().value(std::to_underlying(which));
    };
    const std::int64_t bytes =
        counter(memory::SystemCounter::bytes_received) -
        counter(memory::SystemCounter::heartbeats_received) * wire::kDataHeaderLength;
    return std::exchange(received_bytes_, bytes) != bytes;
}

int DriverThread::do_work() {
    const bool has_rung = doorbell_.take();
    const int work = driver_->invoke() + aeron_->do_work();
    const std::int64_t now_ns = platform_.clock.nano_time();
    const bool is_active = has_received_data() || has_rung;
    if (is_active) active_ns_ = now_ns;
    const std::int64_t quiet_ns = now_ns - active_ns_;
    if (is_active || (work > 0 && quiet_ns < kDozingNs)) announce_news();
    if (work > 0 || quiet_ns < kPollingNs || !may_sleep_) {
        idle_->idle(is_active ? 1 : work);
    } else {
        doorbell_.park(quiet_ns < kDozingNs ? kShortSleepNs : kLongestSleepNs);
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
