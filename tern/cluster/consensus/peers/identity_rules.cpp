#include "tern/cluster/consensus/peers/identity_rules.hpp"

#include <algorithm>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {
namespace {

bool any_status(const PeerStatus& /*status*/) { return true; }
bool holds_data(const PeerStatus& status) { return status.testimony.has_data; }
bool has_identity(const PeerStatus& status) { return status.identity.is_set(); }

bool has_lowest_id(const OwnView& own, const PeerTable& peers, auto&& is_present) {
    return std::ranges::none_of(peers.all(), [&](const Peer& peer) {
        return peer.id < own.member_id && peer.status && is_present(*peer.status);
    });
}

bool is_in_use(ClusterIdentity identity, const PeerTable& peers) {
    return peers.count([&](const PeerStatus& status) {
        return status.identity == identity && holds_data(status);
    }) > 0;
}

/// A founder vouches for the processes that it has heard. Each peer must have been empty after all
/// of them started, or one of them may have committed entries with it and then lost its disk.
bool are_replies_concurrent(const PeerTable& peers) {
    return peers.are_all([&](const PeerStatus& one) {
        return peers.are_all(
            [&](const PeerStatus& other) { return one.asked_ns >= other.known_since_ns; });
    });
}

/// Empty members that have chosen different identities agree on the lowest.
ClusterIdentity lowest_identity(const OwnView& own, const PeerTable& peers) {
    auto lowest = own.state.identity;
    for (const auto& peer : peers.all()) {
        if (!peer.status || !has_identity(*peer.status)) continue;
        if (!lowest.is_set() || peer.status->identity < lowest) lowest = peer.status->identity;
    }
    return lowest;
}

/// The identity of the cluster that a recovering member joins, and whether that cluster is sealed.
Enrolment cluster_to_join(const OwnView& own, const PeerTable& peers) {
    if (own.state.identity.is_set()) return {{}, own.state.identity, own.state.is_sealed};
    const auto* guide = peers.first([](const PeerStatus& status) {
        return status.testimony.office == rules::Office::leader || status.testimony.accepts_loss;
    });
    if (guide == nullptr) guide = peers.first(holds_data);
    if (guide == nullptr) return {};
    return {{}, guide->identity, guide->has(status_flags::kSealed)};
}

/// The first election of a cluster can end with an empty log on its winner, and with voters that
/// have given up the identity in the meantime. As when all members are empty, nothing can be lost.
bool is_founding_stuck(const OwnView& own, const PeerTable& peers, auto&& is_witness) {
    const auto is_voter = [](const PeerStatus& status) {
        return status.testimony.standing == rules::Standing::voter;
    };
    const auto has_no_entries = [&](const PeerStatus& status) {
        return is_witness(status) &&
               (!holds_data(status) || (is_voter(status) && status.snapshot.empty() &&
                                        status.testimony.log.position == kEmptyLog.position));
    };
    return !own.has_data && !own.state.configuration.id.is_set() && peers.count(holds_data) > 0 &&
           peers.are_all(has_no_entries) && peers.count(is_voter) < peers.quorum() &&
           !planted(Fault::empty_log_blocks_founding);
}

}  // namespace

std::optional<Enrolment> enrol_as_founder(const OwnView& own, const PeerTable& peers,
                                          Founders founders) {
    if (own.has_data || own.state.configuration.id.is_set()) return std::nullopt;
    const auto testimonies = peers.testimonies(any_status);
    auto admission = rules::admit_by_best(testimonies, kEmptyLog);
    admission.floor = kEmptyLog;
    if (const auto* founder =
            peers.first([](const auto& status) { return status.has(status_flags::kFounder); })) {
        return Enrolment{admission, founder->identity, true};
    }
    if (founders == Founders::none) return std::nullopt;
    const Enrolment founding{admission, lowest_identity(own, peers), true, true};
    if (rules::is_new_cluster(own.has_data, testimonies) && are_replies_concurrent(peers) &&
        (founding.identity.is_set() || has_lowest_id(own, peers, any_status))) {
        return founding;
    }
    const auto is_fresh = [&](const auto& status) { return status.asked_ns >= own.fresh_since_ns; };
    if (peers.count(holds_data) > 0 || peers.count(is_fresh) + 1 < peers.quorum()) {
        return std::nullopt;
    }
    // An identity shows that a cluster was founded before, and the absent members may hold its log.
    const bool is_due = founders == Founders::majority && !founding.identity.is_set() &&
                        has_lowest_id(own, peers, is_fresh);
    return is_due || founders == Founders::requested ? std::optional(founding) : std::nullopt;
}

std::optional<Enrolment> enrol_safely(const OwnView& own, const PeerTable& peers) {
    auto enrolment = cluster_to_join(own, peers);
    const auto is_witness = [&](const PeerStatus& status) {
        if (!has_identity(status) && status.testimony.standing != rules::Standing::voter)
            return true;
        return status.identity == enrolment.identity &&
               (rules::is_counted(status.configuration, own.state.configuration.id) ||
                planted(Fault::admission_ignores_configuration));
    };
    auto learners = peers.testimonies(is_witness, true);
    if (planted(Fault::admission_ignores_learners)) learners.clear();
    auto admission = rules::admit(own.state.standing, peers.is_learner(),
                                  peers.testimonies(is_witness), learners, kEmptyLog);
    if (!admission && is_founding_stuck(own, peers, is_witness)) {
        admission = rules::admit_by_best(peers.testimonies(is_witness), kEmptyLog);
    }
    if (!admission) return std::nullopt;
    enrolment.admission = *admission;
    return enrolment;
}

Enrolment enrol_at_once(const OwnView& own, const PeerTable& peers) {
    auto enrolment = cluster_to_join(own, peers);
    enrolment.admission = rules::admit_by_best({}, kEmptyLog);
    return enrolment;
}

std::optional<ClusterIdentity> offered_identity(const OwnView& own, const PeerTable& peers) {
    const auto* offer = peers.first([&](const PeerStatus& status) {
        return has_identity(status) && (!own.has_data || !status.has(status_flags::kSealed));
    });
    return offer == nullptr ? std::nullopt : std::optional(offer->identity);
}

bool chooses_identity(const OwnView& own, const PeerTable& peers) {
    return peers.are_all([](const PeerStatus& status) { return !has_identity(status); }) &&
           has_lowest_id(own, peers, any_status);
}

std::optional<ClusterIdentity> majority_identity(const OwnView& own, const PeerTable& peers) {
    const auto* other = peers.first([&](const PeerStatus& one) {
        const auto is_same = [&](const PeerStatus& status) {
            return status.identity == one.identity;
        };
        return has_identity(one) && one.identity != own.state.identity &&
               peers.count(is_same) >= peers.quorum();
    });
    return other == nullptr ? std::nullopt : std::optional(other->identity);
}

std::optional<ClusterIdentity> rival_to_join(const OwnView& own, const PeerTable& peers) {
    if (own.has_data || own.state.standing != rules::Standing::voter ||
        !own.state.identity.is_set() || own.state.configuration.id.is_set() ||
        is_in_use(own.state.identity, peers) || planted(Fault::rival_founding_ignored)) {
        return std::nullopt;
    }
    const auto* rival = peers.first([&](const PeerStatus& status) {
        return status.has(status_flags::kFounder) && holds_data(status) &&
               status.identity != own.state.identity;
    });
    return rival == nullptr ? std::nullopt : std::optional(rival->identity);
}

bool gives_up_identity(const OwnView& own, const PeerTable& peers) {
    const auto identity = own.state.identity;
    if (own.has_data || !identity.is_set()) return false;
    // A silent peer may hold the data of this member's cluster. Waiting for it is safe unless the
    // empty members could elect a leader in the meantime.
    const auto allies =
        peers.count([&](const PeerStatus& status) { return status.identity == identity; });
    const bool can_wait = !peers.are_all(any_status) && allies + 1 < peers.quorum();
    const bool has_rival = peers.count([&](const PeerStatus& status) {
        return has_identity(status) && status.identity != identity &&
               (holds_data(status) ? !can_wait : status.identity < identity);
    }) > 0;
    return (has_rival && !is_in_use(identity, peers)) || majority_identity(own, peers);
}

}  // namespace tern::cluster
