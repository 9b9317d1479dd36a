#include "tern/platform/xdp/stream_sockets.hpp"

#include <algorithm>

namespace tern::platform::xdp {

SendingSocket::SendingSocket(std::unique_ptr<UdpSocket> real, const UdpSocketOptions& options,
                             std::span<const std::unique_ptr<Card>> cards, NextHops& hops)
    : WrappedSocket(std::move(real)),
      local_(WrappedSocket::local_address()),
      options_(options),
      cards_(cards),
      hops_(hops) {}

SendingSocket::Destination& SendingSocket::find(const SocketAddress& address) {
    if (last_ != nullptr && *last_address_ == address) return *last_;
    auto found = destinations_.find(address);
    if (found == destinations_.end()) {
        if (destinations_.size() == kMaxDestinations) destinations_.clear();
        found = destinations_.try_emplace(address).first;
        if (address.is_multicast()) {
            found->second.group = hops_.watch(address, options_.multicast_interface_index);
        } else {
            found->second.hop = hops_.find(address);
        }
    }
    last_address_ = &found->first;
    last_ = &found->second;
    return *last_;
}

std::optional<NextHop::Way> SendingSocket::way_to(Destination& destination) noexcept {
    if (destination.hop) return destination.hop->way();
    const Group& group = *destination.group;
    if (group.listeners != 0) return std::nullopt;
    return NextHop::Way{group.interface_index, mac_address_of(group.address)};
}

DatagramFlow SendingSocket::flow_to(const Destination& destination,
                                    const SocketAddress& address) const noexcept {
    if (destination.hop) {
        return {destination.hop->source().with_port(local_.port()), address,
                options_.traffic_class};
    }
    const SocketAddress& source = local_.is_wildcard() ? options_.multicast_interface : local_;
    return {source.with_port(local_.port()), address, options_.traffic_class,
            options_.multicast_ttl};
}

/// Nullopt: the kernel's sockets shall carry it.
std::optional<SendingSocket::Way> SendingSocket::way_of(const Train& train) noexcept {
    Destination& destination = find(*train.destination);
    const auto way = way_to(destination);
    if (!way) return std::nullopt;
    const auto card = std::ranges::find(cards_, way->interface_index,
                                        [](const auto& c) { return c->interface_index(); });
    if (card == cards_.end()) return std::nullopt;
    if (!destination.headers) {
        const DatagramFlow flow = flow_to(destination, *train.destination);
        destination.is_from_here =
            local_.is_wildcard() ? !flow.source.is_wildcard() : local_ == flow.source;
        destination.headers.emplace(flow);
    }
    const std::size_t length =
        destination.headers->length() - kEthernetHeaderLength + train.segment_length;
    if (!destination.is_from_here || length > (*card)->mtu()) return std::nullopt;
    return Way{card->get(), &*destination.headers, way->neighbour};
}

SendResult SendingSocket::send(std::span<const Train> trains) noexcept {
    SendResult result;
    while (!trains.empty()) {
        std::size_t count = 1;
        SendResult part;
        if (const auto way = way_of(trains.front())) {
            part = send_packets(trains.front(), *way);
        } else {  // with those behind it that are the kernel's, too
            while (count < trains.size() && !way_of(trains[count])) ++count;
            part = WrappedSocket::send(trains.first(count));
        }
        std::int64_t length = 0;
        for (const Train& train : trains.first(count)) length += std::ssize(train.bytes);
        result.bytes += part.bytes;
        result.error = part.error;
        if (part.error != 0 || part.bytes < length) break;
        trains = trains.subspan(count);
    }
    return result;
}

/// What a card that has gone refuses is lost, as on a wire: the next datagrams are the kernel's
/// again.
SendResult SendingSocket::send_packets(const Train& train, const Way& way) noexcept {
    PacketQueue& queue = *way.card->queues().front();
    std::size_t sent = 0;
    while (sent < train.bytes.size()) {
        std::byte* packet = queue.reserve();
        if (packet == nullptr) break;
        const std::size_t length =
            std::min<std::size_t>(train.segment_length, train.bytes.size() - sent);
        queue.commit(way.headers->write(way.card->address(), way.neighbour,
                                        train.bytes.subspan(sent, length), packet));
        sent += length;
    }
    queue.flush();
    return {.bytes = static_cast<std::int64_t>(sent), .error = 0};
}

ReceivingSocket::~ReceivingSocket() {
    if (poller_ != nullptr) poller_->remove(*this);
}

bool ReceivingSocket::take(const ReceivedPacket& packet, std::byte* frame, PacketQueue& queue) {
    if (!peer_.empty() && packet.source != peer_) return false;
    packets_.push_back({frame, &queue, packet.payload, packet.source});
    return true;
}

void ReceivingSocket::give_packets_back() noexcept {
    for (const Packet& packet : packets_) packet.queue->release(packet.frame);
    packets_.clear();
    next_ = 0;
}

std::size_t ReceivingSocket::receive(std::span<Datagram> out) noexcept {
    std::size_t count = 0;
    for (; count < out.size() && has_packets(); ++count) {
        const Packet& packet = packets_[next_++];
        out[count] = {.bytes = packet.payload, .source = packet.source, .receive_timestamp_ns = 0};
    }
    if (has_datagrams_ && count < out.size()) {
        has_datagrams_ = false;  // a poller tells as long as there are
        count += WrappedSocket::receive(out.subspan(count));
    }
    return count;
}

bool ReceivingSocket::connect(const SocketAddress& peer) noexcept {
    const bool is_connected = WrappedSocket::connect(peer);
    peer_ = is_connected ? peer : SocketAddress{};
    return is_connected;
}

}  // namespace tern::platform::xdp
