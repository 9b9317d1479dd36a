// The messages of a round of reads, on the consensus stream (QRY-3).
#pragma once

#include "tern/cluster/consensus/peers/peer_messages.hpp"
#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_messages.hpp"

namespace tern::cluster {

struct ReadProbe {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kReadProbe};
    std::uint64_t round = 0;  ///< Each start of a member counts on from a random number.
    std::int64_t leadership_term_id = -1;
    std::int32_t member_id = -1;

    static constexpr void fields(auto& m, auto& visit) {
        visit("round", m.round);
        visit("leadershipTermId", m.leadership_term_id);
        visit("memberId", m.member_id);
    }
};

struct ReadConfirmation {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kReadConfirmation};
    std::uint64_t round = 0;
    std::int64_t read_index = -1;  ///< Only the leader sends one.
    std::int32_t member_id = -1;
    std::uint8_t counts = 0;
    std::int64_t timestamp = 0;  ///< the sender's clock, in the cluster's unit

    static constexpr void fields(auto& m, auto& visit) {
        visit("round", m.round);
        visit("readIndex", m.read_index);
        visit("memberId", m.member_id);
        visit("counts", m.counts);
        visit("timestamp", m.timestamp, kOptionalField);
    }
};

}  // namespace tern::cluster
