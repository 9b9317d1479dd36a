#pragma once
// The messages with which a member fetches a damaged part of its log from a peer (CON-21.4). Aeron
// and earlier releases ignore them.

#include <cstdint>

#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_messages.hpp"

namespace tern::cluster {

struct LogRangeRequest {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kLogRangeRequest};
    std::int64_t position = 0;             ///< of the first frame
    std::int64_t leadership_term_id = -1;  ///< that has this position in the sender's log
    std::int32_t offset = 0;               ///< how many bytes of that frame the sender has received
    std::int32_t member_id = -1;
    /// 1 if the sender has forgotten nothing, so that its term is right for uncommitted frames too.
    std::uint8_t is_voter = 0;

    static constexpr void fields(auto& m, auto& visit) {
        visit("position", m.position);
        visit("leadershipTermId", m.leadership_term_id);
        visit("offset", m.offset);
        visit("memberId", m.member_id);
        visit("isVoter", m.is_voter);
    }
};

struct LogRangeReply {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kLogRangeReply};
    /// The message then fits a consensus stream with the shortest terms.
    static constexpr std::size_t kMaxLength = 7 << 10;

    LogRangeRequest request{};
    std::int32_t member_id = -1;
    /// Aligned frames from the offset on. The last may be cut off. Padding has only its header.
    ConstBytes frames{};

    static constexpr void fields(auto& m, auto& visit) {
        LogRangeRequest::fields(m.request, visit);
        visit("supplierId", m.member_id);
        visit.data("frames", m.frames);
    }
};

}  // namespace tern::cluster
