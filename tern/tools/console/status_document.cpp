#include "tern/tools/console/status_document.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <tuple>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/tools/console/causes.hpp"
#include "tern/tools/console/document_parts.hpp"

namespace tern::tools::console {
namespace {

using nlohmann::ordered_json;
using MembersByCluster = std::map<std::int32_t, std::vector<ObservedMember>>;

std::string body_of(const observe::HttpServer::Handler& source, const std::string& path) {
    observe::HttpAnswer answer = source({.path = path, .accept = ""});
    if (answer.status != 200) throw Error(answer.body);
    return std::move(answer.body);
}

/// Two consoles on one machine can observe the same member. It must count only once.
MembersByCluster members_by_cluster(const std::vector<Observation>& observations) {
    MembersByCluster clusters;
    std::set<std::tuple<std::string, std::int64_t, std::int32_t, std::int32_t>> seen;
    for (const bool is_current : {true, false}) {
        for (const Observation& observation : observations) {
            for (const ObservedMember& member : observation.members) {
                if (member.report.is_current != is_current) continue;
                auto& members = clusters[member.cluster_id];
                const bool is_replaced =
                    !is_current && std::ranges::any_of(members, [&](const ObservedMember& other) {
                        return other.report.member_id == member.report.member_id;
                    });
                const bool is_new = seen.emplace(observation.host, member.pid, member.cluster_id,
                                                 member.report.member_id)
                                        .second;
                if (is_new && !is_replaced) members.push_back(member);
            }
        }
    }
    return clusters;
}

void add_sample(ClusterHistory& history, const std::vector<ObservedMember>& members,
                const Roster& roster, std::int64_t now_ms) {
    ClusterSample sample{.timestamp_ms = now_ms};
    std::vector<RequestCount> commands;
    std::vector<RequestCount> queries;  // Every member answers some.
    for (const ObservedMember& member : members) {
        if (!member.report.is_current) continue;
        if (member.snapshot_age_ms) {
            sample.snapshot_age_ms =
                std::min(*member.snapshot_age_ms, sample.snapshot_age_ms.value_or(INT64_MAX));
        }
        if (member.queries) queries.push_back(*member.queries);
        sample.state_bytes = std::max(sample.state_bytes, member.state_bytes);
        if (roster.leader && roster.leader->member_id == member.report.member_id) {
            sample.commit_lag_bytes = member.commit_lag_bytes;
            if (member.commands) commands.push_back(*member.commands);
        }
    }
    history.add(sample, std::move(commands), std::move(queries));
}

ordered_json history_json(const ClusterHistory& history) {
    auto samples = ordered_json::array();
    for (const ClusterSample& sample : history.samples()) {
        samples.push_back({{"timestamp_ms", sample.timestamp_ms},
                           {"commands_per_second", or_null(sample.commands.per_second)},
                           {"command_latency_us", or_null(sample.commands.mean_latency_us)},
                           {"command_p99_bound_ms", or_null(sample.commands.p99_bound_ms)},
                           {"queries_per_second", or_null(sample.queries.per_second)},
                           {"query_latency_us", or_null(sample.queries.mean_latency_us)},
                           {"query_p99_bound_ms", or_null(sample.queries.p99_bound_ms)},
                           {"state_bytes", or_null(sample.state_bytes)},
                           {"commit_lag_bytes", or_null(sample.commit_lag_bytes)},
                           {"snapshot_age_ms", or_null(sample.snapshot_age_ms)}});
    }
    return samples;
}

ordered_json roster_json(const Roster& roster) {
    auto members = ordered_json::array();
    for (const RosterEntry& member : roster.members) {
        const auto& report = member.report;
        members.push_back(
            {{"member_id", report ? ordered_json(report->member_id) : ordered_json()},
             {"condition", condition_name(member.condition)},
             {"learner", report && report->is_learner},
             {"endpoint", text_or_null(member.endpoint)},
             {"peer", report ? text_or_null(report->peer) : ordered_json()},
             {"directory", report ? ordered_json(report->directory) : ordered_json()}});
    }
    return members;
}

ordered_json cluster_json(const AssessedCluster& assessed, const ClusterHistory& history) {
    const auto& [cluster_id, roster, summary] = assessed;
    const auto if_complete = [is_complete = roster.is_complete](ordered_json value) {
        return is_complete ? std::move(value) : ordered_json();
    };
    return {{"cluster_id", cluster_id},
            {"serving", or_null(summary.is_serving)},
            {"cause", summary.is_serving == false
                          ? ordered_json(cluster::cause_of(summary.view.outage).name)
                          : ordered_json()},
            {"headline", summary.headline},
            {"explanation", summary.explanation},
            {"advice", summary.advice},
            {"size", if_complete(roster.members.size())},
            {"quorum", if_complete(summary.view.quorum)},
            {"tolerated_failures", if_complete(or_null(summary.view.tolerated_failures))},
            {"leader_member_id",
             roster.leader ? ordered_json(roster.leader->member_id) : ordered_json()},
            {"members", roster_json(roster)},
            {"history", history_json(history)}};
}

ordered_json causes_json(const std::vector<Cause>& causes) {
    auto list = ordered_json::array();
    for (const Cause& cause : causes) {
        auto symptoms = ordered_json::array();
        for (const Finding& symptom : cause.symptoms) {
            symptoms.push_back({{"text", symptom.text}, {"command", symptom.command}});
        }
        list.push_back({{"bad", cause.is_bad},
                        {"text", cause.text},
                        {"advice", cause.advice},
                        {"command", cause.command},
                        {"symptoms", std::move(symptoms)}});
    }
    return list;
}

}  // namespace

StatusDocument::StatusDocument(observe::HttpServer::Handler source) : source_(std::move(source)) {}

ordered_json StatusDocument::make(std::int64_t now_ms) {
    const std::vector<Observation> observations = observe();
    const MembersByCluster members = members_by_cluster(observations);
    std::erase_if(histories_, [&](const auto& entry) { return !members.contains(entry.first); });

    std::vector<AssessedCluster> clusters;
    auto clusters_json = ordered_json::array();
    auto removed = ordered_json::array();
    for (const auto& [cluster_id, observed] : members) {
        std::vector<MemberReport> reports;
        reports.reserve(observed.size());
        for (const ObservedMember& member : observed) reports.push_back(member.report);
        const Roster roster = roster_of(std::move(reports));
        const std::string name =
            members.size() == 1 ? "The cluster" : fmt::format("Cluster {}", cluster_id);
        clusters.push_back({cluster_id, roster, summary_of(roster, name)});
        for (const MemberReport& member : roster.removed)
            removed.push_back({{"cluster_id", cluster_id}, {"member_id", member.member_id}});
        if (roster.members.empty()) continue;
        add_sample(histories_[cluster_id], observed, roster, now_ms);
        clusters_json.push_back(cluster_json(clusters.back(), histories_[cluster_id]));
    }

    std::vector<Finding> findings;
    for (const Observation& each : observations) {
        findings.insert(findings.end(), each.findings.begin(), each.findings.end());
    }
    const std::vector<Cause> causes = causes_of(clusters, std::move(findings));
    return {{"timestamp_ms", now_ms},
            {"healthy", std::ranges::none_of(causes, &Cause::is_bad)},
            {"clusters", std::move(clusters_json)},
            {"removed_members", std::move(removed)},
            {"causes", causes_json(causes)}};
}

std::vector<Observation> StatusDocument::observe() {
    std::vector<Observation> observations;
    observations.push_back(remember("", parse_observation("", body_of(source_, "/api/v1/overview"),
                                                          body_of(source_, "/api/v1/members"))));
    const ordered_json peers = ordered_json::parse(body_of(source_, "/api/v1/peers"));
    for (std::size_t i = 0; i < peers.size(); ++i) {
        observations.push_back(
            observe_peer(peers[i].get<std::string>(), fmt::format("/api/v1/peers/{}/", i)));
    }
    return observations;
}

Observation StatusDocument::observe_peer(const std::string& peer, const std::string& path) {
    Finding finding{
        .text = fmt::format("waiting for the first response from the console at {}", peer),
        .peer = peer};
    try {
        const std::string overview = body_of(source_, path + "overview");
        const std::string members = body_of(source_, path + "members");
        if (overview != "null\n" && members != "null\n") {
            return remember(peer, parse_observation(peer, overview, members));
        }
    } catch (const Error& error) {
        finding.is_bad = true;
        finding.kind = FindingKind::peer;
        finding.text = fmt::format("the console at {} does not respond: {}", peer, error.what());
    }
    Observation remembered = last_seen_[peer];
    for (ObservedMember& member : remembered.members) member.report.is_current = false;
    remembered.findings = {std::move(finding)};
    return remembered;
}

/// A member that exits cleanly removes its counters, and with them the size of its cluster.
Observation StatusDocument::remember(const std::string& peer, Observation observation) {
    Observation& last = last_seen_[peer];
    for (ObservedMember& member : observation.members) {
        for (const ObservedMember& before : last.members) {
            if (!member.report.is_alive && before.report.links &&
                before.report.directory == member.report.directory && before.pid == member.pid) {
                member.report.links = before.report.links;
            }
        }
    }
    return last = std::move(observation);
}

}  // namespace tern::tools::console
