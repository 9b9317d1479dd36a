#pragma once
// The sockets whose streams go past the kernel. Internal to xdp/; users see network.hpp.
//
// Thread safety: as of UdpSocket.

#include <memory>
#include <span>
#include <unordered_map>
#include <vector>

#include "tern/platform/wrapped_network.hpp"
#include "tern/platform/xdp/card.hpp"
#include "tern/platform/xdp/next_hops.hpp"

namespace tern::platform::xdp {

/// A stream goes out. Each datagram goes by the card that the kernel would take, if it is one of
/// these.
class SendingSocket final : public WrappedSocket {
  public:
    /// Destinations that a socket remembers; with more it begins anew.
    static constexpr std::size_t kMaxDestinations = 4096;
    /// A batch of this many datagrams goes by socket, where the kernel handles it as one (GSO).
    static constexpr std::size_t kMinBulkDatagrams = 8;

    /// `hops` outlives this.
    SendingSocket(std::unique_ptr<UdpSocket> real, const UdpSocketOptions& options, NextHops& hops);

    SendResult send(std::span<const Train> trains) noexcept override;
    [[nodiscard]] bool connect(const SocketAddress& peer) noexcept override;

  private:
    [[nodiscard]] NextHop& find(const SocketAddress& address);
    [[nodiscard]] RouteQuery query_for(const SocketAddress& destination) const noexcept;
    [[nodiscard]] const NextHop::Way* way_of(const Train& train) noexcept;
    static SendResult send_packets(const Train& train, const NextHop::Way& way) noexcept;

    SocketAddress local_;
    UdpSocketOptions options_;
    NextHops& hops_;
    std::unordered_map<SocketAddress, std::shared_ptr<NextHop>> destinations_;
    const SocketAddress* last_address_ = nullptr;  // in there
    NextHop* last_ = nullptr;
};

/// A stream comes in: by the packets that a poller gives it, and by the kernel.
class ReceivingSocket final : public WrappedSocket {
  public:
    /// `group`: the one that it has joined, or null.
    ReceivingSocket(std::unique_ptr<UdpSocket> real, const SocketAddress& peer,
                    std::shared_ptr<const Group> group)
        : WrappedSocket(std::move(real)),
          local_(WrappedSocket::local_address()),
          peer_(peer),
          group_(std::move(group)) {}

    ~ReceivingSocket() override;
    ReceivingSocket(const ReceivingSocket&) = delete;
    ReceivingSocket& operator=(const ReceivingSocket&) = delete;

    std::size_t receive(std::span<Datagram> out) noexcept override;
    [[nodiscard]] bool connect(const SocketAddress& peer) noexcept override;
    [[nodiscard]] const SocketAddress& local() const noexcept { return local_; }
    [[nodiscard]] const Group* group() const noexcept { return group_.get(); }

    // The poller's, on its thread.

    /// It forgets the socket when that is destroyed; null when it has.
    void set_poller(SocketPoller* poller) noexcept { poller_ = poller; }
    /// The packet is the socket's now, unless it returns false.
    [[nodiscard]] bool take(const ReceivedPacket& packet, std::byte* frame, PacketQueue& queue);
    [[nodiscard]] bool has_packets() const noexcept { return next_ < packets_.size(); }
    void give_packets_back() noexcept;
    void tell_of_datagrams() noexcept { has_datagrams_ = true; }  ///< that the kernel has

  private:
    struct Packet {
        std::byte* frame;
        PacketQueue* queue;
        Bytes payload;
        SocketAddress source;
    };

    const SocketAddress local_;
    SocketAddress peer_;
    std::shared_ptr<const Group> group_;
    std::vector<Packet> packets_;
    std::size_t next_ = 0;  // of these
    SocketPoller* poller_ = nullptr;
    bool has_datagrams_ = false;
};

}  // namespace tern::platform::xdp
