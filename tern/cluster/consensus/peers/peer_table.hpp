#pragma once
// What a member knows about the others from their status replies (CON-19.1). Pure.
//
// Only a reply to this member's own query gets here. It therefore comes from the process at the
// configured address, and was written after this member started.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "tern/cluster/consensus/peers/peer_messages.hpp"

namespace tern::cluster {

struct Peer {
    std::int32_t id = -1;
    std::optional<PeerStatus> status{};
    /// When it last sent a message without a stamp. A stamped message clears this.
    std::optional<std::int64_t> unstamped_ns{};
    bool is_learner = false;
    /// Its history contradicts this member's. It then has no status.
    bool is_forked = false;

    /// It runs Aeron, or a release of Tern that replays a log before it stores the term (CON-6.20).
    [[nodiscard]] bool replays_first() const {
        return unstamped_ns || (status && !status->stores_term_first);
    }
    [[nodiscard]] bool lacks_extended_calls() const {
        return unstamped_ns || (status && !status->has_extended_calls);
    }
};

class PeerTable {
  public:
    explicit PeerTable(const std::vector<std::int32_t>& ids) {
        for (const auto id : ids) peers_.push_back({.id = id});
    }

    /// What is known of the peers that remain is kept.
    void set_members(std::span<const ClusterMember> members, std::int32_t own_id) {
        std::vector<Peer> next;
        for (const auto& member : members) {
            if (member.id == own_id) {
                is_learner_ = member.is_learner;
                continue;
            }
            const auto* known = find(member.id);
            next.push_back(known != nullptr ? *known : Peer{.id = member.id});
            next.back().is_learner = member.is_learner;
        }
        peers_ = std::move(next);
    }

    /// Whether the member that keeps this table is a learner.
    [[nodiscard]] bool is_learner() const { return is_learner_; }
    [[nodiscard]] std::size_t other_voter_count() const {
        return static_cast<std::size_t>(std::ranges::count(peers_, false, &Peer::is_learner));
    }
    /// Voters and learners.
    [[nodiscard]] const std::vector<Peer>& all() const { return peers_; }
    [[nodiscard]] const Peer* find(std::int32_t id) const {
        const auto found = std::ranges::find(peers_, id, &Peer::id);
        return found == peers_.end() ? nullptr : &*found;
    }
    /// A quorum of all voters, which may include this member.
    [[nodiscard]] std::size_t quorum() const {
        return rules::quorum_of(other_voter_count() + (is_learner_ ? 0 : 1));
    }

    /// The number of other voters that have replied, and whose reply satisfies `test`.
    [[nodiscard]] std::size_t count(auto&& test) const {
        return static_cast<std::size_t>(std::ranges::count_if(peers_, [&](const Peer& peer) {
            return !peer.is_learner && peer.status && test(*peer.status);
        }));
    }
    [[nodiscard]] bool are_all(auto&& test) const { return count(test) == other_voter_count(); }
    [[nodiscard]] const PeerStatus* first(auto&& test) const {
        for (const auto& peer : peers_) {
            if (peer.status && test(*peer.status)) return &*peer.status;
        }
        return nullptr;
    }
    /// One for each other voter, or each other learner. Those whose reply fails `test` count as
    /// silent.
    [[nodiscard]] std::vector<rules::Testimony> testimonies(auto&& test,
                                                            bool of_learners = false) const {
        std::vector<rules::Testimony> result;
        result.reserve(peers_.size());
        for (const auto& peer : peers_) {
            if (peer.is_learner != of_learners) continue;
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
        update(id, [&](Peer& peer) {
            peer.status = std::move(status);
            peer.is_forked = false;
            peer.unstamped_ns.reset();
        });
    }
    void on_forked(std::int32_t id) {
        update(id, [](Peer& peer) {
            peer.status.reset();
            peer.is_forked = true;
        });
    }
    void forget_statuses() {
        for (auto& peer : peers_) peer.status.reset();
    }
    void on_stamped(std::int32_t id) {
        update(id, [](Peer& peer) { peer.unstamped_ns.reset(); });
    }
    void on_unstamped(std::int32_t id, std::int64_t now_ns) {
        update(id, [&](Peer& peer) {
            peer.status.reset();
            peer.unstamped_ns = now_ns;
        });
    }

  private:
    void update(std::int32_t id, auto&& change) {
        const auto found = std::ranges::find(peers_, id, &Peer::id);
        if (found != peers_.end()) change(*found);
    }

    std::vector<Peer> peers_;
    bool is_learner_ = false;
};

}  // namespace tern::cluster
