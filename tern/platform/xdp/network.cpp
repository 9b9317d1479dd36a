#include "tern/platform/xdp/network.hpp"

#include <bpf/libbpf.h>
#include <xdp/libxdp.h>

#include "tern/platform/xdp/card.hpp"
#include "tern/platform/xdp/libraries.hpp"
#include "tern/platform/xdp/next_hops.hpp"
#include "tern/platform/xdp/packet_poller.hpp"
#include "tern/platform/xdp/stream_sockets.hpp"

namespace tern::platform::xdp {

XdpNetwork::XdpNetwork(const std::vector<std::string>& interfaces, Network& real, Notice notice)
    : WrappedNetwork(real) {
    libraries().libbpf_set_print(nullptr);  // what they would tell is in what they return
    libraries().libxdp_set_print(nullptr);
    for (const std::string& interface : interfaces) {
        auto card = Card::open(interface);
        if (!card) {
            report_.push_back({.name = interface, .refusal = card.error(), .warning = {}});
            continue;
        }
        report_.push_back({.name = interface, .refusal = {}, .warning = (*card)->warning()});
        cards_.push_back(std::move(*card));
    }
    if (cards_.empty()) return;
    auto hops = NextHops::open(cards_, std::move(notice));
    if (hops) {
        hops_ = std::move(*hops);
        return;
    }
    cards_.clear();
    for (Interface& interface : report_) {
        if (interface.refusal.empty()) interface.refusal = hops.error();
    }
}

XdpNetwork::~XdpNetwork() = default;

std::unique_ptr<SocketPoller> XdpNetwork::make_poller() {
    return std::make_unique<PacketPoller>(WrappedNetwork::make_poller(), *this, cards_);
}

std::unique_ptr<WrappedSocket> XdpNetwork::wrap(std::unique_ptr<UdpSocket> socket,
                                                const UdpSocketOptions& options) {
    const bool is_for_cards =
        !cards_.empty() && !options.bind_address.is_loopback() && !options.receive_timestamps;
    if (is_for_cards && options.stream == StreamWay::out) {
        return std::make_unique<SendingSocket>(std::move(socket), options, *hops_);
    }
    if (is_for_cards && options.stream == StreamWay::in) {
        auto group = options.multicast_group.empty()
                         ? nullptr
                         : hops_->watch(options.multicast_group, options.multicast_interface_index);
        return std::make_unique<ReceivingSocket>(std::move(socket), options.peer, std::move(group));
    }
    return std::make_unique<WrappedSocket>(std::move(socket));
}

}  // namespace tern::platform::xdp
