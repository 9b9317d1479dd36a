#include "tern/platform/xdp/stream_sockets.hpp"

#include <algorithm>

namespace tern::platform::xdp {

SendingSocket::SendingSocket(std::unique_ptr<UdpSocket> real, const UdpSocketOptions& options,
                             NextHops& hops)
    : WrappedSocket(std::move(real)),
      local_(WrappedSocket::local_address()),
      options_(options),
      hops_(hops) {}

/// Connecting may give the socket another source address, and with it other routes.
bool SendingSocket::connect(const SocketAddress& peer) noexcept {
    const bool is_connected = WrappedSocket::connect(peer);
    local_ = WrappedSocket::local_address();
    destinations_.clear();
    last_ = nullptr;
    return is_connected;
}

NextHop& SendingSocket::find(const SocketAddress& address) {
    if (last_ != nullptr && *last_address_ == address) return *last_;
    auto found = destinations_.find(address);
    if (found == destinations_.end()) {
        if (destinations_.size() == kMaxDestinations) destinations_.clear();
        found = destinations_.try_emplace(address, hops_.find(query_for(address))).first;
    }
    last_address_ = &found->first;
    last_ = found->second.get();
    return *last_;
}

RouteQuery SendingSocket::query_for(const SocketAddress& destination) const noexcept {
    // A link-local source address binds the socket to its interface.
    RouteQuery query{{local_, destination, options_.traffic_class},
                     destination.scope_id() != 0 ? destination.scope_id() : local_.scope_id()};
    if (!destination.is_multicast()) return query;
    query.flow.hops = options_.multicast_ttl;
    if (query.interface_index == 0) query.interface_index = options_.multicast_interface_index;
    // IP_MULTICAST_IF chooses the source address as well. IPV6_MULTICAST_IF does not.
    if (local_.is_wildcard() &&
        options_.multicast_interface.family() == SocketAddress::Family::ipv4) {
        query.flow.source = options_.multicast_interface.with_port(local_.port());
    }
    return query;
}

/// Null: the kernel's sockets shall carry it.
const NextHop::Way* SendingSocket::way_of(const Train& train) noexcept {
    if (train.destination->family() != local_.family()) return nullptr;
    const NextHop::Way* way = find(*train.destination).way();
    return way != nullptr && train.segment_length <= way->max_payload ? way : nullptr;
}

SendResult SendingSocket::send(std::span<const Train> trains) noexcept {
    const auto is_bulk = [](const Train& train) {
        return train.bytes.size() > (kMinBulkDatagrams - 1) * train.segment_length;
    };
    if (std::ranges::any_of(trains, is_bulk)) return WrappedSocket::send(trains);
    SendResult result;
    while (!trains.empty()) {
        std::size_t count = 1;
        SendResult part;
        if (const NextHop::Way* way = way_of(trains.front())) {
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
SendResult SendingSocket::send_packets(const Train& train, const NextHop::Way& way) noexcept {
    PacketQueue& queue = *way.card->queues().front();
    std::size_t sent = 0;
    while (sent < train.bytes.size()) {
        std::byte* packet = queue.reserve();
        if (packet == nullptr) break;
        const std::size_t length =
            std::min<std::size_t>(train.segment_length, train.bytes.size() - sent);
        queue.commit(
            way.headers.write(way.from, way.to, train.bytes.subspan(sent, length), packet));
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
