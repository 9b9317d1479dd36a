#include "tern/tools/console/causes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace tern::tools::console {
namespace {

std::string advice_for(const RosterEntry& member) {
    switch (member.condition) {
        case Condition::down:
            return "Restart it with its directories unchanged.";
        case Condition::no_contact:
            return "It does not respond to the other members, and this console cannot observe it. "
                   "Check its machine and its network.";
        case Condition::cut_off:
            return fmt::format("Check that the other members can reach {} over UDP.",
                               member.endpoint);
        case Condition::not_ready:
        case Condition::recovering:
            return member.report->problem.empty() ? "" : capitalised(member.report->problem) + ".";
        default:
            return {};
    }
}

/// A member in an election is not at fault if the whole cluster is without a leader.
bool is_at_fault(const RosterEntry& member, const AssessedCluster& cluster) {
    using enum Condition;
    if (member.condition == not_ready) {
        return cluster.roster.leader || member.report->election == "CLOSED" ||
               member.report->election.empty();
    }
    return member.condition != up && member.condition != in_contact && member.condition != unknown;
}

bool leads_to(const Finding& finding, const std::string& endpoint) {
    const std::string parameter = "endpoint=" + endpoint;
    return finding.purpose == kConsensusPurpose && !endpoint.empty() &&
           (finding.channel.ends_with(parameter) || finding.channel.contains(parameter + "|"));
}

bool is_symptom_of(const Finding& finding, const RosterEntry& member, std::int32_t cluster_id) {
    if (finding.kind == FindingKind::no_subscriber && leads_to(finding, member.endpoint)) {
        return true;
    }
    if (!member.report) return false;
    if (finding.kind == FindingKind::peer) return finding.peer == member.report->peer;
    return finding.kind == FindingKind::component && finding.peer == member.report->peer &&
           finding.member == MemberKey{cluster_id, member.report->member_id};
}

/// What any missing member causes in the rest of its cluster.
bool is_knock_on_effect(const Finding& finding, std::int32_t cluster_id) {
    if (!finding.member || finding.member->cluster_id != cluster_id) return false;
    return finding.kind == FindingKind::component || finding.purpose == kConsensusPurpose ||
           finding.purpose == kLogPurpose;
}

void move_symptoms(std::vector<Finding>& findings, Cause& cause,
                   const std::function<bool(const Finding&)>& belongs) {
    std::erase_if(findings, [&](const Finding& finding) {
        if (!belongs(finding)) return false;
        cause.symptoms.push_back(finding);
        return true;
    });
}

void add_cluster_causes(std::vector<Cause>& causes, std::vector<Finding>& findings,
                        const AssessedCluster& cluster, bool names_cluster) {
    const std::string prefix = names_cluster ? fmt::format("cluster {}: ", cluster.cluster_id) : "";
    for (const MemberReport& member : cluster.roster.removed) {
        std::erase_if(findings, [&](const Finding& finding) {
            return finding.member == MemberKey{cluster.cluster_id, member.member_id};
        });
        causes.push_back({false,
                          capitalised(fmt::format("{}member {} has been removed from the cluster.",
                                                  prefix, member.member_id)),
                          "Start the console without its directories, and then delete them."});
    }
    if (cluster.roster.members.empty()) return;
    const std::size_t first = causes.size();
    for (const RosterEntry& member : cluster.roster.members) {
        if (cluster.roster.is_ambiguous || !is_at_fault(member, cluster)) continue;
        Cause cause{true, capitalised(prefix + describe({&member, 1}, member.condition) + "."),
                    advice_for(member)};
        if (member.report) {
            cause.command =
                fmt::format("tern {} {}", member.condition == Condition::down ? "errors" : "health",
                            shell_word(member.report->directory));
            if (!member.report->peer.empty()) {
                cause.advice += fmt::format(" Its console is {}.", member.report->peer);
            }
        }
        move_symptoms(findings, cause, [&](const Finding& finding) {
            return is_symptom_of(finding, member, cluster.cluster_id);
        });
        causes.push_back(std::move(cause));
    }
    if (causes.size() == first) {
        if (cluster.summary.is_serving == true) return;
        causes.push_back({true, cluster.summary.headline});
    }
    move_symptoms(findings, causes[first], [&](const Finding& finding) {
        return is_knock_on_effect(finding, cluster.cluster_id);
    });
}

std::string with_origin(const Finding& finding, bool names_cluster) {
    if (finding.kind == FindingKind::warning) {  // The member that reports it may not be at fault.
        return capitalised(
            names_cluster && finding.member
                ? fmt::format("cluster {}: {}", finding.member->cluster_id, finding.text)
                : finding.text);
    }
    std::string origin;
    if (finding.member) origin = fmt::format("member {}", finding.member->member_id);
    if (finding.member && names_cluster) {
        origin += fmt::format(" of cluster {}", finding.member->cluster_id);
    }
    if (!finding.peer.empty() && finding.kind != FindingKind::peer) {
        origin += (origin.empty() ? "on " : " on ") + finding.peer;
    }
    return capitalised(origin.empty() ? finding.text : origin + ": " + finding.text);
}

/// Replaces several notices of one kind by a single one.
void add_summary(std::vector<Cause>& causes, std::vector<Finding>& findings, FindingKind kind,
                 Cause summary) {
    if (std::ranges::count(findings, kind, &Finding::kind) < 2) return;
    move_symptoms(findings, summary, [&](const Finding& finding) { return finding.kind == kind; });
    causes.push_back(std::move(summary));
}

}  // namespace

std::vector<Cause> causes_of(std::span<const AssessedCluster> clusters,
                             std::vector<Finding> findings) {
    const bool names_cluster = clusters.size() > 1;
    for (Finding& finding : findings) finding.text = with_origin(finding, names_cluster);
    std::vector<Cause> causes;
    for (const AssessedCluster& cluster : clusters) {
        add_cluster_causes(causes, findings, cluster, names_cluster);
    }
    add_summary(causes, findings, FindingKind::errors,
                {false, "Several components have logged errors.",
                 "The Errors page shows what happened and when."});
    add_summary(causes, findings, FindingKind::no_subscriber,
                {false, "Several streams have no subscriber.",
                 "This is normal for a few seconds after a client has disconnected."});
    for (Finding& finding : findings) {
        const bool is_repeated = finding.kind == FindingKind::warning &&
                                 std::ranges::count(causes, finding.text, &Cause::text) > 0;
        if (is_repeated) continue;
        const bool is_peer = finding.kind == FindingKind::peer;
        causes.push_back({finding.is_bad, std::move(finding.text),
                          is_peer ? "This does not mean that its nodes are down. Check that "
                                    "`tern console` is running there."
                                  : "",
                          std::move(finding.command)});
    }
    std::ranges::stable_sort(causes, std::greater(), &Cause::is_bad);
    return causes;
}

}  // namespace tern::tools::console
