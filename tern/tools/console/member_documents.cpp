#include "tern/tools/console/member_documents.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/outage.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/service/service_counters.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/observe/counter_metrics.hpp"
#include "tern/observe/life.hpp"
#include "tern/tools/console/document_parts.hpp"
#include "tern/tools/console/member_readings.hpp"
#include "tern/tools/console/stored_members.hpp"
#include "tern/tools/stat/lonely_ends.hpp"

namespace tern::tools::console {
namespace {

using memory::ClusterComponent;
using nlohmann::ordered_json;
namespace type = memory::counter_type;

/// The name of a state.
template <typename State>
ordered_json state_json(const observe::OwnCounters<std::int32_t>& counters, std::int32_t type_id) {
    const CounterSample* const found = counters.find(type_id);
    return found == nullptr ? ordered_json(nullptr)
                            : ordered_json(cluster::to_string(static_cast<State>(found->value)));
}

/// A member with damaged data goes on voting until it replaces that data.
bool is_recovering(const observe::OwnCounters<std::int32_t>& counters) {
    using cluster::RecoveryStage;
    const CounterSample* const stage = counters.find(cluster::kRecoveryStageTypeId);
    return stage != nullptr && stage->value != static_cast<std::int64_t>(RecoveryStage::voter) &&
           stage->value != static_cast<std::int64_t>(RecoveryStage::damaged);
}

ordered_json links_json(const memory::ClusterMarkFile& mark, const DriverFiles& driver,
                        const std::vector<CounterSample>& counters, bool is_alive,
                        std::int64_t now_ms) {
    const auto publications = consensus_publications(counters, mark.fields().cluster_id);
    if (!publications) return nullptr;
    auto links = ordered_json::array();
    for (const ConsensusPublication& publication : *publications) {
        const auto streams = connected_streams({publication.limit, 1}, is_stream_counter, driver);
        const bool is_connected =
            is_alive && !streams.empty() && streams.front().is_connected.value_or(false);
        links.push_back({{"endpoint", publication.endpoint}, {"connected", is_connected}});
    }
    const std::int64_t last_active_ms = std::clamp<std::int64_t>(mark.activity_timestamp_ms(), 0,
                                                                 std::max<std::int64_t>(0, now_ms));
    const std::size_t unlinked = unlinked_member_count(mark.error_log(), last_active_ms);
    for (std::size_t i = 0; i < unlinked; ++i) {
        links.push_back({{"endpoint", nullptr}, {"connected", false}});
    }
    return links;
}

ordered_json requests_json(const std::vector<CounterSample>& counters, std::int32_t cluster_id,
                           std::int32_t bucket_type_id, std::int32_t sum_type_id) {
    const observe::OwnCounters own(counters, cluster_id);
    if (own.find(cluster::kKeyCountTypeId) == nullptr && own.find(sum_type_id) == nullptr)
        return nullptr;  // Only a service that accepts calls is sure to time its requests.
    cluster::CommandLatency latency;
    for (const CounterSample& counter : counters) {
        if (own.owns(counter, bucket_type_id) || own.owns(counter, sum_type_id))
            observe::add_latency_counter(latency, counter);
    }
    return {{"buckets", latency.buckets}, {"sum_us", latency.sum_us}};
}

ordered_json member_json(const std::string& directory, const memory::ClusterMarkFile& mark,
                         const platform::Platform& platform) {
    const memory::ClusterMarkFields fields = mark.fields();
    const bool is_alive = observe::life_of(mark, platform) == observe::Life::alive;
    const std::int64_t now_ms = platform.clock.epoch_ms();
    std::vector<CounterSample> counters;
    ordered_json links;
    try {
        const DriverFiles driver(platform.storage, fields.aeron_directory);
        counters = sample_counters(driver.cnc().counters());
        // The links of a dead member still show which members its cluster has.
        links = links_json(mark, driver, counters, is_alive, now_ms);
        if (observe::life_of(driver.cnc(), platform) != observe::Life::alive) counters.clear();
    } catch (const Error&) {  // The driver has exited or is starting, which the overview reports.
    }
    const observe::OwnCounters own(counters, fields.cluster_id);
    return {{"directory", directory},
            {"component", memory::to_string(mark.component())},
            {"cluster_id", fields.cluster_id},
            {"member_id", fields.member_id},
            {"alive", is_alive},
            {"role", state_json<cluster::Role>(own, type::kClusterNodeRole)},
            {"state", state_json<cluster::ModuleState>(own, type::kConsensusModuleState)},
            {"election", state_json<cluster::ElectionState>(own, type::kClusterElectionState)},
            {"recovering", is_recovering(own)},
            {"learner", value_json(own, cluster::kLearnerTypeId) == 1},
            {"outage", value_json(own, cluster::kOutageTypeId)},
            {"can_take_over", value_json(own, cluster::kCanTakeOverTypeId)},
            {"voters", value_json(own, cluster::kVoterCountTypeId)},
            {"elections", value_json(own, type::kClusterElectionCount)},
            {"leadership_term_id", value_json(own, type::kClusterLeadershipTermId)},
            {"commit_position", value_json(own, type::kClusterCommitPosition)},
            {"sessions", own.count(type::kClusterSession)},
            {"timestamp_ms", now_ms},
            {"pid", mark.pid()},
            {"commands", value_json(own, cluster::kCommandCountTypeId)},
            {"command_latency",
             requests_json(counters, fields.cluster_id, cluster::kLatencyBucketTypeId,
                           cluster::kLatencySumTypeId)},
            {"query_latency",
             requests_json(counters, fields.cluster_id, cluster::kQueryLatencyBucketTypeId,
                           cluster::kQueryLatencySumTypeId)},
            {"store_bytes", value_json(own, cluster::kStoreBytesTypeId)},
            {"snapshot_bytes", value_json(own, cluster::kSnapshotLengthTypeId)},
            {"commit_lag_bytes", or_null(commit_lag(counters, fields.cluster_id))},
            {"links", std::move(links)}};
}

/// The services of the member in this directory.
ordered_json services_json(const std::vector<observe::ComponentFiles>& all,
                           const std::string& directory, const platform::Platform& platform) {
    auto services = ordered_json::array();
    for (const observe::ComponentFiles& files : all) {
        const auto* const mark = std::get_if<memory::ClusterMarkFile>(&files.mark);
        if (mark == nullptr || files.directory != directory ||
            mark->component() != ClusterComponent::container) {
            continue;
        }
        services.push_back({{"service_id", mark->fields().service_id},
                            {"alive", observe::life_of(*mark, platform) == observe::Life::alive}});
    }
    return services;
}

/// The link to a removed member lingers, and a member that has exited leaves no links at all.
void add_stored_members(ordered_json& document, const cluster::Configuration& stored) {
    if (stored.member_list.empty()) return;
    auto ids = ordered_json::array();
    auto links = ordered_json::array();
    const ordered_json& open_links = document["links"];
    for (const cluster::ClusterMember& member : stored.members()) {
        ids.push_back(member.id);
        if (document["member_id"] == member.id) continue;
        const ordered_json connected{{"endpoint", member.endpoints.consensus}, {"connected", true}};
        links.push_back(connected);
        links.back()["connected"] = std::count(open_links.begin(), open_links.end(), connected) > 0;
    }
    if (document["alive"] == false || (stored.id.is_set() && !open_links.is_null()))
        document["links"] = std::move(links);
    if (document["voters"].is_null()) document["voters"] = stored.voter_count;
    if (!stored.id.is_set()) return;
    document["membership"] = {{"version", stored.id.version.value()},
                              {"next_member_id", stored.next_member_id},
                              {"member_ids", std::move(ids)}};
}

void add_snapshot(ordered_json& document, const std::string& directory,
                  const platform::Platform& platform) {
    using cluster::RecordingLog;
    platform::Storage& storage = platform.storage;
    if (!storage.exists(platform::join_path(directory, cluster::kRecordingLogFileName))) return;
    const RecordingLog log(storage, directory, RecordingLog::Open::read_only, 0);
    const auto snapshots =
        log.latest_snapshots(static_cast<std::int32_t>(document["services"].size()));
    if (snapshots.empty()) return;
    document["snapshot_position"] = snapshots.front().log_position;
    document["snapshot_timestamp_ms"] =
        or_null(cluster_time_to_epoch_ms(snapshots.front().timestamp, platform.clock.epoch_ms()));
}

}  // namespace

ordered_json members_document(const std::vector<observe::ComponentFiles>& components,
                              const platform::Platform& platform) {
    auto documents = ordered_json::array();
    for (const observe::ComponentFiles& files : components) {
        const auto* const mark = std::get_if<memory::ClusterMarkFile>(&files.mark);
        if (mark == nullptr || mark->component() == ClusterComponent::container) continue;
        ordered_json document = member_json(files.directory, *mark, platform);
        document["services"] = services_json(components, files.directory, platform);
        document["snapshot_position"] = nullptr;
        document["snapshot_timestamp_ms"] = nullptr;
        document["membership"] = nullptr;
        if (mark->component() == ClusterComponent::consensus_module) {
            attempt(document, [&] {
                add_stored_members(document, stored_members(platform.storage, files.directory));
            });
        }
        attempt(document, [&] { add_snapshot(document, files.directory, platform); });
        documents.push_back(std::move(document));
    }
    return documents;
}

}  // namespace tern::tools::console
