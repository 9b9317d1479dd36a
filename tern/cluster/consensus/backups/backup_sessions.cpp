#include "tern/cluster/consensus/backups/backup_sessions.hpp"

#include <algorithm>

#include "tern/cluster/checked_record.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

namespace {

/// Rows that recording.log could not be read again with are no snapshot.
bool is_plausible(const msg::StandbySnapshotEntry& entry, std::int32_t service_count) {
    return entry.recording_id >= 0 && entry.leadership_term_id >= 0 &&
           entry.term_base_log_position >= 0 &&
           entry.log_position >= entry.term_base_log_position &&
           entry.service_id >= kConsensusModuleServiceId && entry.service_id < service_count &&
           !entry.archive_endpoint.empty() &&
           static_cast<std::int64_t>(entry.archive_endpoint.size()) <=
               RecordingLog::kMaxEndpointLength;
}

}  // namespace

std::optional<std::vector<RecordingLogEntry>> BackupSessions::read_notice(
    const msg::StandbySnapshot& notice) {
    std::vector<RecordingLogEntry> entries;
    for (const auto& entry : notice.snapshots) {
        if (!is_plausible(entry, core_.ctx.service_count)) {
            core_.errors.event("ignored a standby snapshot with an invalid recording.log entry");
            return std::nullopt;
        }
        entries.push_back({.recording_id = entry.recording_id,
                           .leadership_term_id = entry.leadership_term_id,
                           .term_base_log_position = entry.term_base_log_position,
                           .log_position = entry.log_position,
                           .timestamp = entry.timestamp,
                           .service_id = entry.service_id,
                           .type = RecordingLogEntry::Type::standby_snapshot,
                           .archive_endpoint = std::string(entry.archive_endpoint)});
    }
    return entries;
}

bool BackupSessions::answer_query(const ClusterSession& session, std::int64_t log_position) {
    const auto& log = core_.files.recording_log();
    const auto* term = log.find_last_term();
    if (term == nullptr) return false;
    std::vector<msg::SnapshotEntry> snapshots;
    for (const auto& row : log.snapshots_before(log_position, core_.ctx.service_count)) {
        snapshots.push_back({.recording_id = row.recording_id,
                             .leadership_term_id = row.leadership_term_id,
                             .term_base_log_position = row.term_base_log_position,
                             .log_position = row.log_position,
                             .timestamp = row.timestamp,
                             .service_id = row.service_id});
    }
    // A lone member has no peer from which the backup could get a better snapshot.
    if (!core_.conditions.may(rules::Permission::supply) && !core_.is_single_member())
        snapshots.clear();
    retention_.hold(snapshots.empty() ? 0 : snapshots.front().log_position);
    if (!snapshots.empty() && has_store()) {
        const auto position = snapshots.front().log_position;
        const auto entries =
            checkpoints_at(core_.platform.storage, core_.files.directory(), position);
        if (!egress_.store_notice(
                *session.connected_response(),
                {position, core_.ctx.member_id, std::as_bytes(std::span(entries))}))
            return false;
    }
    std::ranges::reverse(snapshots);  // upstream's order: the consensus module's is the last
    const auto members = encode_cluster_members(core_.members());
    const auto commit_position_id = core_.counters.at(ModuleCounter::commit_position).id();
    return egress_.backup_response(*session.connected_response(),
                                   {.correlation_id = session.correlation_id,
                                    .log_recording_id = term->recording_id,
                                    .log_leadership_term_id = term->leadership_term_id,
                                    .log_term_base_log_position = term->term_base_log_position,
                                    .last_leadership_term_id = term->leadership_term_id,
                                    .last_term_base_log_position = term->term_base_log_position,
                                    .commit_position_counter_id = commit_position_id,
                                    .leader_member_id = core_.leader_id(),
                                    .member_id = core_.ctx.member_id,
                                    .snapshots = snapshots,
                                    .cluster_members = members},
                                   record_bytes(Stamp{core_.standing.state().identity}));
}

}  // namespace tern::cluster
