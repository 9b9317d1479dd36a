#include "tern/tools/cluster/status_report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/observe/cluster_view.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/watch/screen_text.hpp"

namespace tern::tools {
namespace {

using cluster::MemberFigures;
using cluster::MemberStatus;
using nlohmann::ordered_json;

/// In the order of OutcomeCondition.
constexpr std::array kOutcomeWords{"not logged", "agreed", "differing", "unconfirmed", "diverged"};

ordered_json limits_json(const MemberStatus& status) {
    ordered_json limits;
    for (std::size_t limit = 0; status.outcomes != 0 && limit < cluster::kLimits.size(); ++limit)
        limits[std::string(cluster::kLimits.at(limit).name)] = status.limits.at(limit);
    return limits;
}

std::string limits_text(const ordered_json& limits) {
    std::string text;
    for (std::size_t limit = 0; limit < cluster::kLimits.size(); ++limit) {
        const std::string name(cluster::kLimits.at(limit).name);
        const auto value = limits[name].get<std::int64_t>();
        if (limit != cluster::kEventBytesLimit || value != 0)
            text += fmt::format(" {}={}", name, cluster::format_limit(limit, value));
    }
    return "\nLimits in force:" + text + "\n";
}

cluster::ClusterIdentity identity_in(const MemberFigures& figures) {
    return {static_cast<std::uint64_t>(figures.identity_high),
            static_cast<std::uint64_t>(figures.identity_low)};
}

ordered_json figures_json(const MemberStatus& status, const MemberFigures* leader) {
    constexpr std::array kRetention{"off", "bounded", "growing"};
    const auto& figures = status.figures;
    const auto unless_negative = [](std::int64_t value) {
        return value < 0 ? ordered_json() : ordered_json(value);
    };
    const auto lag = leader == nullptr ? -1
                                       : std::max<std::int64_t>(
                                             0, leader->commit_position - figures.commit_position);
    const auto leader_id = leader == nullptr ? std::nullopt : std::optional(leader->member_id);
    return {{"condition", observe::member_condition(status, leader_id)},
            {"can_take_over", observe::can_take_over(status, leader_id)},
            {"newest_service_version", unless_negative(status.newest_version)},
            {"release", status.release},
            {"slow_callback", status.slow_callback.empty()
                                  ? ordered_json()
                                  : ordered_json(printable(status.slow_callback))},
            {"impairments", status.impairments},
            {"outcomes",
             kOutcomeWords.at(std::min<std::size_t>(status.outcomes, kOutcomeWords.size() - 1))},
            {"leadership_term_id", figures.leadership_term_id},
            {"commit_position", figures.commit_position},
            {"lag_bytes", unless_negative(lag)},
            {"snapshot_position", unless_negative(figures.snapshot_position)},
            {"snapshot_age_ms", unless_negative(figures.snapshot_age_ms)},
            {"snapshots", figures.snapshot_count},
            {"log_bytes", unless_negative(figures.log_length)},
            {"free_bytes", unless_negative(figures.free_bytes)},
            {"retention",
             kRetention.at(static_cast<std::size_t>(std::clamp(figures.retention, 0, 2)))}};
}

std::string age_text(std::int64_t age_ms) {
    const auto seconds = age_ms / 1000;
    if (seconds < 120) return fmt::format("{} s ago", seconds);
    return seconds < 7200 ? fmt::format("{} min ago", seconds / 60)
                          : fmt::format("{} h ago", seconds / 3600);
}

std::string status_headline(const ordered_json& report) {
    const auto quorum = fmt::format("A quorum is {} of the {} voters.", report["quorum"].get<int>(),
                                    report["voters"].get<int>());
    if (report["serving"] == false) {
        const auto headline =
            "The cluster is not serving: " + report["explanation"].get<std::string>();
        if (report["leader_member_id"].is_null())
            return headline +
                   " No leader has replied, but this machine may be unable to reach it. " + quorum;
        return report["tolerated_failures"].is_null() ? headline + " " + quorum : headline;
    }
    const int failures = report["tolerated_failures"];
    if (failures == 0) return "The cluster is serving. One more failure could stop it. " + quorum;
    return fmt::format("The cluster is serving. It can tolerate {} member failure{}. {}", failures,
                       failures == 1 ? "" : "s", quorum);
}

std::vector<std::string> status_row(const ordered_json& member) {
    const auto text = [&](const char* key) { return printable(member.value(key, "-")); };
    const auto number = [&](const char* key, auto&& format) -> std::string {
        return member.contains(key) && member[key].is_number()
                   ? format(member[key].get<std::int64_t>())
                   : "-";
    };
    return {member["member_id"].dump(),
            text("endpoint"),
            text("role"),
            text("condition"),
            number("lag_bytes", format_bytes),
            number("snapshot_age_ms", age_text),
            number("log_bytes", format_bytes),
            number("free_bytes", format_bytes),
            text("retention"),
            text("release")};
}

}  // namespace

ordered_json status_report(const std::vector<MemberStatus>& statuses) {
    const auto& best = cluster::best_informed(statuses);
    const auto identity = identity_in(best.figures);
    for (const auto& status : statuses) {
        const auto other = identity_in(status.figures);
        if (!identity.is_set() || !other.is_set() || other == identity) continue;
        throw Error(
            fmt::format("member {} belongs to cluster {}, but member {} to cluster {}. Check the "
                        "endpoints, and the members' directories",
                        best.figures.member_id, to_string(identity), status.figures.member_id,
                        to_string(other)));
    }
    const auto view = observe::view_of(statuses);
    const auto* leader = view.leader_id ? &best.figures : nullptr;
    auto members = ordered_json::array();
    for (const auto& member : best.members) {
        const bool is_leader = leader != nullptr && leader->member_id == member.id;
        const auto* role = member.is_learner ? "learner" : "voter";
        ordered_json entry{{"member_id", member.id},
                           {"endpoint", member.endpoints.ingress},
                           {"role", is_leader ? "leader" : role},
                           {"condition", "no reply"}};
        for (const auto& status : statuses) {
            if (status.figures.member_id == member.id) entry.update(figures_json(status, leader));
        }
        members.push_back(std::move(entry));
    }
    const bool is_serving = view.outage == cluster::kServing;
    return {
        {"serving", is_serving},
        {"cause", is_serving ? ordered_json() : ordered_json(cluster::cause_of(view.outage).name)},
        {"explanation",
         is_serving ? ordered_json() : ordered_json(observe::describe_outage(view.outage))},
        {"impaired", view.is_impaired},
        {"suspended", best.figures.state == std::to_underlying(cluster::ModuleState::suspended)},
        {"tolerated_failures",
         view.tolerated_failures ? ordered_json(*view.tolerated_failures) : ordered_json()},
        {"leader_member_id", leader == nullptr ? ordered_json() : ordered_json(leader->member_id)},
        {"voters", best.figures.voter_count},
        {"quorum", view.quorum},
        {"identity", identity.is_set() ? ordered_json(to_string(identity)) : ordered_json()},
        {"level", best.figures.membership_version > 0 ? 1 : 0},
        {"membership_version", best.figures.membership_version},
        {"limits", limits_json(best)},
        {"store_runs_on", best.store_rule == 0   ? ordered_json()
                          : best.store_rule == 1 ? ordered_json("every member")
                                                 : ordered_json("leader")},
        {"members", std::move(members)}};
}

std::string status_text(const ordered_json& report) {
    std::vector<std::vector<std::string>> rows{{"ID", "ENDPOINT", "ROLE", "CONDITION", "LAG",
                                                "SNAPSHOT", "LOG", "FREE", "RETENTION", "RELEASE"}};
    for (const auto& member : report["members"]) rows.push_back(status_row(member));
    std::string text = status_headline(report) + "\n\n";
    for (const auto& row : rows) {
        for (std::size_t column = 0; column + 1 < row.size(); ++column) {
            const auto width = [&](const auto& any) { return cells_of(any[column]); };
            text += fmt::format("{:<{}}  ", row[column], width(std::ranges::max(rows, {}, width)));
        }
        text += row.back() + "\n";
    }
    if (report.contains("limits") && !report["limits"].is_null())
        text += limits_text(report["limits"]);
    if (const auto runner = report.value("store_runs_on", ordered_json()); runner == "leader")
        text += "\nThe leader runs the service, and the log carries the changes of its store.\n";
    else if (!runner.is_null())
        text += "\nEvery member runs the service with the store, so it must be deterministic.\n";
    for (const auto& member : report["members"]) {
        const auto outcomes = static_cast<cluster::OutcomeCondition>(
            std::ranges::find(kOutcomeWords, member.value("outcomes", "")) - kOutcomeWords.begin());
        if (const auto remedy = cluster::describe_outcomes(outcomes); !remedy.empty())
            text += fmt::format("\nOn member {}, {}.\n", member["member_id"].dump(), remedy);
        if (const auto impairments = member.value("impairments", cluster::Impairments{});
            impairments != 0) {
            text += fmt::format("\nMember {} is impaired: {}.\n", member["member_id"].dump(),
                                cluster::describe_impairments(impairments));
        }
        if (member["role"] == "voter" && member["condition"] == "up" &&
            member["can_take_over"] == false && member["impairments"] == 0)
            text += fmt::format(
                "\nMember {} could not take over now, because it is taking a snapshot or its "
                "service is behind.\n",
                member["member_id"].dump());
        const auto slow = member.value("slow_callback", ordered_json());
        if (slow.is_string())
            text += fmt::format("\nOn member {}, {}.\n", member["member_id"].dump(),
                                slow.get<std::string>());
    }
    return text;
}

}  // namespace tern::tools
