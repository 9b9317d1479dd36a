#include "tern/tools/console/cluster_summary.hpp"

#include <fmt/format.h>

#include <utility>

namespace tern::tools::console {
namespace {

std::string joined_sentences(std::initializer_list<std::string> sentences) {
    std::string text;
    for (const std::string& sentence : sentences) {
        if (!text.empty() && !sentence.empty()) text += ' ';
        text += sentence;
    }
    return text;
}

class SummaryWriter {
  public:
    SummaryWriter(const Roster& roster, std::string name)
        : roster_(roster),
          name_(std::move(name)),
          evidence_(roster.evidence()),
          view_(observe::view_from(evidence_)) {}

    [[nodiscard]] ClusterSummary write() const {
        if (roster_.is_ambiguous) return ambiguous();
        if (roster_.may_mislead(view_)) return in_doubt();
        return view_.outage == cluster::kServing ? serving() : not_serving();
    }

  private:
    using enum Condition;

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
        if (!roster_.is_complete) return "The size of the cluster is not known.";
        if (roster_.members.size() == 1) return "The cluster has only one member.";
        return fmt::format("A quorum is {} of the {} {}.", view_.quorum, evidence_.voters,
                           roster_.voter_count() < roster_.members.size()
                               ? "voters; learners do not count"
                               : "members");
    }

    [[nodiscard]] std::string tolerance() const {
        if (!roster_.is_complete) return {};
        const int failures = view_.tolerated_failures.value_or(0);
        const bool is_whole = evidence_.following == evidence_.voters;
        if (failures == 0) {
            return is_whole ? "It cannot tolerate a member failure."
                            : "One more failure would stop it.";
        }
        return fmt::format("It can tolerate {} {} {}.", failures, is_whole ? "member" : "more",
                           failures == 1 ? "failure" : "failures");
    }

    [[nodiscard]] ClusterSummary serving() const {
        const std::size_t size = roster_.members.size();
        const std::string responding = sentences_on({in_contact});
        return {
            view_, true,
            joined_sentences({name_ + (roster_.leader ? " is serving." : " appears to be serving."),
                              size > 1 && roster_.count({up}) == size
                                  ? fmt::format("All {} members are up.", size)
                                  : faults(),
                              tolerance()}),
            joined_sentences(
                {roster_.leader ? fmt::format("Member {} is the leader.", roster_.leader->member_id)
                                : "This console observes a follower, but not its leader.",
                 quorum_rule(), responding,
                 responding.empty() ? ""
                                    : "This console assumes that a member it cannot observe is "
                                      "healthy as long as it responds."})};
    }

    [[nodiscard]] ClusterSummary not_serving() const {
        const cluster::OutageCause cause = cluster::cause_of(view_.outage);
        ClusterSummary summary{view_, false,
                               fmt::format("{} is not serving: {}.", name_, cause.text), faults(),
                               std::string(cause.advice)};
        const int missing = view_.quorum - evidence_.running;
        if (missing <= 0) return summary;
        summary.explanation = joined_sentences(
            {sentences_on({down, no_contact, recovering, unknown}), quorum_rule()});
        if (std::cmp_less(roster_.count({down, no_contact, unknown}), missing)) {
            summary.advice =
                "Start any members that are down. The log of each recovering member says what it "
                "is waiting for.";
        } else {
            summary.advice = fmt::format(
                "Restart {} with the data directories unchanged. The cluster then elects a leader "
                "and resumes by itself.",
                roster_.members.size() == 1
                    ? "the member"
                    : fmt::format("or reconnect at least {} of the missing members,", missing));
        }
        return summary;
    }

    [[nodiscard]] ClusterSummary in_doubt() const {
        const bool sees_all = roster_.is_complete && roster_.count_unseen() == 0;
        return {
            view_, std::nullopt, name_ + " may not be serving.",
            joined_sentences({faults(), quorum_rule()}),
            joined_sentences({roster_.count({down}) > 0 ? "Start the members that are down." : "",
                              sees_all ? ""
                                       : "Check any members that this console cannot observe "
                                         "on their own machines."})};
    }

    [[nodiscard]] ClusterSummary ambiguous() const {
        return {view_, std::nullopt, name_ + " cannot be assessed.",
                "Two of the observed directories have the same cluster id and member id.",
                "Run one console for each cluster, or give each its own aeron.cluster.id."};
    }

    const Roster& roster_;
    std::string name_;
    observe::ClusterEvidence evidence_;
    observe::ClusterView view_;
};

}  // namespace

ClusterSummary summary_of(const Roster& roster, const std::string& name) {
    return SummaryWriter(roster, name).write();
}

}  // namespace tern::tools::console
