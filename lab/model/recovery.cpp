#include "lab/model/recovery.hpp"

#include <algorithm>
#include <optional>

namespace tern::model {
namespace {

/// The model has no clock. The wait of two election timeouts is over when it has had its effect.
bool is_old_vote_held(const World& world, int self) {
    const auto holds = [&](const Member& member) {
        return member.state == State::candidate && (member.others.voters >> self & 1) != 0;
    };
    const auto carries = [&](const LateMessage& late) {
        return late.message.kind == Kind::yes_vote && late.from == self;
    };
    return std::ranges::any_of(world.members, holds) || std::ranges::any_of(world.late, carries);
}

/// What the rules do not read while the others are voters is left out, so that states coincide.
std::optional<rules::Testimony> testimony_of(const Member& member, bool is_after_wait) {
    if (member.last_row == 0 && member.length == 0) {
        return rules::Testimony{.is_given = true, .candidate_term = member.terms.candidate_term()};
    }
    if (member.state != State::leader && member.state != State::live) return std::nullopt;
    const bool leads = member.state == State::leader;
    return rules::Testimony{.is_given = true,
                            .is_after_wait = is_after_wait,
                            .has_data = true,
                            .office = leads ? rules::Office::leader : rules::Office::follower,
                            .log = {member.terms.term(), Position(leads ? int{member.length} : 0)}};
}

}  // namespace

void ask(const Options& options, World& world, int self, int other) {
    Member& member = nth(world.members, self);
    const auto testimony = testimony_of(nth(world.members, other),
                                        options.wait_skipped || !is_old_vote_held(world, self));
    if (!testimony) return;
    nth(world.heard, other) = *testimony;
    std::array<rules::Testimony, kMembers - 1> others;
    for (int id = 0; id < kMembers - 1; ++id)
        nth(others, id) = nth(world.heard, id < self ? id : id + 1);
    if (options.only_leader_asked && testimony->office == rules::Office::leader)
        others.fill(*testimony);

    auto admission = rules::admit_by_leader(others);
    if (rules::is_new_cluster(member.last_row != 0, others))
        admission = rules::admit_by_best(others, {});
    if (!admission) admission = rules::admit_by_all(member.standing, others, {});
    if (!admission) return;
    if (!options.admitted_term_not_stored) member.persister()(admission->term);
    member.terms = {Term(member.candidate_term), Term(member.last_row)};
    member.is_waiting = 0;
    world.admission = *admission;
    world.heard = {};
}

void end_recovery(const Options& options, World& world) {
    for (Member& member : world.members) {
        if (member.is_voter() || member.is_waiting != 0) continue;
        std::optional<rules::LogEnd> committed;
        if (member.term() != 0 && member.last_row >= member.term() &&
            member.applied > nth(member.base, member.term())) {
            committed = {member.terms.term(), Position(member.applied)};
        }
        if (!world.admission.is_caught_up(member.log_end(), committed) &&
            !options.votes_when_admitted) {
            continue;
        }
        member.standing = rules::Standing::voter;
        world.admission = {};
    }
}

}  // namespace tern::model
