#include "tern/node/client_driver.hpp"

#include <fmt/format.h>
#include <pthread.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <mutex>
#include <utility>

#include "tern/cluster/client/ingress_members.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/node/driver_thread.hpp"

namespace tern::node {
namespace {

class RunningDrivers {
  public:
    /// It is never destroyed, because other threads may go on while the process exits. A forked
    /// child has none of the drivers' threads, so it starts with an empty table.
    static RunningDrivers& of_process() {
        static RunningDrivers* table = [] {
            pthread_atfork(nullptr, nullptr, [] { table = new RunningDrivers; });
            return new RunningDrivers;
        }();
        return *table;
    }

    std::shared_ptr<DriverThread> find_or_start(const Properties& properties,
                                                const platform::Platform& platform) {
        auto driver = driver::driver_context_from(properties, platform);
        auto client = client::Context::from_properties(properties);
        const bool is_sealed = driver.security.is_enabled();
        std::string key =
            fmt::format("{} {} {} {}", fmt::ptr(&platform.clock), fmt::ptr(&platform.network),
                        fmt::ptr(&platform.storage),
                        is_sealed ? platform.storage.absolute(driver.security.directory) : "");
        const auto asked = properties.asked();
        for (const auto& setting : asked) {
            if (const auto value = properties.find(setting.name))
                key += fmt::format("\n{}={}", setting.name, *value);
        }
        const std::scoped_lock lock(mutex_);
        std::erase_if(drivers_, [](const auto& each) { return each.second.thread.expired(); });
        if (auto running = drivers_[key].thread.lock()) return running;
        auto started =
            std::make_shared<DriverThread>(std::move(driver), std::move(client), platform);
        drivers_[key] = {started, is_sealed};
        // OpenSSL frees its state in an exit handler. This one is registered later, so it runs
        // first.
        if (is_sealed && !std::exchange(has_exit_handler_, true)) {
            static_cast<void>(std::atexit([] { of_process().stop_sealed(); }));
        }
        return started;
    }

  private:
    struct Entry {
        std::weak_ptr<DriverThread> thread;
        bool is_sealed = false;
    };

    void stop_sealed() {
        const std::scoped_lock lock(mutex_);
        for (const auto& [key, entry] : drivers_) {
            if (auto running = entry.thread.lock(); running && entry.is_sealed)
                stopped_.emplace_back(std::move(running))->stop();
        }
    }

    std::mutex mutex_;
    std::map<std::string, Entry> drivers_;
    std::vector<std::shared_ptr<DriverThread>> stopped_;  // Destroying them would use OpenSSL.
    bool has_exit_handler_ = false;
};

}  // namespace

ClientDriver::ClientDriver(const Properties& properties, const platform::Platform& platform)
    : thread_(RunningDrivers::of_process().find_or_start(properties, platform)) {}

client::Aeron& ClientDriver::aeron() const { return thread_->aeron(); }
client::Context ClientDriver::context() const { return aeron().context(); }
platform::Platform ClientDriver::platform() const { return thread_->platform(); }

ClientDriver::Idle ClientDriver::make_idle() const {
    // `seen` is from before the caller's last poll, so that it misses nothing that has come since.
    return [&driver = *thread_, seen = std::uint64_t{0}](int work_count,
                                                         std::int64_t limit_ns) mutable {
        if (work_count == 0) driver.await_news(seen, limit_ns);
        seen = driver.news();
    };
}

void ClientDriver::raise_at_news(
    const std::shared_ptr<platform::posix::LoopDescriptor>& descriptor) const {
    thread_->raise_at_news(descriptor);
}

std::string egress_endpoint_for(std::string_view ingress_endpoints, platform::Network& network) {
    const auto members = cluster::parse_ingress_endpoints(ingress_endpoints);
    if (members.empty()) {
        throw ConfigurationError(
            "the list of ingress endpoints is empty: expected HOST:PORT,HOST:PORT");
    }
    std::string failure;
    for (const auto& member : members) {
        const std::size_t colon = member.endpoint.rfind(':');
        const auto address = network.resolve(member.endpoint.substr(0, colon), 1);
        if (!address) {
            failure = address.error();
            continue;
        }
        platform::UdpSocketOptions options;
        options.bind_address = address->family() == platform::SocketAddress::Family::ipv6
                                   ? platform::SocketAddress::ipv6({}, 0)
                                   : platform::SocketAddress::ipv4({}, 0);
        options.peer = *address;
        const auto socket = network.open(options);
        if (socket) return (*socket)->local_address().with_port(0).to_string();
        failure = socket.error().text;
    }
    throw Error(fmt::format("cannot reach {}: {}", ingress_endpoints, failure));
}

void choose_default_channels(cluster::ClusterClientContext& context, platform::Network& network) {
    if (context.ingress_channel.empty()) context.ingress_channel = "aeron:udp";
    if (context.egress_channel.empty()) {
        context.egress_channel =
            "aeron:udp?endpoint=" + egress_endpoint_for(context.ingress_endpoints, network);
    }
}

}  // namespace tern::node
