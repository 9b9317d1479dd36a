#pragma once
// A network card whose streams go past the kernel. Each of its queues is received from; packets
// leave by the first.
//
// Thread safety: as of its parts.

#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "tern/platform/xdp/packet.hpp"
#include "tern/platform/xdp/packet_queue.hpp"
#include "tern/platform/xdp/port_filter.hpp"

namespace tern::platform::xdp {

class Card {
  public:
    /// Or why not.
    [[nodiscard]] static std::expected<std::unique_ptr<Card>, std::string> open(
        const std::string& interface);

    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    /// Why it has fallen back from native XDP to the generic hook, or empty.
    [[nodiscard]] const std::string& warning() const noexcept { return warning_; }
    [[nodiscard]] std::uint32_t interface_index() const noexcept { return interface_index_; }
    /// The address that it had when it was opened.
    [[nodiscard]] const MacAddress& address() const noexcept { return address_; }
    /// Of an IP packet.
    [[nodiscard]] std::uint32_t mtu() const noexcept { return mtu_; }
    [[nodiscard]] PortFilter& filter() noexcept { return *filter_; }
    [[nodiscard]] std::span<const std::unique_ptr<PacketQueue>> queues() noexcept {
        return queues_;
    }

  private:
    Card() = default;
    [[nodiscard]] std::expected<PortFilter::Hook, std::string> attach(PortFilter::Hook preferred);

    std::string name_;
    std::string warning_;
    std::uint32_t interface_index_ = 0;
    MacAddress address_{};
    std::uint32_t mtu_ = 0;
    std::vector<std::unique_ptr<PacketQueue>> queues_;
    std::unique_ptr<PortFilter> filter_;  // ends first: the kernel takes over
};

}  // namespace tern::platform::xdp
