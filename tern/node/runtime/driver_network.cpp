#include "tern/node/runtime/driver_network.hpp"

#include <ranges>
#include <vector>

#include "tern/observe/text.hpp"
#include "tern/platform/posix/network.hpp"

#ifdef TERN_WITH_XDP
#include "tern/platform/xdp/libraries.hpp"
#include "tern/platform/xdp/network.hpp"
#include "tern/platform/xdp/rights.hpp"
#endif

namespace tern::node {

DriverNetwork::DriverNetwork(const Properties& properties)
    : interfaces_(properties.get("tern.driver.xdp.interfaces", "")),
      is_busy_polling_(properties.get_bool("tern.driver.socket.busy.poll", false)) {
    std::erase(interfaces_, ' ');  // no interface has one in its name
}

platform::Platform DriverNetwork::start(platform::Platform platform) {
    namespace posix = platform::posix;
    if (!interfaces_.empty()) network_ = open_cards(platform.network);
    if (!network_ && is_busy_polling_) {
        network_ = std::make_unique<posix::PosixNetwork>(posix::Offload{}, posix::Readiness::asked);
    }
    return {platform.clock, network_ ? *network_ : platform.network, platform.storage,
            platform.random, platform.system};
}

#ifdef TERN_WITH_XDP
std::unique_ptr<platform::Network> DriverNetwork::open_cards(platform::Network& sockets) const {
    if (!platform::xdp::libraries().are_complete) {
        warn("AF_XDP is unavailable, so streams use sockets: install libxdp.so.1");
        platform::xdp::give_up_rights();
        return nullptr;
    }
    std::vector<std::string> names;
    for (const auto name : interfaces_ | std::views::split(',')) {
        names.emplace_back(std::string_view(name));
    }
    const auto notice = [](const std::string& interface, const std::string& text) {
        warn("{}: {}", printable(interface), printable(text));
    };
    auto network = std::make_unique<platform::xdp::XdpNetwork>(names, sockets, notice);
    bool is_any_past = false;
    for (const auto& [name, refusal, warning] : network->report()) {
        if (!refusal.empty()) {
            notice(name, "AF_XDP is unavailable, so streams use sockets: " + refusal);
            continue;
        }
        is_any_past = true;
        say("{}: AF_XDP kernel bypass enabled: streams go past the kernel", printable(name));
        if (!warning.empty()) notice(name, warning);
    }
    platform::xdp::give_up_rights();
    return is_any_past ? std::move(network) : nullptr;
}
#else
std::unique_ptr<platform::Network> DriverNetwork::open_cards(platform::Network& /*sockets*/) const {
    warn("AF_XDP is unavailable, so streams use sockets: build Tern with libxdp's headers");
    return nullptr;
}
#endif

}  // namespace tern::node
