// What a member tells its leader about its services' outcomes, and the rule by which the leader
// draws a verdict from these votes (ONC-11). Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "tern/cluster/service/outcome_ledger.hpp"
#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_consensus_messages.hpp"

namespace tern::cluster {

inline constexpr std::int64_t kNoFailure = INT64_MAX;

struct OutcomeVote {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kOutcomeVote};

    std::int64_t decided_end = 0;
    std::int64_t pending_end = 0;    ///< 0 unless all its services have reached the window's end
    std::int64_t limits_digest = 0;  ///< of its programs' limits
    /// It repairs itself, and needs a snapshot at or after this position. Otherwise it is 0.
    std::int64_t wanted_snapshot = 0;
    /// The positions of each window's first exception.
    std::int64_t pending_failure = kNoFailure;
    std::int64_t open_failure = kNoFailure;
    std::int32_t member_id = -1;
    std::uint8_t has_diverged = 0;
    std::uint8_t has_open_outcomes = 0;
    std::uint8_t is_holding = 0;  ///< Its responses wait for a verdict.
    std::int64_t confirmed = 0;   ///< how far it has ever known its outcomes to be confirmed
    ConstBytes digests{};         ///< each service's OutcomeDigest of the pending window

    static constexpr void fields(auto& m, auto& visit) {
        visit("decidedEnd", m.decided_end);
        visit("pendingEnd", m.pending_end);
        visit("limitsDigest", m.limits_digest);
        visit("wantedSnapshot", m.wanted_snapshot);
        visit("pendingFailure", m.pending_failure);
        visit("openFailure", m.open_failure);
        visit("memberId", m.member_id);
        visit("hasDiverged", m.has_diverged);
        visit("hasOpenOutcomes", m.has_open_outcomes);
        visit("isHolding", m.is_holding);
        constexpr std::uint16_t kSinceVersion = 1;  // Tern 1.1 does not send it.
        visit("confirmed", m.confirmed, kSinceVersion);
        visit.data("digests", m.digests);
    }
};

/// What one voter has computed for the pending window.
struct Witness {
    std::vector<OutcomeDigest> digests;
    std::int64_t confirmed = 0;
    bool is_leader = false;
};

struct Hearing {
    /// The voters that have not diverged. A diverged one neither votes nor counts.
    std::size_t sound_voters = 0;
    std::size_t quorum = 0;  ///< of all voters
    bool compares_details = true;
    /// A quorum has voted so long ago that no mark can still be on its way.
    bool have_marks_arrived = false;
};

struct Verdict {
    const Witness* witness = nullptr;  ///< whose digests the log records
    Agreement agreement = Agreement::none;
};

/// Returns nothing while further votes are needed.
[[nodiscard]] std::optional<Verdict> reach_verdict(std::span<const Witness> witnesses,
                                                   const Hearing& hearing);

}  // namespace tern::cluster
