#pragma once
// What a member knows about the others from their status replies (CON-19.1). Pure.
//
// Only a reply to this member's own query gets here. It therefore comes from the process at the
// configured address, and was written after this member started.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/peers/peer_messages.hpp"

namespace tern::cluster {

struct Peer {
    std::int32_t id = -1;
    std::optional<PeerStatus> status{};
    /// When it last sent a message without a stamp. A stamped message clears this.
    std::optional<std::int64_t> unstamped_ns{};
};

class PeerTable {
  public:
    explicit PeerTable(const std::vector<std::int32_t>& ids) {
        for (const auto id : ids) peers_.push_back({.id = id});
    }

    [[nodiscard]] const std::vector<Peer>& all() const { return peers_; }
    [[nodiscard]] const Peer* find(std::int32_t id) const {
        const auto found = std::ranges::find(peers_, id, &Peer::id);
        return found == peers_.end() ? nullptr : &*found;
    }
    /// A quorum of the whole cluster, this member included.
    [[nodiscard]] std::size_t quorum() const { return rules::quorum_of(peers_.size() + 1); }

    /// The number of peers that have replied, and whose reply satisfies `test`.
    [[nodiscard]] std::size_t count(auto&& test) const {
        return static_cast<std::size_t>(std::ranges::count_if(
            peers_, [&](const Peer& peer) { return peer.status && test(*peer.status); }));
    }
    [[nodiscard]] bool are_all(auto&& test) const { return count(test) == peers_.size(); }
    [[nodiscard]] const PeerStatus* first(auto&& test) const {
        for (const auto& peer : peers_) {
            if (peer.status && test(*peer.status)) return &*peer.status;
        }
        return nullptr;
    }
    /// One for each peer. Those whose reply fails `test` count as silent.
    [[nodiscard]] std::vector<rules::Testimony> testimonies(auto&& test) const {
        std::vector<rules::Testimony> result;
        result.reserve(peers_.size());
        for (const auto& peer : peers_) {
            result.push_back(peer.status && test(*peer.status) ? peer.status->testimony
                                                               : rules::Testimony{});
        }
        return result;
    }
    /// Whether a member has sent a message without a stamp since `since_ns`.
    [[nodiscard]] bool hears_unstamped(std::int64_t since_ns) const {
        return std::ranges::any_of(peers_,
                                   [&](const Peer& peer) { return peer.unstamped_ns >= since_ns; });
    }

    void on_status(std::int32_t id, PeerStatus status) {
        update(id, [&](Peer& peer) { peer = {.id = id, .status = std::move(status)}; });
    }
    void on_stamped(std::int32_t id) {
        update(id, [](Peer& peer) { peer.unstamped_ns.reset(); });
    }
    void on_unstamped(std::int32_t id, std::int64_t now_ns) {
        update(id, [&](Peer& peer) { peer = {.id = id, .unstamped_ns = now_ns}; });
    }

  private:
    void update(std::int32_t id, auto&& change) {
        const auto found = std::ranges::find(peers_, id, &Peer::id);
        if (found != peers_.end()) change(*found);
    }

    std::vector<Peer> peers_;
};

}  // namespace tern::cluster
