#include "tern/node/client_driver.hpp"

#include <fmt/format.h>
#include <cstdio>
#include <set>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/client/context.hpp"
#include "tern/cluster/client/ingress_members.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace tern::node {
namespace {

bool has_publications(const memory::CountersReader& counters) {
    bool has_any = false;
    counters.for_each([&](std::int32_t id) {
        has_any = has_any || counters.type_id(id) == memory::counter_type::kSenderPosition;
    });
    return has_any;
}

}  // namespace

ClientDriver::ClientDriver(Properties properties, const platform::Platform& platform)
    : clock_(platform.clock) {
    properties.set("aeron.dir", client::random_aeron_directory(platform));
    properties.set("aeron.threading.mode", "SHARED");
    properties.set("aeron.dir.delete.on.shutdown", "true");
    // With these two, a closed publication disappears as soon as it has been sent.
    properties.set("aeron.timer.interval", "10ms");
    properties.set("aeron.publication.linger.timeout", "0");
    auto context = driver::driver_context_from(properties, platform);
    // The directory is deleted at the end, so nobody could read a refusal in its error log.
    context.error_handler =
        [printed = std::make_shared<std::set<std::string>>()](const std::exception& error) {
            const auto* const known = dynamic_cast<const driver::SecurityWarning*>(&error);
            if (known != nullptr && printed->insert(known->what()).second)
                std::fputs(fmt::format("tern: warning: {}\n", known->what()).c_str(), stderr);
        };
    driver_ = driver::MediaDriver::launch(std::move(context), platform);
}

ClientDriver::~ClientDriver() {
    const auto idle = platform::make_idle_strategy("backoff");
    const std::int64_t deadline_ns = clock_.nano_time() + kNanosPerSecond;
    while (has_publications(driver_->counters()) && clock_.nano_time() < deadline_ns) idle->idle(0);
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
