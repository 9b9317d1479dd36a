#include "tern/cluster/consensus/peers/member_figures.hpp"

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/retention/retention_plan.hpp"

namespace tern::cluster {

MemberFigures figures_of(const ModuleCore& core) {
    const auto counter = [&](ModuleCounter which) {
        return static_cast<std::int32_t>(core.counters.at(which).get());
    };
    const auto& log = core.files.recording_log();
    const auto& identity = core.standing.state().identity;
    const auto committed = core.commit_position();
    const auto end = std::max(core.append_position().value_or(committed).value(),
                              core.log_extent.get().stop_position);
    MemberFigures figures{
        .identity_high = static_cast<std::int64_t>(identity.high),
        .identity_low = static_cast<std::int64_t>(identity.low),
        .membership_version = core.standing.configuration().id.version.value(),
        .leadership_term_id = core.term().value(),
        .commit_position = committed.value(),
        .log_length = std::max<std::int64_t>(
            0, end - std::max<std::int64_t>(0, core.log_extent.get().start_position)),
        .free_bytes = core.platform.storage.free_space(core.files.directory()),
        .member_id = core.ctx.member_id,
        .leader_id = core.is_electing() ? -1 : core.leader_id(),
        .voter_count = static_cast<std::int32_t>(core.voters().size()),
        .snapshot_count =
            static_cast<std::int32_t>(snapshot_positions(log, core.ctx.service_count).size()),
        .state = counter(ModuleCounter::state),
        .recovery_stage = counter(ModuleCounter::recovery_stage),
        .retention = counter(ModuleCounter::retention)};
    if (const auto snapshots = log.latest_snapshots(core.ctx.service_count); !snapshots.empty()) {
        const auto now = core.cluster_time();
        const auto age = now - std::clamp<std::int64_t>(snapshots.front().timestamp, 0, now);
        figures.snapshot_position = snapshots.front().log_position;
        figures.snapshot_age_ms = age * nanos_per(core.ctx.time_unit) / kNanosPerMilli;
    }
    return figures;
}

ConditionNotice condition_notice(const ModuleCore& core, std::string_view slow_callback) {
    const bool has_store = core.versions.has_store();
    const int store_rule = !has_store ? 0 : core.reports.first().format < kChangesFormat ? 1 : 2;
    return {.impairments = core.conditions.own().impairments,
            .slow_callback = slow_callback,
            .outcomes = static_cast<std::uint8_t>(core.counters.at(ModuleCounter::outcomes).get()),
            .limits = core.reports.is_logged() ? core.reports.first().limits : LimitValues{},
            .has_verdict = 1,
            .outage = core.serving.outage(),
            .can_take_over = static_cast<std::uint8_t>(core.serving.can_take_over()),
            .newest_version =
                static_cast<std::int32_t>(core.counters.at(ModuleCounter::newest_version).get()),
            .store_rule = static_cast<std::uint8_t>(store_rule)};
}

}  // namespace tern::cluster
