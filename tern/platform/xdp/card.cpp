#include "tern/platform/xdp/card.hpp"

#include <fmt/format.h>
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <system_error>

#include "tern/platform/xdp/rights.hpp"

namespace tern::platform::xdp {
namespace {

/// Asks the system for facts of an interface.
class InterfaceFacts {
  public:
    explicit InterfaceFacts(const std::string& interface)
        : socket_(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
        interface.copy(request_.ifr_name, sizeof(request_.ifr_name) - 1);
    }
    /// Null where the system has no answer.
    const ifreq* ask(unsigned long question) noexcept {
        return ::ioctl(socket_.get(), question, &request_) == 0 ? &request_ : nullptr;
    }
    /// That packets may come by.
    std::uint32_t queues() noexcept {
        ethtool_channels channels{};
        channels.cmd = ETHTOOL_GCHANNELS;
        request_.ifr_data = reinterpret_cast<char*>(&channels);
        if (ask(SIOCETHTOOL) == nullptr) return 1;
        return std::max(1U, channels.rx_count + channels.combined_count);
    }
    std::string driver() {
        ethtool_drvinfo info{};
        info.cmd = ETHTOOL_GDRVINFO;
        request_.ifr_data = reinterpret_cast<char*>(&info);
        return ask(SIOCETHTOOL) != nullptr ? info.driver : "";
    }

  private:
    posix::FileDescriptor socket_;
    ifreq request_{};
};

}  // namespace

std::expected<std::unique_ptr<Card>, std::string> Card::open(const std::string& interface) {
    std::unique_ptr<Card> card(new Card);
    card->name_ = interface;
    card->interface_index_ = ::if_nametoindex(interface.c_str());
    if (card->interface_index_ == 0) return setup_failure("cannot find the interface", errno);
    InterfaceFacts facts(interface);
    const std::string driver = facts.driver();
    if (driver == "bonding" || driver == "team") {
        return std::unexpected("it is a bond, whose packets arrive on the queues of its members");
    }
    const ifreq* answer = facts.ask(SIOCGIFHWADDR);
    if (answer == nullptr) return setup_failure("cannot read its address", errno);
    if (answer->ifr_hwaddr.sa_family != ARPHRD_ETHER) return std::unexpected("it is not Ethernet");
    std::memcpy(card->address_.data(), answer->ifr_hwaddr.sa_data, card->address_.size());
    answer = facts.ask(SIOCGIFMTU);
    if (answer == nullptr) return setup_failure("cannot read its MTU", errno);
    card->mtu_ = static_cast<std::uint32_t>(answer->ifr_mtu);
    const std::uint32_t frame_length = PacketQueue::frame_length(card->mtu_);
    if (frame_length == 0) {
        return std::unexpected(fmt::format("its MTU of {} is too large", card->mtu_));
    }

    auto filter = PortFilter::open(card->interface_index_, card->mtu_);
    if (!filter) return std::unexpected(std::move(filter.error()));
    card->filter_ = std::move(*filter);
    // On a veth pair the generic hook has the lower latency (docs/contributing/decisions.md, 55).
    const std::uint32_t queues = facts.queues();
    const auto hook = card->attach(queues == 1 && driver == "veth" ? PortFilter::Hook::generic
                                                                   : PortFilter::Hook::in_driver);
    if (!hook) return std::unexpected(hook.error());
    // Zero-copy works only with a program in the driver.
    const auto mode = *hook == PortFilter::Hook::generic ? PacketQueue::Mode::copy
                                                         : PacketQueue::Mode::zero_copy_if_able;
    for (std::uint32_t i = 0; i < queues; ++i) {
        auto queue = PacketQueue::open(interface, i, frame_length, mode);
        if (!queue) return std::unexpected(std::move(queue.error()));
        const int error = card->filter_->give_queue(i, (*queue)->descriptor());
        if (error != 0) return setup_failure("cannot register an AF_XDP socket", error);
        card->queues_.push_back(std::move(*queue));
    }
    return card;
}

/// Returns the hook that the filter is attached to.
std::expected<PortFilter::Hook, std::string> Card::attach(PortFilter::Hook preferred) {
    if (preferred == PortFilter::Hook::in_driver) {
        const int refusal = filter_->attach(preferred);
        if (refusal == 0) return preferred;
        warning_ = "AF_XDP uses the slower generic hook, because the driver ";
        warning_ += refusal == EOPNOTSUPP
                        ? "has no native XDP"
                        : fmt::format(
                              "refused native XDP ({}). Some drivers, such as ena and gve, need "
                              "half of the queues free (ethtool -L {} ...) or a smaller MTU",
                              std::generic_category().message(refusal), name_);
    }
    const int error = filter_->attach(PortFilter::Hook::generic);
    if (error == EBUSY || error == EEXIST) return std::unexpected("it already has an XDP program");
    if (error != 0) return setup_failure("cannot attach the XDP program", error);
    return PortFilter::Hook::generic;
}

}  // namespace tern::platform::xdp
