#include "tern/tools/console/member_readings.hpp"

#include <algorithm>
#include <set>
#include <string_view>

#include "tern/cluster/cluster_types.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/observe/difference.hpp"
#include "tern/observe/log_positions.hpp"
#include "tern/observe/own_counters.hpp"

namespace tern::tools::console {
namespace {

/// The text that follows `key`, up to one of the characters in `ends`.
std::string_view text_after(std::string_view text, std::string_view key, std::string_view ends) {
    const std::size_t begin = text.find(key);
    if (begin == std::string_view::npos) return {};
    text.remove_prefix(begin + key.size());
    return text.substr(0, text.find_first_of(ends));
}

const CounterSample* counter_of_publication(std::span<const CounterSample> counters,
                                            std::int32_t type_id, std::int64_t registration_id) {
    const auto found = std::ranges::find_if(counters, [&](const CounterSample& each) {
        return each.type_id == type_id && each.registration_id == registration_id;
    });
    return found == counters.end() ? nullptr : &*found;
}

/// Responses to clients and backups use concurrent publications. Older Aeron drivers do not label
/// the kind of a publication, which leaves only the default stream id to go by.
bool is_consensus_publication(std::span<const CounterSample> counters, const CounterSample& limit) {
    if (text_after(limit.label, "alias=", "|") == "log") return false;
    const CounterSample* const position = counter_of_publication(
        counters, memory::counter_type::kPublisherPosition, limit.registration_id);
    if (position == nullptr || position->label.starts_with("pub-pos (concurrent)")) return false;
    const auto key = memory::parse_stream_key(limit.key);
    return position->label.starts_with("pub-pos (exclusive)") ||
           (key && key->stream_id == cluster::kConsensusStreamId);
}

}  // namespace

std::optional<std::vector<ConsensusPublication>> consensus_publications(
    std::span<const CounterSample> counters, std::int32_t cluster_id) {
    const CounterSample* const commit = observe::OwnCounters(counters, cluster_id)
                                            .find(memory::counter_type::kClusterCommitPosition);
    if (commit == nullptr) return std::nullopt;
    std::vector<ConsensusPublication> found;
    for (const CounterSample& each : counters) {
        if (each.type_id != memory::counter_type::kPublisherLimit) continue;
        const std::string_view endpoint = text_after(each.label, "endpoint=", "|");
        if (each.owner_id != commit->owner_id || endpoint.empty()) continue;
        if (!is_consensus_publication(counters, each)) continue;
        // A publication that was replaced lingers for a few seconds.
        const auto known = std::ranges::find(found, endpoint, &ConsensusPublication::endpoint);
        if (known == found.end()) {
            found.push_back({std::string(endpoint), &each});
        } else if (each.registration_id > known->limit->registration_id) {
            known->limit = &each;
        }
    }
    // A module that is still starting may not have added them yet.
    const CounterSample* const state = observe::OwnCounters(counters, cluster_id)
                                           .find(memory::counter_type::kConsensusModuleState);
    const bool is_starting =
        state == nullptr || state->value == static_cast<std::int64_t>(cluster::ModuleState::init);
    if (found.empty() && is_starting) return std::nullopt;
    return found;
}

std::size_t unlinked_member_count(ConstBytes error_log, std::int64_t now_ms) {
    constexpr std::int64_t kRecentMs = 15'000;  // a name lookup can take 10 s to fail
    std::set<std::string_view> ids;
    memory::for_each_error(error_log, now_ms - kRecentMs, [&](const auto& error) {
        const std::string_view id =
            text_after(error.text, "failed to add consensus publication for member: ", " ");
        if (!id.empty()) ids.insert(id);
    });
    return ids.size();
}

std::optional<std::int64_t> commit_lag(std::span<const CounterSample> counters,
                                       std::int32_t cluster_id) {
    const auto positions = observe::log_positions(counters, cluster_id);
    if (!positions) return std::nullopt;
    if (!positions->is_leader) return positions->backlog();
    // The driver samples a publisher's position only once a second, but the sender's is current.
    const CounterSample* const commit = observe::OwnCounters(counters, cluster_id)
                                            .find(memory::counter_type::kClusterCommitPosition);
    const CounterSample* const sent = counter_of_publication(
        counters, memory::counter_type::kSenderPosition,
        observe::find_log_publication(counters, commit->owner_id)->registration_id);
    return std::max(positions->backlog(),
                    sent == nullptr ? 0 : difference(sent->value, positions->commit));
}

std::optional<std::int64_t> cluster_time_to_epoch_ms(std::int64_t timestamp, std::int64_t now_ms) {
    constexpr std::int64_t kEarliestMs = 1'000'000'000'000;  // September 2001
    constexpr std::int64_t kClockSkewMs = 86'400'000;
    for (const std::int64_t per_ms : {1, 1'000, 1'000'000}) {
        const std::int64_t epoch_ms = timestamp / per_ms;
        if (epoch_ms >= kEarliestMs && epoch_ms <= now_ms + kClockSkewMs) return epoch_ms;
    }
    return std::nullopt;
}

}  // namespace tern::tools::console
