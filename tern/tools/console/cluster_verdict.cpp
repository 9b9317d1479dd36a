#include "tern/tools/console/cluster_verdict.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/cluster/cluster_member.hpp"

namespace tern::tools::console {
namespace {

constexpr std::string_view kAddPeers = "Add the other members' consoles with --peer.";

std::string joined_sentences(std::initializer_list<std::string> sentences) {
    std::string text;
    for (const std::string& sentence : sentences) {
        if (!text.empty() && !sentence.empty()) text += ' ';
        text += sentence;
    }
    return text;
}

class VerdictRules {
  public:
    VerdictRules(const Roster& roster, std::string name)
        : roster_(roster),
          name_(std::move(name)),
          size_(roster.members.size()),
          quorum_(cluster::quorum_threshold(roster.voter_count())),
          available_(roster.count_voters({up, in_contact})),
          running_(roster.count_voters({up, in_contact, not_ready, cut_off})),
          unseen_(roster.count({in_contact, no_contact, unknown})) {}

    [[nodiscard]] ClusterVerdict decide() const {
        if (roster_.is_ambiguous) return ambiguous();
        const MemberReport* const witness = roster_.leader ? &*roster_.leader : remote_follower();
        const bool has_quorum = !roster_.is_complete || available_ >= quorum_;
        if (const auto outage = outage_of(witness); outage != cluster::kServing)
            return reported(outage);
        if (roster_.leader && !witness->problem.empty() && running_ >= quorum_) {
            return unhealthy_leader();
        }
        if (witness != nullptr && witness->problem.empty() && has_quorum) return serving(*witness);
        if (!roster_.is_complete || unseen_ >= quorum_) return out_of_sight();
        if (running_ + roster_.count({unknown}) < quorum_) return no_quorum();
        if (running_ < quorum_) return out_of_sight();
        if (witness != nullptr || is_joining_unseen_leader()) return too_few_ready();
        return no_leader();
    }

  private:
    using enum Condition;

    /// A healthy follower, provided that its leader can be one of the members out of sight.
    [[nodiscard]] const MemberReport* remote_follower() const {
        if (roster_.is_complete && roster_.count({in_contact, unknown}) == 0) return nullptr;
        const auto found = std::ranges::find_if(roster_.members, [](const RosterEntry& member) {
            return member.condition == up && member.report->role == "FOLLOWER";
        });
        return found == roster_.members.end() ? nullptr : &*found->report;
    }

    [[nodiscard]] bool is_joining_unseen_leader() const {
        return unseen_ > 0 && std::ranges::any_of(roster_.members, [](const RosterEntry& member) {
                   return member.condition == not_ready &&
                          member.report->election.starts_with("FOLLOWER_");
               });
    }

    [[nodiscard]] std::string sentences_on(std::initializer_list<Condition> conditions) const {
        std::string text;
        for (const Condition condition : conditions) {
            const std::string clause = describe(roster_.members, condition);
            if (!clause.empty()) text = joined_sentences({text, capitalised(clause) + "."});
        }
        return text;
    }

    [[nodiscard]] std::string faults() const {
        return sentences_on({down, no_contact, cut_off, not_ready, recovering, unknown});
    }

    [[nodiscard]] std::string quorum_rule() const {
        if (size_ == 1) return "The cluster has only one member.";
        if (const auto voters = roster_.voter_count(); voters < size_) {
            return fmt::format("A quorum is {} of the {} voters; learners do not count.", quorum_,
                               voters);
        }
        return fmt::format("A quorum is {} of the {} members.", quorum_, size_);
    }

    [[nodiscard]] std::string tolerance(std::size_t failures) const {
        const bool is_whole = available_ == size_;
        if (failures == 0) {
            return is_whole ? "It cannot tolerate a member failure."
                            : "One more failure would stop it.";
        }
        return fmt::format("It can tolerate {} {} {}.", failures, is_whole ? "member" : "more",
                           failures == 1 ? "failure" : "failures");
    }

    [[nodiscard]] ClusterVerdict serving(const MemberReport& witness) const {
        const std::string status =
            name_ + (roster_.leader ? " is serving." : " appears to be serving.");
        const std::string leadership =
            roster_.leader
                ? fmt::format("Member {} is the leader.", witness.member_id)
                : fmt::format("Member {} follows a leader that this console cannot observe.",
                              witness.member_id);
        if (!roster_.is_complete) {
            return {Availability::serving, joined_sentences({status, faults()}),
                    leadership +
                        " The size of the cluster is not known, and so neither is the "
                        "number of failures that it can tolerate."};
        }
        const auto busy = static_cast<std::size_t>(
            std::ranges::count_if(roster_.members, [](const RosterEntry& member) {
                return member.condition == up && member.report->role == "FOLLOWER" &&
                       !member.report->is_learner && !member.report->can_take_over;
            }));
        const std::size_t failures = available_ - quorum_ - std::min(busy, available_ - quorum_);
        const bool are_all_up = size_ > 1 && roster_.count({up}) == size_;
        const std::string members =
            are_all_up ? fmt::format("All {} members are up.", size_) : faults();
        const std::string responding = describe(roster_.members, in_contact);
        const std::string caveat =
            responding.empty() ? ""
                               : capitalised(responding) +
                                     ". This console assumes that a member it cannot observe is "
                                     "healthy as long as it responds.";
        return {.availability = Availability::serving,
                .headline = joined_sentences({status, members, tolerance(failures)}),
                .explanation = joined_sentences({leadership, quorum_rule(), caveat}),
                .tolerated_failures = failures};
    }

    [[nodiscard]] ClusterVerdict no_quorum() const {
        return not_serving(cluster::find_outage({.has_quorum = false}),
                           joined_sentences({sentences_on({down, no_contact, recovering, unknown}),
                                             quorum_rule()}),
                           advice_without_quorum());
    }

    [[nodiscard]] std::string advice_without_quorum() const {
        const std::size_t missing = quorum_ - running_;
        if (roster_.count({down, no_contact, unknown}) < missing) {
            return "Start any members that are down. The log of each recovering member says what "
                   "it is waiting for.";
        }
        return fmt::format(
            "Restart {} with the data directories unchanged. The cluster then "
            "elects a leader and resumes by itself.",
            size_ == 1 ? "the member"
                       : fmt::format("or reconnect at least {} of the missing "
                                     "members,",
                                     missing));
    }

    [[nodiscard]] ClusterVerdict no_leader() const {
        return not_serving(
            cluster::find_outage({.has_leader = false}),
            joined_sentences({sentences_on({down, no_contact, cut_off, recovering}),
                              "Enough members are running to elect one."}),
            "Wait for the election, which can take aeron.cluster.leader.heartbeat.timeout to "
            "begin. If it does not finish, check that the members can reach each other's "
            "consensus ports.");
    }

    [[nodiscard]] ClusterVerdict unhealthy_leader() const {
        return {Availability::not_serving,
                fmt::format("{} is not serving: its leader, member {}, is unhealthy.", name_,
                            roster_.leader->member_id),
                capitalised(roster_.leader->problem) + "."};
    }

    /// The roster explains a missing leader or quorum better than a member can.
    [[nodiscard]] cluster::Outage outage_of(const MemberReport* witness) const {
        if (witness == nullptr) return cluster::kServing;
        if (witness->state == "SUSPENDED")
            return cluster::find_outage({.state = cluster::ModuleState::suspended});
        return roster_.is_complete && running_ < quorum_ ? cluster::kServing : witness->outage;
    }

    [[nodiscard]] ClusterVerdict not_serving(cluster::Outage outage, std::string explanation,
                                             std::string advice) const {
        return {.availability = Availability::not_serving,
                .headline =
                    fmt::format("{} is not serving: {}.", name_, cluster::cause_of(outage).text),
                .explanation = std::move(explanation),
                .advice = std::move(advice),
                .outage = outage};
    }

    [[nodiscard]] ClusterVerdict reported(cluster::Outage outage) const {
        return not_serving(outage, faults(), std::string(cluster::cause_of(outage).advice));
    }

    [[nodiscard]] ClusterVerdict too_few_ready() const {
        return {Availability::unknown, name_ + " may not be serving: too few members are ready.",
                joined_sentences({faults(), quorum_rule()})};
    }

    [[nodiscard]] ClusterVerdict out_of_sight() const {
        return {Availability::unknown, name_ + " may not be serving.",
                joined_sentences({faults(),
                                  "This console sees no working quorum, but members that "
                                  "it cannot observe could complete one."}),
                roster_.is_complete ? "Check the other members on their own machines."
                                    : std::string(kAddPeers)};
    }

    [[nodiscard]] ClusterVerdict ambiguous() const {
        return {Availability::unknown, name_ + " cannot be assessed.",
                "Two of the observed directories have the same cluster id and member id.",
                "Run one console for each cluster, or give each its own aeron.cluster.id."};
    }

    const Roster& roster_;
    std::string name_;
    std::size_t size_;
    std::size_t quorum_;
    std::size_t available_;  // members that count towards a quorum now
    std::size_t running_;    // members that could do so without being restarted
    std::size_t unseen_;
};

}  // namespace

ClusterVerdict verdict_of_cluster(const Roster& roster, const std::string& name) {
    return VerdictRules(roster, name).decide();
}

}  // namespace tern::tools::console
