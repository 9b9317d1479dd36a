// What can happen next in the model of membership changes.

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "lab/model/membership/world.hpp"

namespace tern::membership_model {
namespace {

using rules::Standing;
using rules::Term;

bool has(Set set, std::integral auto element) { return (set & only(element)) != 0; }

class Steps {
  public:
    Steps(const World& world, const Bounds& bounds,
          const std::function<void(const Step&, const World&)>& visit)
        : world_(world), bounds_(bounds), visit_(visit) {}

    void of(std::size_t id) const {
        const Member& member = world_.members.at(id);
        for (int term = 1; term <= bounds_.terms; ++term) elect(id, Term(term));
        for (std::size_t other = 0; other < bounds_.members; ++other) {
            if (other == id) continue;
            adopt(id, other);
            follow(id, other);
            if (member.role == Role::established) change(id, other);
        }
        if (bounds_.has_reads && member.joined == member.promised && member.role != Role::elected)
            read(id);
        if (member.role == Role::elected) establish(id);
        if (member.role == Role::established) append_or_commit(id);
        if (member.standing != Standing::voter) recover(id);
        if (bounds_.wipes_a_disk && !world_.before_wipe.is_wiped) wipe(id);
    }

  private:
    [[nodiscard]] bool is(Weakening weakening) const { return bounds_.weakening == weakening; }

    /// An acknowledgement is kept for as long as a leader can count it.
    void update_acknowledgements(World& next) const {
        for (Member& member : std::span(next.members).first(bounds_.members)) {
            const auto earlier = std::exchange(member.acknowledged, {});
            for (const Member& leader : next.members) {
                if (leader.role == Role::follower) continue;
                const auto current = leader.configuration.claimed_in(leader.promised);
                if (member.configuration == leader.configuration &&
                    member.promised == leader.promised && member.joined == leader.promised) {
                    member.acknowledged = current;
                    break;
                }
                if (earlier == current) member.acknowledged = current;
            }
        }
    }

    void take(const Step& step, auto&& change) const {
        World next = world_;
        Member& member = next.members.at(step.member);
        change(next, member);
        update_acknowledgements(next);
        visit_(step, next);
    }

    [[nodiscard]] bool grants(const Member& voter, const Member& candidate, Term term) const {
        const bool may_vote =
            voter.standing == Standing::voter ||
            (world_.is_admitted && world_.admission.may_vote_for(candidate.log_end()));
        return may_vote && term > voter.promised && candidate.log_end() >= voter.log_end() &&
               (rules::is_counted(candidate.configuration, voter.configuration) ||
                is(Weakening::vote_ignores_configuration));
    }

    void elect(std::size_t id, Term term) const {
        const Member& candidate = world_.members.at(id);
        if (candidate.standing != Standing::voter || !has(candidate.voters, id)) return;
        Set willing = 0;
        for (std::size_t voter = 0; voter < bounds_.members; ++voter) {
            if (grants(world_.members.at(voter), candidate, term)) willing |= only(voter);
        }
        willing &= candidate.voters;
        const auto size =
            rules::quorum_of(static_cast<std::size_t>(std::popcount(candidate.voters)));
        for (Set votes = willing; votes != 0; votes = static_cast<Set>((votes - 1) & willing)) {
            if (!has(votes, id) || std::cmp_not_equal(std::popcount(votes), size)) continue;
            take({"is elected by", id, votes},
                 [&](World& next, Member& leader) { win(next, leader, term, votes); });
        }
    }

    void win(World& next, Member& leader, Term term, Set votes) const {
        for (std::size_t voter = 0; voter < bounds_.members; ++voter) {
            if (!has(votes, voter)) continue;
            next.members.at(voter).promised = term;
            next.members.at(voter).role = Role::follower;
        }
        leader.role = Role::elected;
        if (!is(Weakening::configuration_not_claimed)) {
            leader.configuration = leader.configuration.claimed_in(term);
        }
        next.has_two_leaders_in_a_term = has(next.led_terms, term.value());
        next.led_terms |= only(term.value());
    }

    void adopt(std::size_t id, std::size_t sender_id) const {
        const Member& sender = world_.members.at(sender_id);
        if (sender.configuration <= world_.members.at(id).configuration) return;
        take({"adopts the configuration of", id, only(sender_id)}, [&](World&, Member& member) {
            member.configuration = sender.configuration;
            member.voters = sender.voters;
            member.role = Role::follower;
        });
    }

    void follow(std::size_t id, std::size_t leader_id) const {
        const Member& leader = world_.members.at(leader_id);
        const Member& own = world_.members.at(id);
        if (leader.role == Role::follower || leader.promised < own.promised ||
            (own.standing != Standing::voter && !world_.is_admitted)) {
            return;
        }
        take({"copies the log of", id, only(leader_id)}, [&](World&, Member& member) {
            member.promised = member.joined = leader.promised;
            member.log = leader.log;
            member.role = Role::follower;
        });
    }

    /// What the leader can have heard, given that it needs `entries` from its followers.
    [[nodiscard]] std::vector<rules::ChangeReport> reports(std::size_t id, Set entries,
                                                           Set future_voters) const {
        const Member& leader = world_.members.at(id);
        std::vector<rules::ChangeReport> result;
        for (std::size_t other = 0; other < bounds_.members; ++other) {
            const Member& now = world_.members.at(other);
            const auto has_reported = [&](auto&& test) {
                return other == id || test(now) || (now.is_wiped && test(world_.before_wipe));
            };
            result.push_back({.is_voter = has(leader.voters, other),
                              .will_be_voter = has(future_voters, other),
                              .has_configuration = has_reported([&](const Member& member) {
                                  return is(Weakening::configuration_counts_in_any_term)
                                             ? member.configuration == leader.configuration
                                             : member.acknowledged ==
                                                   leader.configuration.claimed_in(leader.promised);
                              }),
                              .has_log = has_reported([&](const Member& member) {
                                  const bool is_counted =
                                      member.configuration >= leader.configuration ||
                                      is(Weakening::report_ignores_configuration);
                                  return is_counted && member.joined == leader.promised &&
                                         (member.log & entries) == entries;
                              })});
        }
        return result;
    }

    [[nodiscard]] bool has_quorum_for_log(std::size_t id) const {
        return rules::is_quorum(reports(id, world_.members.at(id).log, 0),
                                &rules::ChangeReport::is_voter, &rules::ChangeReport::has_log);
    }

    static void commit_log(World& next, const Member& leader) {
        for (std::size_t term = 1; term <= kMaxTerms; ++term) {
            Term& committed = next.committed_in.at(term);
            if (!has(leader.log, term)) continue;
            committed =
                committed == Term(0) ? leader.promised : std::min(committed, leader.promised);
        }
    }

    void establish(std::size_t id) const {
        if (!has_quorum_for_log(id)) return;
        take({"is joined by a quorum", id}, [](World& next, Member& leader) {
            leader.role = Role::established;
            leader.joined = leader.promised;
            commit_log(next, leader);
        });
    }

    void append_or_commit(std::size_t id) const {
        const auto term = world_.members.at(id).promised.value();
        if (has(world_.members.at(id).log, term)) {
            if (has_quorum_for_log(id)) take({"commits", id}, commit_log);
        } else if (term < bounds_.terms ||
                   bounds_.has_reads) {  // Only a read can miss the last term's.
            take({"appends an entry", id},
                 [&](World&, Member& leader) { leader.log |= only(term); });
        }
    }

    void change(std::size_t id, std::size_t other) const {
        const Member& leader = world_.members.at(id);
        const auto voters = static_cast<Set>(leader.voters ^ only(other));
        // A single voter that loses its disk has lost the quorum, which no rule can make up for.
        if (world_.changes == bounds_.changes || (bounds_.wipes_a_disk && voters == only(id)))
            return;
        const auto term = static_cast<std::size_t>(leader.promised.value());
        const bool is_committed = world_.committed_in.at(term) == leader.promised;
        const auto committed =
            static_cast<Set>(is_committed ? leader.log : leader.log & ~only(term));
        auto heard = reports(id, committed, voters);
        for (auto& report : heard) {
            report.has_configuration |= is(Weakening::change_before_settled);
            report.has_log |= is(Weakening::change_before_log_is_held);
            if (is(Weakening::only_former_voters_hold_log)) report.will_be_voter = report.is_voter;
        }
        if (!rules::may_change_voters(heard)) return;
        take({"changes the voters to", id, voters}, [&](World& next, Member& member) {
            member.voters = voters;
            member.configuration = member.configuration.claimed_in(member.promised).next();
            ++next.changes;
        });
    }

    void read(std::size_t id) const {
        const Member& own = world_.members.at(id);
        const rules::ReadView view{own.promised, own.configuration};
        const bool is_asker = world_.round.voters == 0;
        if (is_asker ? std::ranges::max(world_.committed_in) <= own.promised
                     : !has(world_.round.voters, id))
            return;
        auto round = is_asker ? World::Round{view, own.voters} : world_.round;
        if (is(Weakening::read_ignores_configuration)) round.view.configuration = own.configuration;
        const bool is_voter = own.standing == Standing::voter &&
                              (has(own.voters, id) || is(Weakening::learner_confirms_read));
        const auto vote = rules::confirm_read(
            round.view, {view, is_voter, own.role == Role::established, rules::Position(0)});
        if (!vote || round.voters == 0) return;
        if (vote->counts) round.counted |= only(id);
        round.has_index |= vote->read_index.has_value();
        take({is_asker ? "begins a round of reads" : "confirms the round", id},
             [&](World& next, Member&) { next.round = round; });
    }

    void wipe(std::size_t id) const {
        take({"loses its disk", id}, [](World& next, Member& member) {
            next.before_wipe = {.joined = member.joined,
                                .log = member.log,
                                .configuration = member.configuration,
                                .is_wiped = true,
                                .acknowledged = member.acknowledged};
            member = {.standing = Standing::lost, .is_wiped = true};
        });
    }

    [[nodiscard]] std::vector<rules::Testimony> testimonies(std::size_t id, Set asked) const {
        const Member& own = world_.members.at(id);
        std::vector<rules::Testimony> result;
        for (std::size_t other = 0; other < bounds_.members; ++other) {
            if (other == id || !has(asked, other)) continue;
            const Member& member = world_.members.at(other);
            auto office =
                member.joined == member.promised ? rules::Office::follower : rules::Office::none;
            if (member.role == Role::established) office = rules::Office::leader;
            result.push_back({.is_given = member.configuration == own.configuration ||
                                          is(Weakening::admission_ignores_configuration),
                              .is_after_wait = true,
                              .office = office,
                              .candidate_term = member.promised,
                              .log = member.log_end()});
        }
        return result;
    }

    void recover(std::size_t id) const {
        const Member& own = world_.members.at(id);
        if (world_.is_admitted) {
            if (!world_.admission.is_caught_up(own.log_end(), own.log_end())) return;
            return take({"has caught up", id}, [](World& next, Member& member) {
                member.standing = Standing::voter;
                next.admission = {};
            });
        }
        const Set learners =
            is(Weakening::admission_ignores_learners) ? 0 : static_cast<Set>(~own.voters);
        const auto admission =
            rules::admit(own.standing, !has(own.voters, id), testimonies(id, own.voters),
                         testimonies(id, learners), {});
        if (!admission) return;
        take({"is admitted", id}, [&](World& next, Member& member) {
            next.admission = *admission;
            next.is_admitted = true;
            member.promised = admission->term;
        });
    }

    const World& world_;
    const Bounds& bounds_;
    const std::function<void(const Step&, const World&)>& visit_;
};

}  // namespace

World first_world(const Bounds& bounds) {
    World world;
    for (Member& member : std::span(world.members).first(bounds.members)) {
        member.configuration = {Term(0), rules::Version(1)};
        member.voters = static_cast<Set>(only(bounds.first_voters) - 1);
    }
    return world;
}

void for_each_step(const World& world, const Bounds& bounds,
                   const std::function<void(const Step&, const World&)>& visit) {
    const Steps steps(world, bounds, visit);
    for (std::size_t id = 0; id < bounds.members; ++id) steps.of(id);
}

std::string violation(const World& world, const Bounds& bounds) {
    if (world.has_two_leaders_in_a_term) return "two members have led one term";
    if (world.round.has_index) {
        rules::ReadRound round(0, static_cast<std::size_t>(std::popcount(world.round.voters)));
        for (std::size_t id = 0; id < bounds.members; ++id)
            round.on_vote(0, id, {has(world.round.counted, id), rules::Position(0)});
        if (round.read_index()) return "a read misses what a later leader has committed";
    }
    for (std::size_t id = 0; id < bounds.members; ++id) {
        const Member& leader = world.members.at(id);
        if (leader.role == Role::follower) continue;
        for (std::size_t term = 1; term <= kMaxTerms; ++term) {
            const Term committed = world.committed_in.at(term);
            if (committed == Term(0) || committed > leader.promised || has(leader.log, term))
                continue;
            return fmt::format("member {} leads without the committed entry of term {}", id, term);
        }
    }
    return {};
}

}  // namespace tern::membership_model
