#include "tern/tools/metrics/alerts.hpp"

namespace tern::tools::metrics {

std::string_view alert_rules() noexcept {
    return R"yaml(# Alerts for the drivers, archives and clusters of Tern and Aeron, from: tern metrics --print-alerts
# Thresholds and durations are starting points. The rules expect a job named "aeron" and a scrape
# interval of at most one minute.
groups:
- name: aeron
  rules:
  - alert: AeronMetricsGone
    expr: up{job="aeron"} == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }}: metrics exporter is down"
      description: "Start `tern metrics` on that host, or find out why the scrape fails."
  - alert: AeronMetricsIncomplete
    expr: aeron_exporter_read_failures > 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: {{ $value }} files cannot be read"
      description: "The log of `tern metrics` names the files and the cause."

  - alert: AeronDriverDown
    expr: aeron_driver_up == 0 or aeron_driver_heartbeat_age_seconds > 3
    for: 10s
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }}: media driver heartbeat is stale"
      description: "Its clients time out after 10 s. Run `tern health` for details."
  - alert: AeronCertificateExpires
    expr: aeron_driver_certificate_expiry_timestamp_seconds - time() < 21 * 86400
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: the driver's certificate or its authority expires within 21 days"
      description: "Other drivers refuse an expired certificate. Renew it with `tern certs issue` (docs/security.md)."
  - alert: AeronArchiveDown
    expr: aeron_archive_up == 0 or aeron_archive_activity_age_seconds > 5
    for: 10s
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }}: archive {{ $labels.archive_id }} has a stale heartbeat"
      description: "Nothing is being recorded. Run `tern health` for details."
  - alert: AeronClusterNodeDown
    expr: aeron_cluster_up == 0 or aeron_cluster_activity_age_seconds > 5
    for: 10s
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }}: {{ $labels.component }} of cluster {{ $labels.cluster_id }} has a stale heartbeat"
      description: "The cluster keeps serving while a quorum remains. Run `tern health` for details."

  - alert: AeronNoLeader
    expr: max by (job, cluster_id) (aeron_cluster_node_role) < 2
    for: 15s
    labels: {severity: critical}
    annotations:
      summary: "Cluster {{ $labels.cluster_id }} has no leader"
      description: "Check that a majority of the members are running and can reach each other."
  - alert: AeronNotServing
    expr: aeron_cluster_not_serving and ignoring (cause) aeron_cluster_node_role == 2
    for: 15s
    labels: {severity: critical}
    annotations:
      summary: "Cluster {{ $labels.cluster_id }} is not serving: {{ $labels.cause }}"
      description: "`tern status` explains the cause, and says what to do."
  - alert: AeronBucketBehind
    expr: aeron_bucket_lag_seconds > 30 or aeron_bucket_failing > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }}: the backup of cluster {{ $labels.cluster_id }} in its bucket is behind or failing"
      description: "`tern health` shows the age of the last upload, and the cause."
  - alert: AeronSnapshotsDiffer
    expr: aeron_cluster_snapshot_differing_member and aeron_cluster_snapshot_comparison == 2
    for: 15s
    labels: {severity: critical}
    annotations:
      summary: >-
        {{ $position := "unknown" -}}
        {{ range printf "aeron_cluster_snapshot_comparison_position_bytes{job=%q,instance=%q,cluster_id=%q}"
        $labels.job $labels.instance $labels.cluster_id | query -}}
        {{ $position = printf "%.0f" (value .) }}{{ end -}}
        Cluster {{ $labels.cluster_id }}:
        {{ if lt $value 0.0 }}the snapshots at position {{ $position }} differ, and no quorum agrees
        {{- else }}the snapshot of member {{ $value }} at position {{ $position }} differs{{ end }}
      description: "The services may have diverged, or may write equal states differently (docs/outcomes.md)."
  - alert: AeronMemberImpaired
    expr: aeron_cluster_impairments % 64 > 0
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: >-
        {{ $labels.instance }}: {{ if ge $value 32.0 }}the disk is almost full
        {{- else if ge $value 16.0 }}the certificate has expired
        {{- else if ge $value 8.0 }}the ingress port cannot be reached
        {{- else if ge $value 4.0 }}the shared memory is full
        {{- else if ge $value 2.0 }}the disk has stalled
        {{- else }}snapshots keep failing{{ end }}
      description: "The member leads only if no other is fitter. `tern health` gives the remedy."
  - alert: AeronClockWrong
    expr: aeron_cluster_impairments >= 128
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: the clock differs from the other members' by more than 10 s"
      description: "Timers and event times follow the leader's clock. Check this machine's time service."
  - alert: AeronOutcomesDiffer
    expr: max_over_time(aeron_cluster_outcomes[5m]) > 1
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }}: the members of cluster {{ $labels.cluster_id }} have computed different outcomes"
      description: "A diverged member repairs itself. Its log names the entries, and `tern health` gives the remedy."
  - alert: AeronMemberRecovering
    expr: aeron_cluster_recovery_stage > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: a member of cluster {{ $labels.cluster_id }} is still recovering"
      description: "The cluster tolerates one failure less. Run `tern health` to see what the member is waiting for."
  - alert: AeronRetentionStalled
    expr: aeron_cluster_retention_state == 2
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: a member of cluster {{ $labels.cluster_id }} cannot delete its old data"
      description: "Its disk use is growing without bound. The member's log gives the reason."
  - alert: AeronTwoLeaders
    expr: count by (job, cluster_id) (aeron_cluster_node_role == 2) > 1
    for: 15s
    labels: {severity: critical}
    annotations:
      summary: "Cluster {{ $labels.cluster_id }} has {{ $value }} leaders"
      description: "One of them is partitioned from the others and has not stepped down yet."
  - alert: AeronElections
    expr: increase(aeron_cluster_elections_total[5m]) >= 3
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: {{ $value | humanize }} elections in 5 minutes"
      description: "Members are missing heartbeats. Look for stalled threads, a busy disk or packet loss."
  - alert: AeronCommitStalled
    expr: >-
      aeron_cluster_uncommitted_bytes > 0
      and aeron_cluster_commit_position_bytes == aeron_cluster_commit_position_bytes offset 1m
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }}: the leader of cluster {{ $labels.cluster_id }} is not committing"
      description: "No quorum is storing its log. Check the followers, the disks and the network's MTU."
  # A follower does not apply the log while it takes a snapshot (module state 3) or copies old
  # terms (election state 9). Aeron's consensus module does not export its leader's position.
  - alert: AeronFollowerReceivesNoLog
    expr: >-
      aeron_cluster_leader_commit_position_bytes > aeron_cluster_commit_position_bytes
      and aeron_cluster_commit_position_bytes == aeron_cluster_commit_position_bytes offset 1m
      and aeron_cluster_consensus_module_state != 3
      and aeron_cluster_election_state != 9
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }}: a follower of cluster {{ $labels.cluster_id }} receives no log"
      description: "It hears the leader but makes no progress. Check its log endpoint, its disk and the network's MTU."
  # Members are scraped at different moments, so their current positions cannot be compared. The
  # first half uses one scrape. The second also covers Aeron's members, and compares each with
  # where the cluster was a minute ago.
  - alert: AeronMemberBehind
    expr: >-
      aeron_cluster_leader_commit_position_bytes - aeron_cluster_commit_position_bytes > 67108864
      or max by (job, cluster_id) (aeron_cluster_commit_position_bytes offset 1m)
      - on (job, cluster_id) group_right () aeron_cluster_commit_position_bytes > 67108864
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} is at least {{ $value | humanize1024 }}B behind its cluster"
      description: "It could not take over promptly. Check whether its disk, network or service is too slow."
  - alert: AeronSnapshotOld
    expr: time() - aeron_cluster_snapshot_timestamp_seconds > 90000
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: the last snapshot was taken {{ $value | humanizeDuration }} ago"
      description: "A restart replays the whole log since then. Run `tern cluster-tool DIR snapshot` on the leader."
  - alert: AeronEventBacklog
    expr: aeron_cluster_event_backlog_percent >= 50
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: unacknowledged events take {{ $value }} % of their limit"
      description: "At the limit, commands are refused or events dropped. Start the consumer that lags, or run `tern events remove NAME`."
  - alert: AeronBackupStopped
    expr: time() - aeron_cluster_backup_next_query_timestamp_seconds > 60 or aeron_cluster_backup_state == 6
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: the backup is making no progress"
      description: "Run `tern errors` on its directory for the cause."

  - alert: AeronErrors
    expr: increase({__name__=~"aeron_(driver|archive|cluster)_errors_total"}[5m]) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: errors were logged"
      description: "`tern errors` shows them."
  - alert: AeronClientsLost
    expr: increase({__name__=~"aeron_(driver|cluster)_client_timeouts_total"}[5m]) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: clients timed out"
      description: "They were killed, paused or starved of CPU."
  - alert: AeronStalls
    expr: increase(aeron_driver_slow_cycles_total[5m]) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: the driver's {{ $labels.agent }} stalled for more than 100 ms"
      description: "It was starved of CPU, or waited for a disk, a name server or memory."
  - alert: AeronSubscriberStuck
    expr: aeron_subscriber_lag_bytes > 65536 and deriv(aeron_subscriber_position_bytes[1m]) == 0
    for: 30s
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: a subscriber of stream {{ $labels.stream_id }} has stopped reading"
      description: "It applies back pressure to the whole stream. Run `tern backlog` for details."

  - alert: AeronResends
    expr: rate(aeron_driver_retransmitted_bytes_total[5m]) / rate(aeron_driver_sent_bytes_total[5m]) > 0.001
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of sent bytes are retransmissions"
      description: "Packets are being lost in the network, or a receive buffer is too small."
  - alert: AeronDataLost
    expr: increase(aeron_driver_loss_gap_fills_total[5m]) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: unrecoverable data loss"
      description: "Streams with reliable=false do not request retransmission."

  - alert: AeronArchiveDiskBusy
    expr: rate(aeron_archive_write_seconds_total[1m]) > 0.8
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: the archive's disk is saturated"
      description: "The recorder spends {{ $value | humanizePercentage }} of its time on writes."
  - alert: AeronArchiveDiskFull
    expr: predict_linear(aeron_archive_directory_free_bytes[1h], 4 * 3600) < 134217728
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }}: the archive's disk will be full within 4 hours"
      description: "The archive refuses new recordings below 128 MiB. Add space, or purge recordings that are no longer needed. Never delete segment files by hand: a cluster member needs its log and snapshots to restart."
)yaml";
}

}  // namespace tern::tools::metrics
