#include "tern/cluster/consensus/module_counters.hpp"

#include <fmt/format.h>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/base/label_commit.hpp"
#include "tern/base/version.hpp"
#include "tern/cluster/impairments.hpp"
#include "tern/cluster/outage.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace types = memory::counter_type;

namespace {

struct Spec {
    ModuleCounter counter;
    std::int32_t type_id;
    std::string name;
};

std::array<Spec, kModuleCounterCount> specs(const ConsensusModuleContext& ctx) {
    using enum ModuleCounter;
    const auto cycle = format_duration_ns(ctx.cycle_threshold_ns);
    const auto snapshot = format_duration_ns(ctx.total_snapshot_threshold_ns);
    return {{
        {errors, types::kConsensusModuleErrorCount, "Cluster Errors"},
        {state, types::kConsensusModuleState, "Consensus Module state"},
        {election_state, types::kClusterElectionState, "Cluster election state"},
        {election_count, types::kClusterElectionCount, "Cluster election count"},
        {leadership_term_id, types::kClusterLeadershipTermId, "Cluster leadership term id"},
        {node_role, types::kClusterNodeRole, "Cluster node role"},
        {commit_position, types::kClusterCommitPosition, "Cluster commit-pos:"},
        {control_toggle, types::kClusterControlToggle, "Cluster control toggle"},
        {node_control_toggle, types::kNodeControlToggle, "Node control toggle"},
        {snapshot_count, types::kClusterSnapshotCount, "Cluster snapshot count"},
        {timed_out_clients, types::kClusterClientTimeoutCount, "Cluster timed out client count"},
        {max_cycle_time, types::kClusterMaxCycleTime, "Cluster max cycle time in ns"},
        {cycle_threshold_exceeded, types::kClusterCycleTimeThresholdExceeded,
         "Cluster work cycle time exceeded count: threshold=" + cycle},
        {max_snapshot_duration, types::kClusterTotalMaxSnapshotDuration,
         "Total max snapshot duration in ns"},
        {snapshot_threshold_exceeded, types::kClusterTotalSnapshotThresholdExceeded,
         "Total max snapshot duration exceeded count: threshold=" + snapshot},
        {recovery_stage, kRecoveryStageTypeId, "Cluster member recovery stage"},
        {snapshot_comparison, kSnapshotComparisonTypeId, "Cluster snapshot comparison"},
        {compared_position, kComparedPositionTypeId, "Cluster snapshot comparison position"},
        {differing_member, kDifferingMemberTypeId, "Cluster member whose snapshot differs"},
        {leader_commit_position, kLeaderCommitPositionTypeId, "Cluster leader commit position"},
        {commands, kCommandCountTypeId, "Cluster commands appended"},
        {retention, kRetentionTypeId, "Cluster retention state"},
        {successor, kSuccessorTypeId, "Cluster leadership transfer target"},
        {voters, kVoterCountTypeId, "Cluster voter count"},
        {is_learner, kLearnerTypeId, "Cluster member is a learner"},
        {service_version, kServiceVersionTypeId, "Cluster service version"},
        {requested_version, kRequestedVersionTypeId, "Cluster requested service version"},
        {impairments, kImpairmentsTypeId, "Cluster member impairments"},
        {outcomes, kOutcomesTypeId, "Cluster outcome comparison"},
        {outage, kOutageTypeId, "Cluster outage cause"},
        {can_take_over, kCanTakeOverTypeId, "Cluster member can take over"},
        {snapshot_length, kSnapshotLengthTypeId, "Cluster snapshot length"},
        {newest_version, kNewestVersionTypeId, "Cluster member newest service version"},
        {faulty_access_file, kFaultyAccessFileTypeId, "Cluster member has a faulty access file"},
    }};
}

}  // namespace

std::string describe_difference(std::int64_t member_id, std::int64_t position) {
    if (member_id < 0) {
        return fmt::format("the members' snapshots at position {} differ, and no quorum agrees",
                           position);
    }
    return fmt::format("the snapshot of member {} at position {} differs from the other members'",
                       member_id, position);
}

std::string_view describe_outcomes(OutcomeCondition condition) {
    switch (condition) {
        case OutcomeCondition::differing:
            return "no quorum has had the same outcomes, so responses wait until the others have "
                   "copied one member's state. Check that all run the same build of a "
                   "deterministic service, or declare replies_depend_on_member";
        case OutcomeCondition::unconfirmed:
            return "no quorum has confirmed the service's latest outcomes, so this member holds "
                   "its responses. Start or remove the members that are down, and look for one "
                   "whose service is behind";
        case OutcomeCondition::diverged:
            return "this member's outcomes differ from those that the log records, so it answers "
                   "nobody until it has copied another member's snapshot. If that recurs, check "
                   "its `tern errors` and the build of its service";
        default:
            return {};
    }
}

bool has_module(const memory::CountersReader& counters, std::int32_t cluster_id) {
    bool found = false;
    counters.for_each([&](std::int32_t id) {
        found = found || (counters.type_id(id) == types::kConsensusModuleState &&
                          load<std::int32_t>(counters.key(id).data()) == cluster_id);
    });
    return found;
}

bool is_control_stream_taken(const memory::CountersReader& counters,
                             const ConsensusModuleContext& context) {
    const auto own = wire::ChannelUri::parse(context.control_channel);
    const auto pinned_session = own.get(wire::uri_key::kSessionId);
    bool has_other_module = false;
    bool has_publisher = false;
    counters.for_each([&](std::int32_t id) {
        if (counters.type_id(id) == types::kConsensusModuleState) has_other_module = true;
        if (counters.type_id(id) != types::kPublisherLimit) return;
        const auto key = memory::parse_stream_key(counters.key(id));
        if (!key || key->stream_id != context.service_stream_id) return;
        if (pinned_session && *pinned_session != std::to_string(key->session_id)) return;
        has_publisher =
            has_publisher || (!own.is_udp() && key->channel.starts_with(wire::kIpcChannel));
    });
    return has_other_module && has_publisher;
}

std::string cluster_counter_label(std::string_view name, std::int32_t cluster_id) {
    return fmt::format("{} - clusterId={}", name, cluster_id);
}

void ModuleCounters::begin(client::Aeron& aeron, const ConsensusModuleContext& context) {
    const auto key = memory::i32_key(context.cluster_id);
    for (const auto& spec : specs(context)) {
        auto label = cluster_counter_label(spec.name, context.cluster_id);
        if (spec.counter == ModuleCounter::errors) {
            label += fmt::format(" version={} commit={}", kCompatibleVersion, label_commit());
        }
        counters_[static_cast<std::size_t>(spec.counter)].begin(
            aeron, aeron.async_add_counter(spec.type_id, key.bytes(), label));
    }
}

bool ModuleCounters::poll() {
    bool all = true;
    for (auto& counter : counters_) all = counter.poll() != nullptr && all;
    is_ready_ = all;
    return all;
}

client::Counter& ModuleCounters::at(ModuleCounter counter) const {
    auto* found = counters_[static_cast<std::size_t>(counter)].get();
    TERN_ASSERT(found != nullptr, "the counters are allocated before they are used");
    return *found;
}

void ModuleCounters::close() noexcept {
    is_ready_ = false;
    for (auto& counter : counters_) counter.close();
}

}  // namespace tern::cluster
