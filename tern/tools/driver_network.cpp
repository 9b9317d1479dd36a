#include "tern/tools/driver_network.hpp"

#include <ranges>
#include <vector>

#include "tern/platform/posix/network.hpp"
#include "tern/platform/xdp/network.hpp"
#include "tern/platform/xdp/rights.hpp"
#include "tern/tools/text.hpp"

namespace tern::tools {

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

std::unique_ptr<platform::Network> DriverNetwork::open_cards(platform::Network& sockets) const {
    std::vector<std::string> names;
    for (const auto name : interfaces_ | std::views::split(',')) {
        names.emplace_back(std::string_view(name));
    }
    auto network = std::make_unique<platform::xdp::XdpNetwork>(names, sockets);
    bool is_any_past = false;
    for (const auto& [name, refusal] : network->report()) {
        if (refusal.empty()) {
            is_any_past = true;
            say("{}: streams go past the kernel (AF_XDP)", printable(name));
        } else {
            warn("{}: streams go by sockets, since AF_XDP is not to be had: {}", printable(name),
                 printable(refusal));
        }
    }
    platform::xdp::give_up_rights();
    return is_any_past ? std::move(network) : nullptr;
}

}  // namespace tern::tools
