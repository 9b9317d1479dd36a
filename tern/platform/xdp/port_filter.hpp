#pragma once
// What a network card's packets meet before the kernel does: datagrams for ports of ours go to our
// packet queues, all else its usual way.
//
// Datagrams in fragments, with options or with VLAN tags are the kernel's as well; so is what is
// longer than the MTU, as trains are that come uncut over virtual interfaces, and everything while
// a queue of the card has no packet queue here. It ends with this object, or the process.
//
// Thread safety: one thread makes and ends it; add, remove and pass_everything are for any.

#include <cstdint>
#include <expected>
#include <memory>
#include <string>

#include "tern/platform/posix/file_descriptor.hpp"
#include "tern/platform/socket_address.hpp"

namespace tern::platform::xdp {

class PortFilter {
  public:
    /// As many ports as a driver may have at a time; the kernel serves those that come after.
    static constexpr std::uint32_t kMaxPorts = 65'536;

    /// Where packets meet it: in the card's driver, or behind it in the kernel.
    enum class Hook : std::uint8_t { in_driver, generic };

    /// Of the interface with this index. Or why not.
    [[nodiscard]] static std::expected<std::unique_ptr<PortFilter>, std::string> open(
        std::uint32_t interface_index, std::uint32_t mtu);

    /// Returns 0 or an errno. After a failure another hook may be tried.
    [[nodiscard]] int attach(Hook hook) noexcept;

    /// From here on packets of the card's queue go to the packet queue with this file descriptor.
    /// Errno, or 0.
    [[nodiscard]] int give_queue(std::uint32_t queue, int packet_queue) noexcept;
    /// Withdraws the first `queues` queues, so that the kernel receives all of their packets.
    void pass_everything(std::uint32_t queues) noexcept;

    /// Datagrams to this address, which is one of the host's or a group's, and port. Where the
    /// system refuses, the kernel goes on serving them.
    void add(const SocketAddress& address) noexcept;
    void remove(const SocketAddress& address) noexcept;

  private:
    PortFilter() = default;

    std::uint32_t interface_index_ = 0;
    posix::FileDescriptor ports_;   // a map of the kernel's: those that are ours
    posix::FileDescriptor queues_;  // the same of packet queues, by the card's queue
    posix::FileDescriptor program_;
    posix::FileDescriptor attached_;
};

}  // namespace tern::platform::xdp
