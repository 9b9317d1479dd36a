#pragma once
// Tells which sockets have something to receive, from the kernel or from network cards. Internal to
// xdp/; users see network.hpp.
//
// Thread safety: as of SocketPoller.

#include <cstdint>
#include <memory>
#include <span>
#include <unordered_map>
#include <vector>

#include "tern/platform/network.hpp"
#include "tern/platform/xdp/card.hpp"
#include "tern/platform/xdp/stream_sockets.hpp"

namespace tern::platform::xdp {

class PacketPoller final : public SocketPoller {
  public:
    /// Packets that a poll takes of each queue, at most. No more are taken until they are received.
    static constexpr int kPacketsPerPoll = 64;

    /// `kernel` polls the sockets beneath, of `network`, which outlives this, as the cards do.
    PacketPoller(std::unique_ptr<SocketPoller> kernel, Network& network,
                 std::span<const std::unique_ptr<Card>> cards)
        : kernel_(std::move(kernel)), network_(network), cards_(cards) {}

    ~PacketPoller() override;
    PacketPoller(const PacketPoller&) = delete;
    PacketPoller& operator=(const PacketPoller&) = delete;

    void add(UdpSocket& socket, std::uint64_t token) override;
    void remove(UdpSocket& socket) override;
    std::size_t poll(std::span<std::uint64_t> tokens) noexcept override;

  private:
    struct Entry {
        ReceivingSocket* receiving;  ///< null: only the kernel has something for it
        std::uint64_t token;
        bool is_told;                          ///< in this poll
        std::vector<SocketAddress> addresses;  ///< that cards take packets for
    };
    /// A socket that has joined a group on one of the cards.
    struct Member {
        Entry* entry;
        Card* card;
        SocketAddress address;  ///< as packets to it are read
        bool is_alone;          ///< on this host: the card takes the group's packets
    };
    void add_member(Entry& entry, const Group& group);
    static void set_alone(Member& member, bool is_alone) noexcept;
    void forget(Entry& entry);
    [[nodiscard]] std::vector<SocketAddress> host_addresses(const SocketAddress& bound) const;
    void wake_this_thread() noexcept;
    void take_packets();
    void hand_over(Bytes packet, PacketQueue& queue, const Card& card);
    [[nodiscard]] Entry* find(const SocketAddress& destination, const Card& card);

    std::unique_ptr<SocketPoller> kernel_;
    Network& network_;
    std::span<const std::unique_ptr<Card>> cards_;
    std::unordered_map<UdpSocket*, std::unique_ptr<Entry>> entries_;
    std::unordered_map<SocketAddress, Entry*> by_address_;  // those that packets come for
    std::vector<Member> members_;
    std::vector<Entry*> busy_;  // have packets, or had them in the last poll
    // Set by the first socket that receives a stream. The queues are still drained after the last
    // one has left, because a zero-copy NIC needs their frames for the kernel's packets, too.
    bool reads_queues_ = false;
    std::uint64_t woken_ = 0;  // WakeSet::number() of who is woken by cards
};

}  // namespace tern::platform::xdp
