#include "tern/platform/xdp/packet_poller.hpp"

#include <algorithm>
#include <bit>
#include <ranges>
#include <utility>

#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform::xdp {
namespace {

SocketAddress any_address_like(const SocketAddress& address) noexcept {
    return address.family() == SocketAddress::Family::ipv6
               ? SocketAddress::ipv6({}, address.port())
               : SocketAddress::ipv4({}, address.port());
}

}  // namespace

PacketPoller::~PacketPoller() {
    for (const auto& [socket, entry] : entries_) forget(*entry);
}

void PacketPoller::add(UdpSocket& socket, std::uint64_t token) {
    auto* receiving = dynamic_cast<ReceivingSocket*>(&socket);
    auto& entry = entries_[&socket];
    entry = std::make_unique<Entry>(Entry{receiving, token, false, {}});
    kernel_->add(socket, std::bit_cast<std::uint64_t>(entry.get()));
    if (receiving == nullptr) return;
    reads_queues_ = true;
    receiving->set_poller(this);
    if (receiving->group() != nullptr) return add_member(*entry, *receiving->group());
    by_address_[receiving->local()] = entry.get();
    entry->addresses = host_addresses(receiving->local());
    for (const auto& card : cards_) {
        for (const SocketAddress& address : entry->addresses) card->filter().add(address);
    }
}

void PacketPoller::add_member(Entry& entry, const Group& group) {
    const std::uint16_t port = entry.receiving->local().port();
    const SocketAddress address =
        group.address.family() == SocketAddress::Family::ipv6
            ? SocketAddress::ipv6(group.address.bytes(), port, group.interface_index)
            : group.address.with_port(port);
    for (const auto& card : cards_) {
        if (card->interface_index() != group.interface_index) continue;
        members_.push_back(
            {.entry = &entry, .card = card.get(), .address = address, .is_alone = false});
    }
}

void PacketPoller::set_alone(Member& member, bool is_alone) noexcept {
    if (std::exchange(member.is_alone, is_alone) == is_alone) return;
    if (is_alone) {
        member.card->filter().add(member.address);
    } else {
        member.card->filter().remove(member.address);
    }
}

/// Of a socket at any address those that the host has now: what else comes by is on its way to
/// others.
std::vector<SocketAddress> PacketPoller::host_addresses(const SocketAddress& bound) const {
    if (!bound.is_wildcard()) return {bound};
    std::vector<SocketAddress> addresses;
    for (const NetworkInterface& interface : network_.interfaces()) {
        if (interface.address.family() != bound.family()) continue;
        addresses.push_back(interface.address.with_port(bound.port()));
    }
    return addresses;
}

void PacketPoller::remove(UdpSocket& socket) {
    const auto found = entries_.find(&socket);
    if (found == entries_.end()) return;
    Entry& entry = *found->second;
    kernel_->remove(socket);
    forget(entry);
    entries_.erase(found);
}

void PacketPoller::forget(Entry& entry) {
    if (entry.receiving == nullptr) return;
    for (const auto& card : cards_) {
        for (const SocketAddress& address : entry.addresses) card->filter().remove(address);
    }
    if (entry.receiving->group() == nullptr) by_address_.erase(entry.receiving->local());
    if (const auto member = std::ranges::find(members_, &entry, &Member::entry);
        member != members_.end()) {
        set_alone(*member, false);
        members_.erase(member);
    }
    entry.receiving->give_packets_back();
    entry.receiving->set_poller(nullptr);
    std::erase(busy_, &entry);
}

void PacketPoller::wake_this_thread() noexcept {
    posix::WakeSet& set = posix::WakeSet::of_this_thread();
    if (woken_ == set.number()) return;
    woken_ = set.number();
    for (const auto& card : cards_) {
        for (const auto& queue : card->queues()) set.add(queue->descriptor());
    }
}

std::size_t PacketPoller::poll(std::span<std::uint64_t> tokens) noexcept {
    std::size_t count = 0;
    if (reads_queues_) {
        wake_this_thread();
        for (Member& member : members_) {
            set_alone(member, member.entry->receiving->group()->listeners == 1);
        }
        std::erase_if(busy_, [](Entry* entry) {
            if (entry->receiving->has_packets()) return false;
            entry->receiving->give_packets_back();
            return true;
        });
        if (busy_.empty()) take_packets();
        for (; count < std::min(tokens.size(), busy_.size()); ++count) {
            tokens[count] = busy_[count]->token;
            busy_[count]->is_told = true;
        }
    }
    const auto told = busy_ | std::views::take(count);
    const auto room = tokens.subspan(count);
    const std::size_t readable = kernel_->poll(room);
    for (std::size_t i = 0; i < readable; ++i) {
        auto& entry = *std::bit_cast<Entry*>(room[i]);
        if (entry.receiving != nullptr) entry.receiving->tell_of_datagrams();
        if (!entry.is_told) tokens[count++] = entry.token;
    }
    for (Entry* entry : told) entry->is_told = false;
    return count;
}

void PacketPoller::take_packets() {
    for (const auto& card : cards_) {
        for (const auto& queue : card->queues()) {
            for (int left = kPacketsPerPoll; left > 0; --left) {
                const Bytes packet = queue->receive();
                if (packet.empty()) break;
                hand_over(packet, *queue, *card);
            }
        }
    }
}

/// The filter may know a port longer than the socket lives, and a card may have damaged packets.
void PacketPoller::hand_over(Bytes packet, PacketQueue& queue, const Card& card) {
    const auto read = read_packet(packet, card.interface_index());
    Entry* entry = read ? find(read->destination, card) : nullptr;
    if (entry == nullptr || !entry->receiving->take(*read, packet.data(), queue)) {
        queue.release(packet.data());
    } else if (std::ranges::find(busy_, entry) == busy_.end()) {
        busy_.push_back(entry);
    }
}

PacketPoller::Entry* PacketPoller::find(const SocketAddress& destination, const Card& card) {
    if (destination.is_multicast()) {
        const auto member = std::ranges::find_if(members_, [&](const Member& each) {
            return each.card == &card && each.address == destination;
        });
        return member == members_.end() ? nullptr : member->entry;
    }
    auto found = by_address_.find(destination);
    if (found == by_address_.end()) found = by_address_.find(any_address_like(destination));
    return found == by_address_.end() ? nullptr : found->second;
}

}  // namespace tern::platform::xdp
