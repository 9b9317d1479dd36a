#pragma once
// The messages of `tern status` (CLF-23.2). Aeron ignores them.

#include <cstdint>
#include <string_view>

#include "tern/cluster/impairments.hpp"
#include "tern/cluster/outage.hpp"
#include "tern/cluster/service/call_limits.hpp"
#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_consensus_messages.hpp"

namespace tern::cluster {

/// Sent to a member's ingress or consensus endpoint.
struct MemberStatusRequest {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kMemberStatusRequest};

    std::int64_t correlation_id = -1;
    std::int32_t response_stream_id = 0;
    std::string_view response_channel{};
    ConstBytes encoded_credentials{};

    static constexpr void fields(auto& m, auto& visit) {
        visit("correlationId", m.correlation_id);
        visit("responseStreamId", m.response_stream_id);
        visit.data("responseChannel", m.response_channel);
        visit.data("encodedCredentials", m.encoded_credentials);
    }
};

struct MemberFigures {
    std::int64_t identity_high = 0;
    std::int64_t identity_low = 0;
    std::int64_t membership_version = 0;  ///< 0 at level 0
    std::int64_t leadership_term_id = -1;
    std::int64_t commit_position = 0;
    std::int64_t log_length = 0;  ///< of the part that the member still stores
    std::int64_t snapshot_position = -1;
    std::int64_t snapshot_age_ms = -1;
    std::int64_t free_bytes = -1;  ///< on the file system of the cluster directory
    std::int32_t member_id = -1;
    std::int32_t leader_id = -1;  ///< -1 unless the member has a leader now
    std::int32_t voter_count = 0;
    std::int32_t snapshot_count = 0;
    std::int32_t state = 0;           ///< a ModuleState
    std::int32_t recovery_stage = 0;  ///< a RecoveryStage
    std::int32_t retention = 0;       ///< a RetentionState
};

struct MemberStatusResponse {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kMemberStatusResponse};

    std::int64_t correlation_id = -1;
    MemberFigures figures{};
    std::string_view release{};
    std::string_view member_list{};  ///< The voters come first.

    static constexpr void fields(auto& m, auto& visit) {
        visit("correlationId", m.correlation_id);
        visit("identityHigh", m.figures.identity_high);
        visit("identityLow", m.figures.identity_low);
        visit("membershipVersion", m.figures.membership_version);
        visit("leadershipTermId", m.figures.leadership_term_id);
        visit("commitPosition", m.figures.commit_position);
        visit("logLength", m.figures.log_length);
        visit("snapshotPosition", m.figures.snapshot_position);
        visit("snapshotAgeMs", m.figures.snapshot_age_ms);
        visit("freeBytes", m.figures.free_bytes);
        visit("memberId", m.figures.member_id);
        visit("leaderId", m.figures.leader_id);
        visit("voterCount", m.figures.voter_count);
        visit("snapshotCount", m.figures.snapshot_count);
        visit("state", m.figures.state);
        visit("recoveryStage", m.figures.recovery_stage);
        visit("retention", m.figures.retention);
        visit.data("release", m.release);
        visit.data("memberList", m.member_list);
    }
};

/// Follows a MemberStatusResponse in the same message, where older tools do not look.
struct ConditionNotice {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kConditionNotice};

    Impairments impairments = 0;
    std::string_view slow_callback{};  ///< empty unless a callback has not returned
    std::uint8_t outcomes = 0;         ///< an OutcomeCondition
    LimitValues limits{};              ///< that the log has put in force for the first service
    std::uint8_t has_verdict = 0;      ///< The next two are set.
    Outage outage = kServing;
    std::uint8_t can_take_over = 0;
    std::int32_t newest_version = -1;  ///< that the member's services implement
    std::uint8_t store_rule = 0;       ///< 0 no store, 1 every member runs it, 2 the leader does

    static constexpr void fields(auto& m, auto& visit) {
        visit("impairments", m.impairments);
        constexpr std::uint16_t kSinceVersion = 1;  // Earlier releases do not send these.
        visit("outcomes", m.outcomes, kSinceVersion);
        for (auto& limit : m.limits) visit("limit", limit, kSinceVersion);
        visit("hasVerdict", m.has_verdict, kSinceVersion);
        visit("outage", m.outage, kSinceVersion);
        visit("canTakeOver", m.can_take_over, kSinceVersion);
        visit("newestVersion", m.newest_version, kSinceVersion);
        visit("storeRule", m.store_rule, kSinceVersion);
        visit.data("slowCallback", m.slow_callback);
    }
};

}  // namespace tern::cluster
