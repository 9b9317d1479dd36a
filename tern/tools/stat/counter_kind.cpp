#include "tern/tools/stat/counter_kind.hpp"

#include "tern/memory/counter_types.hpp"
#include "tern/memory/system_counters.hpp"
#include "tern/observe/log_positions.hpp"

namespace tern::tools {
namespace {

constexpr std::int32_t kFirstOfApplications = 1000;

CounterKind system_kind(memory::SystemCounter counter) noexcept {
    using enum memory::SystemCounter;
    switch (counter) {
        case bytes_sent:
        case bytes_received:
        case status_messages_sent:
        case status_messages_received:
        case heartbeats_sent:
        case heartbeats_received:
        case sender_flow_control_limits:
        case resolution_changes:
        case publications_revoked:
        case publication_images_revoked:
            return CounterKind::count;
        case controllable_idle_strategy:
        case conductor_max_cycle_time:
        case sender_max_cycle_time:
        case receiver_max_cycle_time:
        case name_resolver_max_time:
        case aeron_version:
        case bytes_currently_mapped:
        case control_protocol_version:
            return CounterKind::gauge;
        default:
            return CounterKind::faults;
    }
}

}  // namespace

CounterKind kind_of(const CounterSample& counter) noexcept {
    using namespace memory::counter_type;
    switch (counter.type_id) {
        case kSystem:
            return system_kind(static_cast<memory::SystemCounter>(counter.id));
        case kPublisherLimit:
        case kPublisherPosition:
        case kSenderPosition:
        case kSenderLimit:
        case kReceiverHighWaterMark:
        case kReceiverPosition:
        case kSubscriberPosition:
        case kSenderBackPressureEvents:
        case kRecordingPosition:
        case kHandshakes:
        case kClearDatagrams:
        case kArchiveRecorderTotalWriteBytes:
        case kArchiveRecorderTotalWriteTime:
        case kArchiveReplayerTotalReadBytes:
        case kArchiveReplayerTotalReadTime:
        case kClusterCommitPosition:
        case cluster::kLeaderCommitPositionTypeId:
        case cluster::kCommandCountTypeId:
        case kClusterSnapshotCount:
        case kClusterBackupLiveLogPosition:
        case kClusterStandbySnapshotCount:
        case kClusterElectionCount:
        case kClusterBackupSnapshotRetrieveCount:
            return CounterKind::count;
        case kSenderNaksReceived:
        case kReceiverNaksSent:
        case kFailedHandshakes:
        case kRefusedDatagrams:
        case kArchiveErrorCount:
        case kArchiveCycleTimeThresholdExceeded:
        case kClusterBackupErrorCount:
        case kConsensusModuleErrorCount:
        case kClusterClientTimeoutCount:
        case kClusterInvalidRequestCount:
        case kClusteredServiceErrorCount:
        case kClusterCycleTimeThresholdExceeded:
        case kClusteredServiceCycleTimeThresholdExceeded:
        case kClusterTotalSnapshotThresholdExceeded:
        case kClusteredServiceSnapshotThresholdExceeded:
            return CounterKind::faults;
        case kClientHeartbeat:
        case kClusterBackupQueryDeadline:
            return CounterKind::time;
        default:
            return counter.type_id >= kFirstOfApplications ? CounterKind::count
                                                           : CounterKind::gauge;
    }
}

}  // namespace tern::tools
