#include "tern/observe/node_metrics.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <tuple>
#include <utility>

#include "tern/archive/tool/catalog_file.hpp"
#include "tern/base/duration.hpp"
#include "tern/cluster/backup/bucket_status.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/memory/loss_report.hpp"
#include "tern/observe/cluster_view.hpp"
#include "tern/observe/counter_metrics.hpp"
#include "tern/observe/difference.hpp"
#include "tern/observe/driver_files.hpp"
#include "tern/observe/life.hpp"
#include "tern/observe/own_counters.hpp"
#include "tern/observe/socket_drops.hpp"
#include "tern/observe/text_values.hpp"
#include "tern/platform/try_open_mapped.hpp"

namespace tern::observe {
namespace {

constexpr auto kGauge = MetricType::gauge;

constexpr Metric kDriverUp{"aeron_driver_up", kGauge, "1 while the driver's heartbeat is fresh"};
constexpr Metric kArchiveUp{"aeron_archive_up", kGauge, "1 while the archive's heartbeat is fresh"};
constexpr Metric kClusterUp{"aeron_cluster_up", kGauge,
                            "1 while the heartbeat of a cluster member's component is fresh"};
constexpr Metric kDriverAge{"aeron_driver_heartbeat_age_seconds", kGauge,
                            "Age of the driver's heartbeat, which it updates every second"};
constexpr Metric kArchiveAge{"aeron_archive_activity_age_seconds", kGauge,
                             "Age of the archive's heartbeat, which it updates every second"};
constexpr Metric kClusterAge{
    "aeron_cluster_activity_age_seconds", kGauge,
    "Age of the heartbeat of a cluster member's component, which it updates every second"};
constexpr Metric kDriverStart{"aeron_driver_start_time_seconds", kGauge,
                              "When the driver was started"};
constexpr Metric kClusterInfo{"aeron_cluster", MetricType::info,
                              "Version of the consensus module, and which member it is"};
constexpr Metric kNotServing{
    "aeron_cluster_not_serving", kGauge,
    "1 while this member sees that the cluster is not serving, with the cause"};
constexpr Metric kBucketPosition{"aeron_bucket_position_bytes", kGauge,
                                 "The bucket has the log up to here"};
constexpr Metric kBucketAge{
    "aeron_bucket_last_upload_age_seconds", kGauge,
    "Age of the bucket's last upload, which also grows while the cluster is idle"};
constexpr Metric kBucketLag{
    "aeron_bucket_lag_seconds", kGauge,
    "Age of the oldest committed entry that the bucket is not known to have"};
constexpr Metric kBucketFailing{"aeron_bucket_failing", kGauge,
                                "1 while uploads or deletions fail: `tern health` shows the cause"};
constexpr Metric kErrorEntries{"aeron_error_log_entries", kGauge,
                               "Distinct errors in a component's log: `tern errors` shows them"};
constexpr Metric kErrorTime{"aeron_error_log_last_timestamp_seconds", kGauge,
                            "When the last error was logged"};
constexpr Metric kErrorCount{"aeron_error_log_observations", MetricType::counter,
                             "Errors that are counted in a component's log"};
constexpr Metric kLossBytes{"aeron_loss_bytes", MetricType::counter,
                            "Bytes in detected gaps: `tern loss` shows when", true};
constexpr Metric kLossCount{"aeron_loss_observations", MetricType::counter, "Gaps detected", true};
constexpr Metric kSocketDrops{"aeron_socket_dropped_datagrams", MetricType::counter,
                              "Datagrams that the system dropped here, since the socket's receive "
                              "buffer was full"};
constexpr Metric kRecordings{
    "aeron_archive_recordings", kGauge,
    "Recordings in the catalog; with more than 10,000, the value may be up to 10 s old"};
constexpr Metric kRecordedBytes{"aeron_archive_recorded_bytes", kGauge,
                                "Length of all recordings together"};
constexpr Metric kDriverSpace{"aeron_driver_directory_free_bytes", kGauge,
                              "Free space for log buffers"};
constexpr Metric kArchiveSpace{"aeron_archive_directory_free_bytes", kGauge,
                               "Free space for recordings"};
constexpr Metric kSnapshotPosition{"aeron_cluster_snapshot_position_bytes", kGauge,
                                   "Log position of the newest complete snapshot"};
constexpr Metric kSnapshotTime{"aeron_cluster_snapshot_timestamp_seconds", kGauge,
                               "When the newest complete snapshot was taken"};
constexpr Metric kSinceSnapshot{
    "aeron_cluster_log_since_snapshot_bytes", kGauge,
    "Length of the log since the newest snapshot, which a restart has to replay"};

constexpr std::size_t kLargeCatalog = 10'000;  // recordings
constexpr std::int64_t kCatalogGoodNs = 10 * kNanosPerSecond;

/// Modulo 2^64, as difference().
std::int64_t sum(std::int64_t a, std::int64_t b) { return difference(a, difference(0, b)); }

double seconds(std::int64_t epoch_ms) { return static_cast<double>(epoch_ms) * kSecondsPerMilli; }

/// Since 1970, of a time of the cluster, whose unit the file does not name (OBS-3.2).
double cluster_seconds(std::int64_t timestamp) {
    constexpr double kLargestMs = 1e14;
    constexpr double kLargestUs = 1e17;
    const auto time = static_cast<double>(timestamp);
    if (time < kLargestMs) return time * kSecondsPerMilli;
    return time * (time < kLargestUs ? 1e-6 : 1e-9);
}

/// A driver has filled its file, whether it lives or not.
bool is_driver_ready(platform::Storage& storage, const std::string& directory) {
    const std::string path = platform::join_path(directory, memory::kCncFileName);
    if (!storage.exists(path) || storage.file_size(path) <= memory::kCncHeaderLength) return false;
    std::array<std::byte, sizeof(std::int32_t)> version{};
    storage.open(path, platform::Access::read_only)->read_at(0, version);
    return load<std::int32_t>(version.data()) != 0;
}

std::string lower_case(std::string_view text) {
    std::string lower(text);
    std::ranges::transform(lower, lower.begin(), [](char c) {
        return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    });
    return lower;
}

Recordings read_catalog(platform::Storage& storage, const std::string& directory) {
    Recordings found;
    const archive::CatalogFile catalog(storage, directory, platform::Access::read_only);
    for (const archive::CatalogEntry& entry : catalog.entries()) {
        const archive::RecordingSummary& recording = entry.summary;
        if (entry.state == archive::RecordingState::invalid) {
            ++found.invalid;
        } else if (entry.state != archive::RecordingState::valid) {
            continue;
        } else if (recording.is_live()) {
            ++found.active;
            found.start_positions[recording.recording_id] = recording.start_position;
        } else {
            ++found.stopped;
            found.stopped_bytes = sum(
                found.stopped_bytes, difference(recording.stop_position, recording.start_position));
        }
    }
    return found;
}

}  // namespace

const Recordings& CatalogCache::recordings(const std::string& directory,
                                           const platform::Platform& platform) {
    Entry& entry = entries_[directory];
    const std::int64_t now_ns = platform.clock.nano_time();
    if (entry.good_until_ns > now_ns) return entry.recordings;
    entry.recordings = read_catalog(platform.storage, directory);
    const auto count = entry.recordings.active + entry.recordings.stopped;
    if (count > static_cast<std::int64_t>(kLargeCatalog)) {
        entry.good_until_ns = now_ns + kCatalogGoodNs;
    }
    return entry.recordings;
}

double NodeMetrics::age_s(std::int64_t epoch_ms) const {
    return std::max(0.0, seconds(difference(platform_.clock.epoch_ms(), epoch_ms)));
}

void NodeMetrics::add_driver(const std::string& directory) {
    if (!is_driver_ready(platform_.storage, directory)) {
        metrics_.add(kDriverUp, {}, 0);
        return;
    }
    const DriverFiles files(platform_.storage, directory);
    const memory::CncFile& cnc = files.cnc();
    const bool is_alive = life_of(cnc, platform_) == Life::alive;
    metrics_.add(kDriverUp, {}, is_alive ? 1 : 0);
    if (const std::int64_t heartbeat_ms = cnc.driver_heartbeat_ms(); heartbeat_ms > 0) {
        metrics_.add(kDriverAge, {}, age_s(heartbeat_ms));
    }
    add_error_log(cnc.error_log(), {{"component", "driver"}});
    add_losses(directory);
    // What a dead driver has left stands still, which would look like a quiet one.
    if (!is_alive) return;
    metrics_.add(kDriverStart, {}, seconds(cnc.start_timestamp_ms()));
    metrics_.add(kDriverSpace, {}, platform_.storage.free_space(directory));
    counters_ = sample_in_order(cnc.counters());
    add_counters(metrics_, counters_, platform_.clock.epoch_ms(), names_);
    add_socket_drops(cnc.pid());
}

void NodeMetrics::add_socket_drops(std::int64_t driver_pid) {
    const SocketDrops drops = socket_drops(platform_.storage, driver_pid);
    std::set<std::string> told;  // several channels may share a socket
    for (const CounterSample& counter : counters_) {
        if (counter.type_id != memory::counter_type::kLocalSocketAddress) continue;
        const auto key = memory::parse_socket_address_key(counter.key);
        if (!key) continue;
        const auto address = platform::SocketAddress::parse(key->address);
        const auto found = address ? drops.find(*address) : drops.end();
        if (found == drops.end() || !told.insert(address->to_string()).second) continue;
        metrics_.add(kSocketDrops, {{"local_address", address->to_string()}}, found->second);
    }
}

void NodeMetrics::add(const ComponentFiles& files, std::int32_t service_count) {
    if (const auto* archive = std::get_if<memory::ArchiveMarkFile>(&files.mark)) {
        add_archive(files.directory, *archive);
    } else if (const auto* member = std::get_if<memory::ClusterMarkFile>(&files.mark)) {
        add_member(files.directory, *member, service_count);
    }
}

void NodeMetrics::add_archive(const std::string& directory, const memory::ArchiveMarkFile& mark) {
    const std::int64_t archive_id = mark.fields().archive_id;
    const Labels labels{{"archive_id", decimal(archive_id)}};
    const std::int64_t activity_ms = mark.activity_timestamp_ms();
    metrics_.add(kArchiveUp, labels, life_of(mark, platform_) == Life::alive ? 1 : 0);
    if (activity_ms > 0 && activity_ms != memory::kMarkStarting) {
        metrics_.add(kArchiveAge, labels, age_s(activity_ms));
    }
    add_error_log(mark.error_log(), {{"component", "archive"}});
    if (platform_.storage.exists(platform::join_path(directory, archive::kCatalogFileName))) {
        metrics_.add(kArchiveSpace, labels, platform_.storage.free_space(directory));
        add_recordings(directory, archive_id);
    }
}

void NodeMetrics::add_recordings(const std::string& directory, std::int64_t archive_id) {
    const Recordings& recordings = catalogs_.recordings(directory, platform_);
    const std::string id = decimal(archive_id);
    metrics_.add(kRecordings, {{"archive_id", id}, {"state", "active"}}, recordings.active);
    metrics_.add(kRecordings, {{"archive_id", id}, {"state", "stopped"}}, recordings.stopped);
    metrics_.add(kRecordings, {{"archive_id", id}, {"state", "invalid"}}, recordings.invalid);
    std::int64_t bytes = recordings.stopped_bytes;
    for (const CounterSample& counter : counters_) {
        if (counter.type_id != memory::counter_type::kRecordingPosition) continue;
        const auto key = memory::parse_recording_position_key(counter.key);
        if (!key || key->archive_id != archive_id) continue;
        const auto start = recordings.start_positions.find(key->recording_id);
        if (start != recordings.start_positions.end()) {
            bytes = sum(bytes, difference(counter.value, start->second));
        }
    }
    metrics_.add(kRecordedBytes, {{"archive_id", id}}, bytes);
}

void NodeMetrics::add_member(const std::string& directory, const memory::ClusterMarkFile& mark,
                             std::int32_t service_count) {
    using memory::ClusterComponent;
    const memory::ClusterMarkFields fields = mark.fields();
    const std::string cluster_id = decimal(fields.cluster_id);
    Labels of_component{{"component", lower_case(memory::to_string(mark.component()))}};
    if (mark.component() == ClusterComponent::container) {
        of_component.push_back({"service_id", decimal(fields.service_id)});
    }
    Labels labels{{"cluster_id", cluster_id}};
    labels.insert(labels.end(), of_component.begin(), of_component.end());

    const std::int64_t activity_ms = mark.activity_timestamp_ms();
    metrics_.add(kClusterUp, labels, life_of(mark, platform_) == Life::alive ? 1 : 0);
    if (activity_ms > 0 && activity_ms != memory::kMarkStarting) {
        metrics_.add(kClusterAge, labels, age_s(activity_ms));
    }
    add_error_log(mark.error_log(), of_component);
    if (mark.component() == ClusterComponent::container) return;
    if (const CounterSample* const errors =
            OwnCounters(counters_, fields.cluster_id)
                .find(memory::counter_type::kConsensusModuleErrorCount)) {
        metrics_.add(kClusterInfo,
                     {{"cluster_id", cluster_id},
                      {"member_id", decimal(fields.member_id)},
                      {"version", std::string(word_after(errors->label, " version="))},
                      {"commit", std::string(word_after(errors->label, " commit="))}},
                     1);
    }
    if (const auto outage = outage_in(counters_, fields.cluster_id);
        outage.value_or(cluster::kServing) != cluster::kServing)
        metrics_.add(
            kNotServing,
            {{"cluster_id", cluster_id}, {"cause", std::string(cluster::cause_of(*outage).name)}},
            1);
    add_snapshot(directory, fields.cluster_id, service_count);
    if (const auto bucket = cluster::BucketStatus::read(platform_.storage, directory)) {
        const Labels of_cluster{{"cluster_id", cluster_id}};
        metrics_.add(kBucketPosition, of_cluster, bucket->position);
        metrics_.add(kBucketLag, of_cluster, seconds(bucket->lag_ms(platform_.clock.epoch_ms())));
        metrics_.add(kBucketFailing, of_cluster, bucket->problem().empty() ? 0 : 1);
        if (bucket->uploaded_ms > 0)
            metrics_.add(kBucketAge, of_cluster, age_s(bucket->uploaded_ms));
    }
}

void NodeMetrics::add_snapshot(const std::string& directory, std::int32_t cluster_id,
                               std::int32_t service_count) {
    using cluster::RecordingLog;
    if (!platform_.storage.exists(platform::join_path(directory, cluster::kRecordingLogFileName))) {
        return;
    }
    const RecordingLog log(platform_.storage, directory, RecordingLog::Open::read_only, 0);
    const auto snapshots = log.latest_snapshots(service_count);
    const std::int64_t position = snapshots.empty() ? 0 : snapshots.front().log_position;
    const Labels labels{{"cluster_id", decimal(cluster_id)}};
    if (!snapshots.empty()) {
        metrics_.add(kSnapshotPosition, labels, position);
        metrics_.add(kSnapshotTime, labels, cluster_seconds(snapshots.front().timestamp));
    }
    if (const CounterSample* const commit =
            OwnCounters(counters_, cluster_id).find(memory::counter_type::kClusterCommitPosition)) {
        metrics_.add(kSinceSnapshot, labels,
                     std::max<std::int64_t>(0, difference(commit->value, position)));
    }
}

void NodeMetrics::add_error_log(ConstBytes log, const Labels& labels) {
    std::int64_t observations = 0;
    std::int64_t last_ms = 0;
    const int entries =
        memory::for_each_error(log, INT64_MIN, [&](const memory::ErrorObservation& error) {
            observations += error.count;
            last_ms = std::max(last_ms, error.last_epoch_ms);
        });
    metrics_.add(kErrorEntries, labels, entries);
    metrics_.add(kErrorCount, labels, observations);
    if (last_ms > 0) metrics_.add(kErrorTime, labels, seconds(last_ms));
}

void NodeMetrics::add_losses(const std::string& directory) {
    const std::string path = platform::join_path(directory, memory::kLossReportFileName);
    const auto report =
        platform::try_open_mapped(platform_.storage, path, platform::Access::read_only);
    if (!report) return;
    struct Loss {
        std::int64_t bytes = 0;
        std::int64_t observations = 0;
    };
    // An image that came back has an entry of its own.
    std::map<std::tuple<std::string, std::int32_t, std::int32_t, std::string>, Loss> losses;
    memory::for_each_loss(report->bytes(), [&](const memory::LossEntry& entry) {
        Loss& loss = losses[{channel_label(entry.channel), entry.stream_id, entry.session_id,
                             std::string(entry.source)}];
        loss.bytes = sum(loss.bytes, entry.total_bytes_lost);
        loss.observations = sum(loss.observations, entry.observation_count);
    });
    for (const auto& [stream, loss] : losses) {
        const auto& [channel, stream_id, session_id, source] = stream;
        const Labels labels{{"channel", channel},
                            {"stream_id", decimal(stream_id)},
                            {"session_id", decimal(session_id)},
                            {"source", source}};
        metrics_.add(kLossBytes, labels, loss.bytes);
        metrics_.add(kLossCount, labels, loss.observations);
    }
}

}  // namespace tern::observe
