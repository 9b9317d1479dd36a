#include "tern/tools/console/observation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <numeric>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/observe/difference.hpp"

namespace tern::tools::console {
namespace {

using nlohmann::ordered_json;

template <typename Value>
std::optional<Value> optional_field(const ordered_json& object, const char* name) {
    const auto found = object.find(name);
    if (found == object.end() || found->is_null()) return std::nullopt;
    return found->template get<Value>();
}

std::string text_field(const ordered_json& object, const char* name) {
    return optional_field<std::string>(object, name).value_or("");
}

std::optional<MemberKey> member_field(const ordered_json& object) {
    const auto cluster_id = optional_field<std::int32_t>(object, "cluster_id");
    const auto member_id = optional_field<std::int32_t>(object, "member_id");
    if (!cluster_id || !member_id) return std::nullopt;
    return MemberKey{*cluster_id, *member_id};
}

std::string problem_of(const ordered_json& components, MemberKey member,
                       const std::string& directory) {
    for (const ordered_json& component : components) {
        const bool is_own =
            member_field(component) == member || text_field(component, "directory") == directory;
        if (!is_own || component.at("healthy").get<bool>()) continue;
        return fmt::format("{}: {}", plain_name(text_field(component, "component")),
                           text_field(component, "meaning"));
    }
    return {};
}

std::optional<std::vector<ConsensusLink>> links_field(const ordered_json& member) {
    const auto found = member.find("links");
    if (found == member.end() || !found->is_array()) return std::nullopt;
    std::vector<ConsensusLink> links;
    for (const ordered_json& link : *found) {
        links.push_back({text_field(link, "endpoint"), link.at("connected").get<bool>()});
    }
    return links;
}

StoredMembership membership_field(const ordered_json& member) {
    const auto found = member.find("membership");
    if (found == member.end() || found->is_null()) return {};
    return {found->at("version").get<std::int64_t>(),
            found->at("next_member_id").get<std::int32_t>(),
            found->at("member_ids").get<std::vector<std::int32_t>>()};
}

/// Completes `requests` from the histogram in this field, if there is one.
std::optional<RequestCount> timed_requests(const ordered_json& member, const char* name,
                                           RequestCount requests) {
    const auto found = member.find(name);
    if (found == member.end() || found->is_null()) return std::nullopt;
    auto& [buckets, sum_us] = requests.latency;
    found->at("buckets").get_to(buckets);
    found->at("sum_us").get_to(sum_us);
    requests.count = std::accumulate(buckets.begin(), buckets.end(), std::uint64_t{0});
    return requests;
}

ObservedMember parse_member(const std::string& peer, const ordered_json& json,
                            const ordered_json& components) {
    const auto number = [&](const char* name) { return optional_field<std::int64_t>(json, name); };
    const MemberKey key{json.at("cluster_id").get<std::int32_t>(),
                        json.at("member_id").get<std::int32_t>()};
    const std::string directory = text_field(json, "directory");
    ObservedMember member;
    member.cluster_id = key.cluster_id;
    member.pid = number("pid").value_or(-1);
    member.report = {.member_id = key.member_id,
                     .peer = peer,
                     .directory = directory,
                     .is_alive = json.at("alive").get<bool>(),
                     .is_recovering = optional_field<bool>(json, "recovering").value_or(false),
                     .is_learner = optional_field<bool>(json, "learner").value_or(false),
                     .voter_count = optional_field<std::int64_t>(json, "voters").value_or(0),
                     .problem = problem_of(components, key, directory),
                     .role = text_field(json, "role"),
                     .election = text_field(json, "election"),
                     .state = text_field(json, "state"),
                     .term = number("leadership_term_id").value_or(-1),
                     .links = links_field(json),
                     .membership = membership_field(json),
                     .outage = optional_field<cluster::Outage>(json, "outage"),
                     .can_take_over = number("can_take_over") != 0};
    member.commit_lag_bytes = number("commit_lag_bytes");
    const std::int64_t now_ms = number("timestamp_ms").value_or(0);
    RequestCount requests{key.member_id, member.pid, now_ms};
    member.queries = timed_requests(json, "query_latency", requests);
    member.commands = timed_requests(json, "command_latency", requests);
    // The consensus module's count includes the messages by which calls are managed.
    if (const auto count = optional_field<std::uint64_t>(json, "commands");
        count && !member.commands) {
        requests.count = *count;
        member.commands = requests;
    }
    if (const auto size = std::max(number("store_bytes"), number("snapshot_bytes")); size > 0)
        member.state_bytes = size;
    if (const auto taken_ms = number("snapshot_timestamp_ms")) {
        member.snapshot_age_ms = std::max<std::int64_t>(0, difference(now_ms, *taken_ms));
    }
    return member;
}

Finding parse_finding(const std::string& peer, const ordered_json& json) {
    return {.is_bad = json.at("bad").get<bool>(),
            .text = text_field(json, "text"),
            .command = text_field(json, "command"),
            .kind = finding_kind_named(text_field(json, "kind")),
            .member = member_field(json),
            .purpose = text_field(json, "purpose"),
            .channel = text_field(json, "channel"),
            .peer = peer};
}

}  // namespace

Observation parse_observation(const std::string& peer, std::string_view overview,
                              std::string_view members) {
    try {
        const ordered_json node = ordered_json::parse(overview);
        Observation observation;
        observation.host = text_field(node, "host");
        for (const ordered_json& finding : node.at("findings")) {
            observation.findings.push_back(parse_finding(peer, finding));
        }
        for (const ordered_json& member : ordered_json::parse(members)) {
            if (text_field(member, "component") != "CONSENSUS_MODULE") continue;
            observation.members.push_back(parse_member(peer, member, node.at("components")));
        }
        return observation;
    } catch (const nlohmann::json::exception& error) {
        throw Error(fmt::format("the response is not that of a Tern console ({})", error.what()));
    }
}

}  // namespace tern::tools::console
