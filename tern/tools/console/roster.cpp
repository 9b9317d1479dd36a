#include "tern/tools/console/roster.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace tern::tools::console {
namespace {

struct ConditionWords {
    std::string_view name;
    std::string_view phrase;
};

/// In the order of Condition.
constexpr std::array<ConditionWords, 8> kConditionWords{{
    {"up", "up"},
    {"not_ready", "not ready"},
    {"recovering", "recovering and cannot vote yet"},
    {"cut_off", "running, but cut off from the network"},
    {"down", "down"},
    {"in_contact", "responding to the cluster"},
    {"no_contact", "down or unreachable"},
    {"unknown", "not visible to this console"},
}};

bool is_seen_running(const MemberReport& report) { return report.is_current && report.is_alive; }

/// A leader that was killed or replaced keeps its role for a few seconds, so the term decides.
std::optional<MemberReport> leader_among(std::span<const MemberReport> reports) {
    std::int64_t latest = -1;
    for (const MemberReport& report : reports) {
        if (is_seen_running(report)) latest = std::max(latest, report.term);
    }
    const auto found = std::ranges::find_if(reports, [&](const MemberReport& report) {
        return is_seen_running(report) && report.term == latest && report.role == "LEADER" &&
               report.election == "CLOSED";
    });
    return found == reports.end() ? std::nullopt : std::optional(*found);
}

/// Whether the member at `endpoint` responds to the leader or, without one, to any member.
std::optional<bool> contact_with(const std::string& endpoint, std::span<const MemberReport> reports,
                                 const std::optional<MemberReport>& leader) {
    std::optional<bool> contact;
    for (const MemberReport& witness : leader && leader->links ? std::span(&*leader, 1) : reports) {
        if (!is_seen_running(witness) || !witness.links) continue;
        for (const ConsensusLink& link : *witness.links) {
            if (link.endpoint == endpoint) contact = contact.value_or(false) || link.is_connected;
        }
    }
    return contact;
}

/// A member's own endpoint is the one that only the others have a link to.
std::string own_endpoint(const MemberReport& report, std::set<std::string> endpoints) {
    if (!report.links) return {};
    for (const ConsensusLink& link : *report.links) endpoints.erase(link.endpoint);
    return endpoints.size() == 1 ? *endpoints.begin() : std::string();
}

Condition condition_of_unseen(std::optional<bool> contact) {
    if (!contact) return Condition::unknown;
    return *contact ? Condition::in_contact : Condition::no_contact;
}

Condition condition_of(const MemberReport& report, std::optional<bool> contact) {
    if (!report.is_current) return condition_of_unseen(contact);
    if (!report.is_alive) return Condition::down;
    if (report.links && !contact.value_or(true)) return Condition::cut_off;
    if (report.is_recovering) return Condition::recovering;
    return report.problem.empty() && report.election == "CLOSED" ? Condition::up
                                                                 : Condition::not_ready;
}

/// A member has no link to itself. If its links are not known, a dead member is most likely one
/// that does not respond.
auto likeliest_candidate(const RosterEntry& member, const std::vector<RosterEntry>& candidates) {
    if (const auto& links = member.report->links) {
        return std::ranges::find_if(candidates, [&](const RosterEntry& candidate) {
            return std::ranges::count(*links, candidate.endpoint, &ConsensusLink::endpoint) == 0;
        });
    }
    const Condition likely =
        member.condition == Condition::down ? Condition::no_contact : Condition::in_contact;
    const auto found = std::ranges::find(candidates, likely, &RosterEntry::condition);
    return found == candidates.end() ? candidates.begin() : found;
}

/// Adds `count` members that have no report. `candidates` has an entry for each endpoint that no
/// report claims, which includes the endpoints of reported members that could not be matched.
void add_unreported(Roster& roster, std::vector<RosterEntry> candidates, std::size_t count,
                    Condition without_endpoint) {
    const bool are_endpoints_certain = candidates.size() <= count;
    for (const RosterEntry& member : roster.members) {
        if (candidates.size() <= count) break;
        if (!member.endpoint.empty()) continue;
        const auto own = likeliest_candidate(member, candidates);
        if (own != candidates.end()) candidates.erase(own);
    }
    candidates.resize(count, {.condition = without_endpoint});
    for (RosterEntry& candidate : candidates) {
        if (!are_endpoints_certain) candidate.endpoint.clear();
        roster.members.push_back(std::move(candidate));
    }
}

bool has_removed(const StoredMembership& membership, std::int32_t member_id) {
    return member_id < membership.next_member_id &&
           std::ranges::count(membership.member_ids, member_id) == 0;
}

/// A member that was down during a change still has the earlier list, so the newest one decides.
std::vector<MemberReport> take_removed(std::vector<MemberReport>& reports) {
    StoredMembership newest;
    for (const MemberReport& report : reports) {
        if (report.membership.version > newest.version) newest = report.membership;
    }
    std::vector<MemberReport> removed;
    std::erase_if(reports, [&](const MemberReport& report) {
        if (!has_removed(is_seen_running(report) ? report.membership : newest, report.member_id))
            return false;
        removed.push_back(report);
        return true;
    });
    for (MemberReport& report : reports) {
        if (report.membership.version < newest.version) report.links.reset();
    }
    return removed;
}

/// The leader or else a healthy follower, provided that its leader can be out of sight.
const MemberReport* witness_in(const Roster& roster) {
    using enum Condition;
    if (roster.leader) return &*roster.leader;
    if (roster.is_complete && roster.count({in_contact, unknown}) == 0) return nullptr;
    const auto found = std::ranges::find_if(roster.members, [](const RosterEntry& member) {
        return member.condition == up && member.report->role == "FOLLOWER";
    });
    return found == roster.members.end() ? nullptr : &*found->report;
}

std::string listed(std::span<const std::string> words) {
    std::string text;
    for (std::size_t i = 0; i < words.size(); ++i) {
        if (i > 0) text += i + 1 == words.size() ? " and " : ", ";
        text += words[i];
    }
    return text;
}

}  // namespace

std::string_view condition_name(Condition condition) {
    return kConditionWords.at(static_cast<std::size_t>(condition)).name;
}

std::size_t Roster::count(std::initializer_list<Condition> conditions) const {
    return static_cast<std::size_t>(std::ranges::count_if(members, [&](const RosterEntry& member) {
        return std::ranges::find(conditions, member.condition) != conditions.end();
    }));
}

std::size_t Roster::count_unseen() const {
    return count({Condition::in_contact, Condition::no_contact, Condition::unknown});
}

std::size_t Roster::voter_count() const {
    std::int64_t reported = 0;
    for (const RosterEntry& member : members) {
        if (member.report && (is_seen_running(*member.report) || member.report->links))
            reported = std::max(reported, member.report->voter_count);
    }
    if (leader) reported = leader->voter_count;
    return reported > 0 ? std::min(members.size(), static_cast<std::size_t>(reported))
                        : members.size();
}

std::size_t Roster::count_voters(std::initializer_list<Condition> conditions) const {
    std::size_t unidentified_learners = members.size() - voter_count();
    std::size_t certain = 0;
    std::size_t uncertain = 0;
    for (const RosterEntry& member : members) {
        const bool is_identified = member.report && is_seen_running(*member.report);
        if (is_identified && member.report->is_learner) {
            if (unidentified_learners > 0) --unidentified_learners;
        } else if (std::ranges::count(conditions, member.condition) > 0) {
            ++(is_identified ? certain : uncertain);
        }
    }
    return certain + uncertain - std::min(uncertain, unidentified_learners);
}

observe::ClusterEvidence Roster::evidence() const {
    using enum Condition;
    observe::ClusterEvidence evidence{
        .voters = static_cast<int>(voter_count()),
        .running = static_cast<int>(count_voters({up, in_contact, not_ready, cut_off})),
        .following = static_cast<int>(count_voters({up, in_contact}))};
    evidence.ready = evidence.following;
    for (const RosterEntry& member : members) {
        if (!member.report || member.report->is_learner) continue;
        const bool is_leader = leader && leader->member_id == member.report->member_id;
        if (is_leader && member.condition != up) ++evidence.ready;
        if (!is_leader && member.condition == up && !member.report->can_take_over) --evidence.ready;
    }
    if (const MemberReport* const witness = witness_in(*this)) {
        evidence.facts.has_leader = true;
        if (witness->state == "SUSPENDED") evidence.facts.state = cluster::ModuleState::suspended;
        evidence.verdict = witness->outage;
    }
    return evidence;
}

bool Roster::may_mislead(const observe::ClusterView& view) const {
    using enum Condition;
    // Aeron's leader does not say whether its fault keeps it from serving.
    if (view.outage == cluster::kServing && leader && !leader->outage && !leader->problem.empty())
        return true;
    if (view.tolerated_failures) return false;  // It has a leader and a quorum.
    if (!is_complete || std::cmp_greater_equal(count_unseen(), view.quorum)) return true;
    if (const int missing = view.quorum - evidence().running; missing > 0)
        return std::cmp_greater_equal(count({unknown}), missing);
    const auto is_joining_leader = [](const RosterEntry& member) {
        return member.condition == not_ready && member.report->election.starts_with("FOLLOWER_");
    };
    return count_unseen() > 0 && std::ranges::any_of(members, is_joining_leader);
}

Roster roster_of(std::vector<MemberReport> reports) {
    std::ranges::stable_sort(reports, {}, &MemberReport::member_id);
    Roster roster;
    roster.is_ambiguous =
        std::ranges::adjacent_find(reports, {}, &MemberReport::member_id) != reports.end();
    if (!roster.is_ambiguous) {
        roster.removed = take_removed(reports);
        roster.leader = leader_among(reports);
    }

    std::size_t size = reports.size();
    std::set<std::string> endpoints;
    for (const MemberReport& report : reports) {
        if (!report.links || roster.is_ambiguous) continue;
        roster.is_complete = true;
        size = std::max(size, report.links->size() + 1);
        for (const ConsensusLink& link : *report.links) endpoints.insert(link.endpoint);
    }
    endpoints.erase("");

    const auto contact = [&](const std::string& endpoint) {
        return contact_with(endpoint, reports, roster.leader);
    };
    std::set<std::string> unclaimed = endpoints;
    for (const MemberReport& report : reports) {
        const std::string endpoint = own_endpoint(report, endpoints);
        unclaimed.erase(endpoint);
        roster.members.push_back(
            {report, endpoint,
             condition_of(report, endpoint.empty() ? std::nullopt : contact(endpoint))});
    }
    std::vector<RosterEntry> candidates;
    candidates.reserve(unclaimed.size());
    for (const std::string& endpoint : unclaimed) {
        // The witness has no link to this endpoint if it could not open one.
        const auto responds = contact(endpoint);
        candidates.push_back(
            {std::nullopt, endpoint, condition_of_unseen(responds ? responds : contact(""))});
    }
    add_unreported(roster, std::move(candidates), size - reports.size(),
                   condition_of_unseen(contact("")));
    return roster;
}

std::string describe(std::span<const RosterEntry> members, Condition condition) {
    std::vector<std::string> ids;
    std::vector<std::string> endpoints;
    std::size_t nameless = 0;
    for (const RosterEntry& member : members) {
        if (member.condition != condition) continue;
        if (member.report) {
            ids.push_back(std::to_string(member.report->member_id));
        } else if (!member.endpoint.empty()) {
            endpoints.push_back(member.endpoint);
        } else {
            ++nameless;
        }
    }
    const auto noun = [](std::size_t count) { return count == 1 ? "member" : "members"; };
    std::vector<std::string> subjects;
    if (!ids.empty()) subjects.push_back(fmt::format("{} {}", noun(ids.size()), listed(ids)));
    if (!endpoints.empty()) {
        subjects.push_back(fmt::format("the {} at {}", noun(endpoints.size()), listed(endpoints)));
    }
    if (nameless > 0) subjects.push_back(fmt::format("{} other {}", nameless, noun(nameless)));
    if (subjects.empty()) return {};
    return fmt::format("{} {} {}", listed(subjects),
                       ids.size() + endpoints.size() + nameless == 1 ? "is" : "are",
                       kConditionWords.at(static_cast<std::size_t>(condition)).phrase);
}

std::string capitalised(std::string text) {
    if (!text.empty() && text[0] >= 'a' && text[0] <= 'z') {
        text[0] = static_cast<char>(text[0] - 'a' + 'A');
    }
    return text;
}

}  // namespace tern::tools::console
