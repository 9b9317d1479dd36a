#include "tern/observe/cluster_view.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/observe/own_counters.hpp"

namespace tern::observe {
namespace {

using cluster::MemberStatus;
using cluster::OutcomeCondition;

/// How many of the voters are in each condition.
struct VoterCount {
    int replied = 0;
    int following = 0;
    int ready = 0;
    int full = 0;
};

VoterCount count_voters(const cluster::ClusterMembers& members,
                        const std::vector<MemberStatus>& statuses,
                        std::optional<std::int32_t> leader_id) {
    VoterCount count;
    for (const auto& member : members) {
        const auto status = std::ranges::find(
            statuses, member.id, [](const MemberStatus& each) { return each.figures.member_id; });
        if (member.is_learner || status == statuses.end()) continue;
        ++count.replied;
        if (member_condition(*status, leader_id) == "up") ++count.following;
        if (member.id == leader_id || can_take_over(*status, leader_id)) ++count.ready;
        if ((status->impairments & cluster::impairment::kDiskFull) != 0) ++count.full;
    }
    return count;
}

}  // namespace

std::string_view member_condition(const MemberStatus& status,
                                  std::optional<std::int32_t> leader_id) {
    const auto& figures = status.figures;
    const auto is_stage = [&](cluster::RecoveryStage stage) {
        return figures.recovery_stage == std::to_underlying(stage);
    };
    if (is_stage(cluster::RecoveryStage::damaged)) return "damaged";
    if (!is_stage(cluster::RecoveryStage::voter)) return "recovering";
    if (status.outcomes == std::to_underlying(OutcomeCondition::diverged)) return "diverged";
    if (figures.state == std::to_underlying(cluster::ModuleState::init)) return "starting";
    return figures.leader_id == leader_id ? "up" : "electing";
}

bool can_take_over(const MemberStatus& status, std::optional<std::int32_t> leader_id) {
    return member_condition(status, leader_id) == "up" &&
           status.can_take_over.value_or((status.impairments & cluster::impairment::kOutages) ==
                                             0 &&
                                         status.slow_callback.empty());
}

ClusterView view_of(const std::vector<MemberStatus>& statuses) {
    if (statuses.empty()) return {.outage = cluster::find_outage({.has_leader = false})};
    const MemberStatus& best = cluster::best_informed(statuses);
    const auto& figures = best.figures;
    ClusterView view{.quorum = static_cast<int>(
                         cluster::quorum_threshold(static_cast<std::size_t>(figures.voter_count)))};
    if (figures.leader_id == figures.member_id) view.leader_id = figures.member_id;
    const VoterCount voters = count_voters(best.members, statuses, view.leader_id);
    // A leader with a verdict knows better who follows it, but its reply may be seconds old.
    const bool has_quorum =
        (best.outage || !view.leader_id ? voters.replied : voters.following) >= view.quorum;
    const cluster::ServingFacts facts{
        .has_leader = view.leader_id.has_value(),
        .has_quorum = has_quorum,
        .state = static_cast<cluster::ModuleState>(figures.state),
        .impairments = best.impairments,
        .lacks_space = (best.impairments & cluster::impairment::kDiskFull) != 0 ||
                       figures.voter_count - voters.full < view.quorum,
        .has_other_outcomes = best.outcomes == std::to_underlying(OutcomeCondition::diverged),
        .lacks_verdict = best.outcomes == std::to_underlying(OutcomeCondition::unconfirmed),
        .is_service_stalled = !best.slow_callback.empty()};
    const bool is_leader_believed = view.leader_id && has_quorum &&
                                    best.outage.value_or(cluster::kServing) != cluster::kServing;
    view.outage = is_leader_believed ? *best.outage : cluster::find_outage(facts);
    if (view.leader_id && has_quorum)
        view.tolerated_failures = std::max(0, voters.ready - view.quorum);
    view.is_impaired = (best.impairments & cluster::impairment::kOutages) != 0 ||
                       facts.lacks_space || facts.has_other_outcomes || facts.lacks_verdict;
    return view;
}

std::optional<cluster::Outage> outage_in(std::span<const CounterSample> counters,
                                         std::int32_t cluster_id) {
    const auto* const found = OwnCounters(counters, cluster_id).find(cluster::kOutageTypeId);
    return found == nullptr ? std::nullopt
                            : std::optional(static_cast<cluster::Outage>(found->value));
}

std::string describe_outage(cluster::Outage outage) {
    const auto cause = cluster::cause_of(outage);
    return fmt::format("{}. {}", cause.text, cause.advice);
}

}  // namespace tern::observe
