#include "tern/tools/metrics/counter_names.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "tern/memory/counter_types.hpp"
#include "tern/tools/stat/log_positions.hpp"

namespace tern::tools::metrics {
namespace {

using memory::SystemCounter;
using namespace memory::counter_type;

struct SystemRow {
    SystemCounter id;
    std::string_view name;
    MetricType type;
    std::string_view help;
    std::string_view agent = {};
    Reading reading = Reading::plain;
};

// Rows of one name have one help text.
constexpr auto kSystemRows = std::to_array<SystemRow>({
    {SystemCounter::bytes_sent, "aeron_driver_sent_bytes", MetricType::counter, "Bytes sent"},
    {SystemCounter::bytes_received, "aeron_driver_received_bytes", MetricType::counter,
     "Bytes received"},
    {SystemCounter::receiver_proxy_fails, "aeron_driver_failed_proxy_offers", MetricType::counter,
     "Retries of a command between the driver's agents because the receiving agent's queue was "
     "full",
     "receiver"},
    {SystemCounter::sender_proxy_fails, "aeron_driver_failed_proxy_offers", MetricType::counter,
     "Retries of a command between the driver's agents because the receiving agent's queue was "
     "full",
     "sender"},
    {SystemCounter::conductor_proxy_fails, "aeron_driver_failed_proxy_offers", MetricType::counter,
     "Retries of a command between the driver's agents because the receiving agent's queue was "
     "full",
     "conductor"},
    {SystemCounter::nak_messages_sent, "aeron_driver_naks_sent", MetricType::counter,
     "NAKs sent by this driver's receivers, which indicate loss of incoming data"},
    {SystemCounter::nak_messages_received, "aeron_driver_naks_received", MetricType::counter,
     "NAKs received by this driver's senders, which indicate loss of outgoing data"},
    {SystemCounter::status_messages_sent, "aeron_driver_status_messages_sent", MetricType::counter,
     "Status messages sent"},
    {SystemCounter::status_messages_received, "aeron_driver_status_messages_received",
     MetricType::counter, "Status messages received"},
    {SystemCounter::heartbeats_sent, "aeron_driver_heartbeats_sent", MetricType::counter,
     "Heartbeats sent on idle streams"},
    {SystemCounter::heartbeats_received, "aeron_driver_heartbeats_received", MetricType::counter,
     "Heartbeats received"},
    {SystemCounter::retransmits_sent, "aeron_driver_retransmits_sent", MetricType::counter,
     "Retransmissions sent in response to NAKs"},
    {SystemCounter::flow_control_under_runs, "aeron_driver_flow_control_under_runs",
     MetricType::counter, "Packets received below the flow control window"},
    {SystemCounter::flow_control_over_runs, "aeron_driver_flow_control_over_runs",
     MetricType::counter, "Packets received beyond the flow control window"},
    {SystemCounter::invalid_packets, "aeron_driver_invalid_packets", MetricType::counter,
     "Packets that were damaged or were not Aeron frames"},
    {SystemCounter::errors, "aeron_driver_errors", MetricType::counter,
     "Errors in the driver: `tern errors` lists them"},
    {SystemCounter::short_sends, "aeron_driver_short_sends", MetricType::counter,
     "Packets that the kernel refused because the send buffer was full"},
    {SystemCounter::free_fails, "aeron_driver_log_buffer_free_failures", MetricType::counter,
     "Log buffers that could not be deleted"},
    {SystemCounter::sender_flow_control_limits, "aeron_driver_sender_flow_control_limits",
     MetricType::counter, "Times that a sender was blocked by flow control"},
    {SystemCounter::unblocked_publications, "aeron_driver_unblocked_publications",
     MetricType::counter, "Publications unblocked after a publisher died in the middle of a write"},
    {SystemCounter::unblocked_commands, "aeron_driver_unblocked_commands", MetricType::counter,
     "Commands skipped because their client died while writing them"},
    {SystemCounter::possible_ttl_asymmetry, "aeron_driver_possible_ttl_asymmetries",
     MetricType::counter,
     "Streams whose sender has a larger multicast TTL than this driver: control frames may not "
     "reach it"},
    {SystemCounter::controllable_idle_strategy, "aeron_driver_controllable_idle_strategy",
     MetricType::gauge, "Mode of the controllable idle strategy"},
    {SystemCounter::loss_gap_fills, "aeron_driver_loss_gap_fills", MetricType::counter,
     "Gaps filled with padding: unrecoverable loss on unreliable streams"},
    {SystemCounter::client_timeouts, "aeron_driver_client_timeouts", MetricType::counter,
     "Clients that timed out"},
    {SystemCounter::resolution_changes, "aeron_driver_resolution_changes", MetricType::counter,
     "Names whose address has changed"},
    {SystemCounter::conductor_max_cycle_time, "aeron_driver_max_cycle_seconds", MetricType::gauge,
     "Longest duty cycle of an agent since the driver's start; it never falls", "conductor",
     Reading::nanoseconds},
    {SystemCounter::conductor_cycle_time_threshold_exceeded, "aeron_driver_slow_cycles",
     MetricType::counter,
     "Duty cycles of an agent that took longer than the threshold, 100 ms by default", "conductor"},
    {SystemCounter::sender_max_cycle_time, "aeron_driver_max_cycle_seconds", MetricType::gauge,
     "Longest duty cycle of an agent since the driver's start; it never falls", "sender",
     Reading::nanoseconds},
    {SystemCounter::sender_cycle_time_threshold_exceeded, "aeron_driver_slow_cycles",
     MetricType::counter,
     "Duty cycles of an agent that took longer than the threshold, 100 ms by default", "sender"},
    {SystemCounter::receiver_max_cycle_time, "aeron_driver_max_cycle_seconds", MetricType::gauge,
     "Longest duty cycle of an agent since the driver's start; it never falls", "receiver",
     Reading::nanoseconds},
    {SystemCounter::receiver_cycle_time_threshold_exceeded, "aeron_driver_slow_cycles",
     MetricType::counter,
     "Duty cycles of an agent that took longer than the threshold, 100 ms by default", "receiver"},
    {SystemCounter::name_resolver_max_time, "aeron_driver_max_name_resolution_seconds",
     MetricType::gauge, "Longest look-up of a name since the driver's start; it never falls", "",
     Reading::nanoseconds},
    {SystemCounter::name_resolver_time_threshold_exceeded, "aeron_driver_slow_name_resolutions",
     MetricType::counter, "Look-ups of names that took longer than the threshold, 5 s by default"},
    {SystemCounter::bytes_currently_mapped, "aeron_driver_mapped_bytes", MetricType::gauge,
     "Size of all files that the driver has mapped"},
    {SystemCounter::retransmitted_bytes, "aeron_driver_retransmitted_bytes", MetricType::counter,
     "Bytes retransmitted after NAKs"},
    {SystemCounter::retransmit_overflow, "aeron_driver_retransmit_overflows", MetricType::counter,
     "NAKs ignored because too many retransmissions were in progress"},
    {SystemCounter::error_frames_received, "aeron_driver_error_frames_received",
     MetricType::counter, "Error frames received: a receiver has rejected an image"},
    {SystemCounter::error_frames_sent, "aeron_driver_error_frames_sent", MetricType::counter,
     "Error frames sent"},
    {SystemCounter::publications_revoked, "aeron_driver_publications_revoked", MetricType::counter,
     "Publications that their publisher has revoked"},
    {SystemCounter::publication_images_revoked, "aeron_driver_images_revoked", MetricType::counter,
     "Images whose publication was revoked"},
    {SystemCounter::images_rejected, "aeron_driver_images_rejected", MetricType::counter,
     "Images that a subscriber has rejected"},
    {SystemCounter::status_messages_rejected, "aeron_driver_status_messages_rejected",
     MetricType::counter, "Status messages that were not accepted"},
    {SystemCounter::native_resource_agent_proxy_fails, "aeron_driver_failed_proxy_offers",
     MetricType::counter,
     "Retries of a command between the driver's agents because the receiving agent's queue was "
     "full",
     "native_resource_agent"},
});

// Ids without a name are of products whose source is closed: only those are known.
constexpr auto kRows = std::to_array<CounterMetric>({
    {kPublisherLimit,
     {"aeron_publisher_limit_bytes", MetricType::gauge,
      "Position up to which the publisher may write", true},
     LabelSource::stream},
    {kSenderPosition,
     {"aeron_sender_position_bytes", MetricType::gauge, "Position up to which the sender has sent",
      true},
     LabelSource::stream},
    {kReceiverHighWaterMark,
     {"aeron_receiver_high_water_mark_bytes", MetricType::gauge,
      "Highest position that the receiver has seen", true},
     LabelSource::stream},
    {kSubscriberPosition,
     {"aeron_subscriber_position_bytes", MetricType::gauge,
      "Position up to which a subscriber has read", true},
     LabelSource::subscriber},
    {kReceiverPosition,
     {"aeron_receiver_position_bytes", MetricType::gauge,
      "Position up to which the receiver has contiguous data", true},
     LabelSource::stream},
    {kSendChannelStatus,
     {"aeron_channel_send_status", MetricType::gauge,
      "State of a channel to send on: 1 active, 0 starting, 2 closing, -1 failed", true},
     LabelSource::channel},
    {kReceiveChannelStatus,
     {"aeron_channel_receive_status", MetricType::gauge,
      "State of a channel to receive from: 1 active, 0 starting, 2 closing, -1 failed", true},
     LabelSource::channel},
    {kSenderLimit,
     {"aeron_sender_limit_bytes", MetricType::gauge,
      "Position up to which the receivers let the sender send", true},
     LabelSource::stream},
    {kPerImage,
     {"aeron_receiver_rtt_seconds", MetricType::gauge,
      "Round-trip time, measured by cubic congestion control", true},
     LabelSource::stream,
     Reading::nanoseconds,
     "",
     "",
     "rcv-cc-cubic-rtt"},
    {kPerImage,
     {"aeron_receiver_congestion_window_bytes", MetricType::gauge,
      "Window of cubic congestion control", true},
     LabelSource::stream,
     Reading::plain,
     "",
     "",
     "rcv-cc-cubic-wnd"},
    {kClientHeartbeat,
     {"aeron_client_heartbeat_age_seconds", MetricType::gauge, "Age of a client's heartbeat"},
     LabelSource::client,
     Reading::age_since_epoch_ms},
    {kPublisherPosition,
     {"aeron_publisher_position_bytes", MetricType::gauge,
      "Position of the publisher, sampled about once a second", true},
     LabelSource::stream},
    {kSenderBackPressureEvents,
     {"aeron_sender_back_pressure_events", MetricType::counter,
      "Times that the sender was blocked by flow control", true},
     LabelSource::stream},
    {kResolverNeighbors,
     {"aeron_driver_resolver_neighbors", MetricType::gauge,
      "Drivers that this one exchanges names with"},
     LabelSource::none},
    {kResolverCacheEntries,
     {"aeron_driver_resolver_cache_entries", MetricType::gauge,
      "Names in the driver's resolver cache"},
     LabelSource::none},
    {kFlowControlReceivers,
     {"aeron_sender_flow_control_receivers", MetricType::gauge,
      "Receivers that the flow control waits for", true},
     LabelSource::stream},
    {kMdcDestinations,
     {"aeron_channel_destinations", MetricType::gauge, "Destinations of a channel that has several",
      true},
     LabelSource::channel},
    {kSenderNaksReceived,
     {"aeron_sender_naks_received", MetricType::counter, "NAKs received for a stream", true},
     LabelSource::stream},
    {kReceiverNaksSent,
     {"aeron_receiver_naks_sent", MetricType::counter, "NAKs sent for a stream", true},
     LabelSource::stream},
    {kResolverBootstrapNeighbor,
     {"aeron_driver_resolver_bootstrap_connected", MetricType::gauge,
      "1 once the bootstrap neighbor has responded"},
     LabelSource::resolver},

    {kRecordingPosition,
     {"aeron_archive_recording_position_bytes", MetricType::gauge,
      "Position of an active recording", true},
     LabelSource::recording},
    {kArchiveErrorCount,
     {"aeron_archive_errors", MetricType::counter,
      "Errors in the archive: `tern errors` lists them"},
     LabelSource::archive},
    {kArchiveControlSessions,
     {"aeron_archive_control_sessions", MetricType::gauge, "Clients that are connected"},
     LabelSource::archive},
    {kArchiveMaxCycleTime,
     {"aeron_archive_max_cycle_seconds", MetricType::gauge,
      "Longest duty cycle of an agent since the archive's start; it never falls"},
     LabelSource::archive_agent,
     Reading::nanoseconds},
    {kArchiveCycleTimeThresholdExceeded,
     {"aeron_archive_slow_cycles", MetricType::counter,
      "Duty cycles of an agent that took longer than the threshold"},
     LabelSource::archive_agent},
    {kArchiveRecorderMaxWriteTime,
     {"aeron_archive_max_write_seconds", MetricType::gauge,
      "Longest write since the archive's start; it never falls"},
     LabelSource::archive,
     Reading::nanoseconds},
    {kArchiveRecorderTotalWriteBytes,
     {"aeron_archive_written_bytes", MetricType::counter, "Bytes recorded"},
     LabelSource::archive},
    {kArchiveRecorderTotalWriteTime,
     {"aeron_archive_write_seconds", MetricType::counter, "Time spent writing"},
     LabelSource::archive,
     Reading::nanoseconds},
    {kArchiveReplayerMaxReadTime,
     {"aeron_archive_max_read_seconds", MetricType::gauge,
      "Longest read since the archive's start; it never falls"},
     LabelSource::archive,
     Reading::nanoseconds},
    {kArchiveReplayerTotalReadBytes,
     {"aeron_archive_read_bytes", MetricType::counter, "Bytes read for replays"},
     LabelSource::archive},
    {kArchiveReplayerTotalReadTime,
     {"aeron_archive_read_seconds", MetricType::counter, "Time spent reading"},
     LabelSource::archive,
     Reading::nanoseconds},
    {kArchiveRecordingSessions,
     {"aeron_archive_recording_sessions", MetricType::gauge, "Active recordings"},
     LabelSource::archive},
    {kArchiveReplaySessions,
     {"aeron_archive_replay_sessions", MetricType::gauge, "Active replays"},
     LabelSource::archive},
    {kPersistentSubscriptionState,
     {"aeron_persistent_subscription_state", MetricType::gauge,
      "State of a subscription that replays and then joins the live stream (ARF-11.4)"},
     LabelSource::live_stream},
    {kPersistentSubscriptionJoinDifference,
     {"aeron_persistent_subscription_join_difference_bytes", MetricType::gauge,
      "How far the replay is from the live stream"},
     LabelSource::live_stream},
    {kPersistentSubscriptionLiveLeft,
     {"aeron_persistent_subscription_live_left", MetricType::counter,
      "Times that the subscription has fallen back to a replay"},
     LabelSource::live_stream},
    {kPersistentSubscriptionLiveJoined,
     {"aeron_persistent_subscription_live_joined", MetricType::counter,
      "Times that the subscription has joined the live stream"},
     LabelSource::live_stream},

    {kConsensusModuleState,
     {"aeron_cluster_consensus_module_state", MetricType::gauge,
      "0 starting, 1 active, 2 suspended, 3 snapshot, 4 quitting, 5 terminating, 6 closed"},
     LabelSource::cluster},
    {kClusterNodeRole,
     {"aeron_cluster_node_role", MetricType::gauge, "0 follower, 1 candidate, 2 leader"},
     LabelSource::cluster},
    {kClusterControlToggle,
     {"aeron_cluster_control_toggle", MetricType::gauge,
      "The cluster's control toggle; 1 means no pending request"},
     LabelSource::cluster},
    {kClusterCommitPosition,
     {"aeron_cluster_commit_position_bytes", MetricType::gauge,
      "Commit position: a quorum has stored the log up to here"},
     LabelSource::cluster},
    {kClusterSnapshotCount,
     {"aeron_cluster_snapshots", MetricType::counter, "Snapshots taken since the start"},
     LabelSource::cluster},
    {kClusterElectionState,
     {"aeron_cluster_election_state", MetricType::gauge,
      "17 (closed) is normal; a lower value means that an election is in progress"},
     LabelSource::cluster},
    {kClusterBackupState,
     {"aeron_cluster_backup_state", MetricType::gauge,
      "State of a backup: 5 backing up, 6 restarting after a failure"},
     LabelSource::cluster},
    {kClusterBackupLiveLogPosition,
     {"aeron_cluster_backup_live_log_position_bytes", MetricType::gauge,
      "Position up to which the backup has the log"},
     LabelSource::cluster},
    {kClusterBackupQueryDeadline,
     {"aeron_cluster_backup_next_query_timestamp_seconds", MetricType::gauge,
      "When the backup next asks the cluster for snapshots"},
     LabelSource::cluster,
     Reading::epoch_ms},
    {kClusterBackupErrorCount,
     {"aeron_cluster_errors", MetricType::counter,
      "Errors in a component of the cluster: `tern errors` lists them"},
     LabelSource::cluster,
     Reading::plain,
     "component",
     "backup"},
    {kConsensusModuleErrorCount,
     {"aeron_cluster_errors", MetricType::counter,
      "Errors in a component of the cluster: `tern errors` lists them"},
     LabelSource::cluster,
     Reading::plain,
     "component",
     "consensus_module"},
    {kClusterClientTimeoutCount,
     {"aeron_cluster_client_timeouts", MetricType::counter, "Client sessions that timed out"},
     LabelSource::cluster},
    {kClusteredServiceErrorCount,
     {"aeron_cluster_errors", MetricType::counter,
      "Errors in a component of the cluster: `tern errors` lists them"},
     LabelSource::service,
     Reading::plain,
     "component",
     "container"},
    {kClusterMaxCycleTime,
     {"aeron_cluster_max_cycle_seconds", MetricType::gauge,
      "Longest duty cycle since the start; it never falls"},
     LabelSource::cluster,
     Reading::nanoseconds,
     "component",
     "consensus_module"},
    {kClusterCycleTimeThresholdExceeded,
     {"aeron_cluster_slow_cycles", MetricType::counter,
      "Duty cycles that took longer than the threshold"},
     LabelSource::cluster,
     Reading::plain,
     "component",
     "consensus_module"},
    {kClusteredServiceMaxCycleTime,
     {"aeron_cluster_max_cycle_seconds", MetricType::gauge,
      "Longest duty cycle since the start; it never falls"},
     LabelSource::service,
     Reading::nanoseconds,
     "component",
     "container"},
    {kClusteredServiceCycleTimeThresholdExceeded,
     {"aeron_cluster_slow_cycles", MetricType::counter,
      "Duty cycles that took longer than the threshold"},
     LabelSource::service,
     Reading::plain,
     "component",
     "container"},
    {220,
     {"aeron_cluster_standby_state", MetricType::gauge, "State of a standby node"},
     LabelSource::cluster},
    {221,
     {"aeron_cluster_errors", MetricType::counter,
      "Errors in a component of the cluster: `tern errors` lists them"},
     LabelSource::cluster,
     Reading::plain,
     "component",
     "standby"},
    {222,
     {"aeron_cluster_standby_heartbeat_responses", MetricType::counter,
      "Heartbeat responses from the cluster to a standby node"},
     LabelSource::cluster},
    {223,
     {"aeron_cluster_standby_control_toggle", MetricType::gauge,
      "The control toggle of a standby node"},
     LabelSource::cluster},
    {224,
     {"aeron_cluster_transition_state", MetricType::gauge,
      "State of a standby node that becomes a member"},
     LabelSource::cluster},
    {226,
     {"aeron_cluster_errors", MetricType::counter,
      "Errors in a component of the cluster: `tern errors` lists them"},
     LabelSource::cluster,
     Reading::plain,
     "component",
     "transition"},
    {227,
     {"aeron_cluster_max_cycle_seconds", MetricType::gauge,
      "Longest duty cycle since the start; it never falls"},
     LabelSource::cluster,
     Reading::nanoseconds,
     "component",
     "standby"},
    {228,
     {"aeron_cluster_slow_cycles", MetricType::counter,
      "Duty cycles that took longer than the threshold"},
     LabelSource::cluster,
     Reading::plain,
     "component",
     "standby"},
    {229,
     {"aeron_cluster_max_cycle_seconds", MetricType::gauge,
      "Longest duty cycle since the start; it never falls"},
     LabelSource::cluster,
     Reading::nanoseconds,
     "component",
     "transition"},
    {230,
     {"aeron_cluster_slow_cycles", MetricType::counter,
      "Duty cycles that took longer than the threshold"},
     LabelSource::cluster,
     Reading::plain,
     "component",
     "transition"},
    {231,
     {"aeron_cluster_standby_source_member_id", MetricType::gauge,
      "Member that a standby node copies from"},
     LabelSource::cluster},
    {kClusterStandbySnapshotCount,
     {"aeron_cluster_standby_snapshots_received", MetricType::counter,
      "Snapshots that standby nodes have sent"},
     LabelSource::cluster},
    {kNodeControlToggle,
     {"aeron_cluster_node_control_toggle", MetricType::gauge,
      "The node's control toggle; 1 means no pending request"},
     LabelSource::cluster},
    {kClusterTotalMaxSnapshotDuration,
     {"aeron_cluster_max_snapshot_seconds", MetricType::gauge,
      "Longest snapshot since the start; it never falls"},
     LabelSource::cluster,
     Reading::nanoseconds,
     "component",
     "consensus_module"},
    {kClusterTotalSnapshotThresholdExceeded,
     {"aeron_cluster_slow_snapshots", MetricType::counter,
      "Snapshots that took longer than the threshold"},
     LabelSource::cluster,
     Reading::plain,
     "component",
     "consensus_module"},
    {kClusteredServiceMaxSnapshotDuration,
     {"aeron_cluster_max_snapshot_seconds", MetricType::gauge,
      "Longest snapshot since the start; it never falls"},
     LabelSource::service,
     Reading::nanoseconds,
     "component",
     "container"},
    {kClusteredServiceSnapshotThresholdExceeded,
     {"aeron_cluster_slow_snapshots", MetricType::counter,
      "Snapshots that took longer than the threshold"},
     LabelSource::service,
     Reading::plain,
     "component",
     "container"},
    {kClusterElectionCount,
     {"aeron_cluster_elections", MetricType::counter, "Elections since the start"},
     LabelSource::cluster},
    {kClusterLeadershipTermId,
     {"aeron_cluster_leadership_term_id", MetricType::gauge, "Term that the member is in"},
     LabelSource::cluster},
    {kClusterBackupSnapshotRetrieveCount,
     {"aeron_cluster_backup_snapshots", MetricType::counter,
      "Snapshots that the backup has fetched"},
     LabelSource::cluster},
    {cluster::kLeaderCommitPositionTypeId,
     {"aeron_cluster_leader_commit_position_bytes", MetricType::gauge,
      "Highest commit position that the member's leader has announced"},
     LabelSource::cluster},
});

/// The rows, with what the counters are in each help text.
class Catalogue {
  public:
    Catalogue() {
        std::map<std::string_view, std::string> ids;
        for (const SystemRow& row : kSystemRows) {
            append(ids[row.name], "system counter", static_cast<std::int32_t>(row.id));
        }
        for (const CounterMetric& row : kRows) {
            append(ids[row.metric.name], "counter type", row.type_id);
        }
        std::map<std::string_view, std::string_view> helps;
        const auto help_of = [&](std::string_view name, std::string_view help) {
            const auto [found, is_new] = helps.try_emplace(name);
            if (is_new) {
                found->second = texts_.emplace_back(fmt::format("{} ({})", help, ids[name]));
            }
            return found->second;
        };
        for (const SystemRow& row : kSystemRows) {
            system_[static_cast<std::size_t>(row.id)] = {
                .type_id = kSystem,
                .metric = {row.name, row.type, help_of(row.name, row.help)},
                .reading = row.reading,
                .fixed_name = row.agent.empty() ? "" : "agent",
                .fixed_value = row.agent};
        }
        for (const CounterMetric& row : kRows) {
            rows_.push_back(row);
            rows_.back().metric.help = help_of(row.metric.name, row.metric.help);
        }
    }

    [[nodiscard]] std::span<const CounterMetric> of_type(std::int32_t type_id) const {
        const auto found = std::ranges::equal_range(rows_, type_id, {}, &CounterMetric::type_id);
        return {found.begin(), found.end()};
    }

    [[nodiscard]] const CounterMetric* of_system(std::int32_t id) const {
        if (id < 0 || static_cast<std::size_t>(id) >= system_.size()) return nullptr;
        const CounterMetric& found = system_[static_cast<std::size_t>(id)];
        return found.metric.name.empty() ? nullptr : &found;
    }

  private:
    static void append(std::string& ids, std::string_view what, std::int32_t id) {
        ids += ids.empty() ? fmt::format("{} {}", what, id) : fmt::format(", {}", id);
    }

    std::deque<std::string> texts_;
    std::vector<CounterMetric> rows_;  // by type id
    std::array<CounterMetric, memory::kSystemCounterCount> system_{};
};

const Catalogue& catalogue() {
    static const Catalogue kCatalogue;
    return kCatalogue;
}

}  // namespace

std::span<const CounterMetric> metrics_of_type(std::int32_t type_id) {
    return catalogue().of_type(type_id);
}

const CounterMetric* metric_of_system_counter(std::int32_t id) { return catalogue().of_system(id); }

bool has_no_metric(std::int32_t type_id) noexcept {
    return type_id == kLocalSocketAddress || type_id == kArchiveControlSession ||
           type_id == kClusterRecoveryState || type_id == kClusterInvalidRequestCount;
}

}  // namespace tern::tools::metrics
