#include "tern/node/private_driver.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <set>
#include <utility>

#include "tern/base/escaped.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/memory/system_counters.hpp"
#include "tern/memory/written_publications.hpp"
#include "tern/platform/posix/private_storage.hpp"

namespace tern::node {
namespace {

/// No file can have this path.
constexpr const char* kPrivateDirectory = "/dev/null/embedded-driver";
/// The driver and its clients are paused together and end together, so neither times the other out.
constexpr std::int64_t kNeverNs = INT64_MAX / 8;
constexpr std::int32_t kReplyBacklog = 2 << 20;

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
    context.written_publications = std::make_shared<memory::WrittenPublications>();
    // Replies keep arriving while the application is busy with earlier ones.
    context.receiver_backlog_length = kReplyBacklog;
    context.tries_every_address = true;
    context.re_resolution_check_interval_ns =
        std::min(context.re_resolution_check_interval_ns, platform::Ticks::kQuietIntervalNs / 2);
    // Nobody can read a refusal in the driver's error log.
    context.error_handler = [printed = std::make_shared<std::set<std::string>>()](
                                const std::exception& error) {
        const auto* const known = dynamic_cast<const driver::SecurityWarning*>(&error);
        if (known != nullptr && printed->insert(known->what()).second)
            std::fputs(fmt::format("tern: warning: {}\n", escaped(known->what())).c_str(), stderr);
    };
    return context;
}

}  // namespace

PrivateDriver::PrivateDriver(driver::DriverContext driver, client::Context client,
                             const platform::Platform& platform)
    : storage_(platform::posix::make_private_storage(platform.storage, kPrivateDirectory)),
      platform_{platform.clock, platform.network, *storage_, platform.random, platform.system},
      driver_(driver::MediaDriver::launch(as_private(std::move(driver)), platform_)) {
    client.aeron_directory = kPrivateDirectory;
    client.driver_timeout_ns = kNeverNs;
    client.use_conductor_invoker = true;
    client.written_publications = driver_->context().written_publications;
    aeron_ = client::Aeron::connect(std::move(client), platform_);
}

bool PrivateDriver::has_received_data() {
    const auto counter = [&](memory::SystemCounter which) {
        return driver_->counters().value(std::to_underlying(which));
    };
    const std::int64_t bytes =
        counter(memory::SystemCounter::bytes_received) -
        counter(memory::SystemCounter::heartbeats_received) * wire::kDataHeaderLength;
    return std::exchange(received_bytes_, bytes) != bytes;
}

bool PrivateDriver::has_publications() const {
    const auto& counters = driver_->counters();
    bool has_any = false;
    counters.for_each([&](std::int32_t id) {
        has_any = has_any || counters.type_id(id) == memory::counter_type::kSenderPosition;
    });
    return has_any;
}

}  // namespace tern::node
