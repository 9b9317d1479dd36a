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

int quorum_among(int voters) {
    return static_cast<int>(cluster::quorum_threshold(static_cast<std::size_t>(voters)));
}

ClusterEvidence evidence_in(const std::vector<MemberStatus>& statuses, const MemberStatus& best,
                            std::optional<std::int32_t> leader_id) {
    ClusterEvidence evidence{.verdict = best.outage, .voters = best.figures.voter_count};
    int full = 0;
    for (const auto& member : best.members) {
        const auto status = std::ranges::find(
            statuses, member.id, [](const MemberStatus& each) { return each.figures.member_id; });
        if (member.is_learner || status == statuses.end()) continue;
        ++evidence.running;
        if (member_condition(*status, leader_id) == "up") ++evidence.following;
        if (member.id == leader_id || can_take_over(*status, leader_id)) ++evidence.ready;
        if ((status->impairments & cluster::impairment::kDiskFull) != 0) ++full;
    }
    evidence.facts = {
        .has_leader = leader_id.has_value(),
        .state = static_cast<cluster::ModuleState>(best.figures.state),
        .impairments = best.impairments,
        .lacks_space = (best.impairments & cluster::impairment::kDiskFull) != 0 ||
                       evidence.voters - full < quorum_among(evidence.voters),
        .has_other_outcomes = best.outcomes == std::to_underlying(OutcomeCondition::diverged),
        .lacks_verdict = best.outcomes == std::to_underlying(OutcomeCondition::unconfirmed),
        .is_service_stalled = !best.slow_callback.empty()};
    return evidence;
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

ClusterView view_from(const ClusterEvidence& evidence) {
    ClusterView view{.quorum = quorum_among(evidence.voters)};
    cluster::ServingFacts facts = evidence.facts;
    // A leader with a verdict knows better who follows it, but that verdict may be seconds old.
    facts.has_quorum = (evidence.verdict || !facts.has_leader ? evidence.running
                                                              : evidence.following) >= view.quorum;
    const bool is_led = facts.has_leader && facts.has_quorum;
    view.outage = is_led ? evidence.verdict.value_or(cluster::kServing) : cluster::kServing;
    if (view.outage == cluster::kServing) view.outage = cluster::find_outage(facts);
    if (is_led) view.tolerated_failures = std::max(0, evidence.ready - view.quorum);
    view.is_impaired = (facts.impairments & cluster::impairment::kOutages) != 0 ||
                       facts.lacks_space || facts.has_other_outcomes || facts.lacks_verdict;
    return view;
}

ClusterView view_of(const std::vector<MemberStatus>& statuses) {
    if (statuses.empty()) return {.outage = cluster::find_outage({.has_leader = false})};
    const MemberStatus& best = cluster::best_informed(statuses);
    const auto leader_id = best.figures.leader_id == best.figures.member_id
                               ? std::optional(best.figures.member_id)
                               : std::nullopt;
    ClusterView view = view_from(evidence_in(statuses, best, leader_id));
    view.leader_id = leader_id;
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
