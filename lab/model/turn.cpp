#include "lab/model/turn.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "tern/cluster/consensus/rules/announcement.hpp"
#include "tern/cluster/consensus/rules/ballot.hpp"

namespace tern::model {
namespace {

const char* name_of(Kind kind) {
    constexpr std::array<const char*, 8> kNames{
        "",
        "canvass position",
        "vote request",
        "yes vote",
        "new-term message",
        "append position",
        "commit position",
        "catch-up request",
    };
    return nth(kNames, static_cast<int>(kind));
}

bool is_prefix(const Log& a, const Log& b, int length) {
    return std::equal(a.begin(), a.begin() + length, b.begin());
}

std::optional<Position> position_of(int position) {
    return position == kNone ? std::nullopt : std::optional(Position(position));
}

Position match_limit(const Member& leader, int term) {
    return rules::match_limit(
        Term(term), leader.terms.term(), Term(leader.last_row),
        position_of(term < leader.last_row ? int{nth(leader.base, term + 1)} : kNone));
}

int bit(int member) { return 1 << member; }

void cut(Member& member, int length) {
    member.length = length;
    std::fill(member.log.begin() + length, member.log.end(), Small(0));
    if (member.last_row != 0) nth(member.end, member.last_row) = length;
}

/// CON-6.12. At once: being killed before is as if the leader had not been heard.
void replay_log(Member& member) {
    apply_up_to(member, std::min<int>(member.length, member.notified()));
}

void hear_commit_position(Member& member, int position) {
    member.terms.on_commit_position(Position(position));
    if (member.state == State::live) {
        apply_up_to(member, std::min<int>(member.length, member.notified()));
    }
}

/// What a leader tells a member whose log ends in `log_term` (CON-6.16).
Message announcement(const Options& options, const Member& leader, int self, int log_term) {
    const bool is_in_office = leader.state == State::leader;
    const int base = is_in_office ? nth(leader.base, leader.term()) : leader.length;
    std::optional<rules::TermSpan> next;
    if (const int term = log_term + 1; term <= leader.last_row) {
        next = {Term(term), Position(nth(leader.base, term)), position_of(nth(leader.end, term))};
    }
    next = rules::announce(Term(log_term), next, leader.terms.term(), Position(base),
                           Position(leader.length), !is_in_office)
               .next;
    return {.kind = Kind::new_term,
            .term = leader.term(),
            .log_term = log_term,
            .position = leader.length,
            .next_term = next ? number(next->term) : kNone,
            .next_base = next ? number(next->base) : kNone,
            .next_end = next && next->end ? number(*next->end) : kNone,
            .term_base = base,
            .committed = announced_commit_position(options, leader, self)};
}

rules::Announcement read_announcement(const Message& message) {
    std::optional<rules::TermSpan> next;
    if (message.next_term != kNone) {
        next = {Term(message.next_term), Position(message.next_base),
                position_of(message.next_end)};
    }
    return {Term(message.log_term), next, Term(message.term), Position(message.term_base),
            Position(message.position)};
}

}  // namespace

int Choices::choose(int count) {
    if (at_ == known_) choices_.at(known_++) = {.taken = 0, .count = count};
    return choices_.at(at_++).taken;
}

bool Choices::next() {
    at_ = 0;
    while (known_ > 0 && choices_[known_ - 1].taken + 1 == choices_[known_ - 1].count) --known_;
    if (known_ == 0) return false;
    ++choices_[known_ - 1].taken;
    return true;
}

// --- a member by itself

void forget_leadership(Member& member) {
    member.leader = kNone;
    member.is_behind = member.replicated_term = member.replication_base = member.replication_stop =
        0;
    member.early = 0;
    member.others = {};
}

void begin_canvass(Member& member) {
    forget_leadership(member);
    member.state = State::canvass;
}

void restart(Member& member) {
    if (member.last_row == 0) {  // without a row it does not find its recording again (CON-2.9)
        member.length = 0;
        member.log = {};
    }
    member.applied = member.snapshot;
    member.is_waiting = member.is_voter() ? 0 : 1;
    member.terms = {Term(member.candidate_term), Term(member.last_row)};
    if (member.voted != 0) member.voted = member.candidate_term;
    begin_canvass(member);
}

void write_row(Member& member, int term, int base, int end) {
    if (term == 0) return;
    auto& last = member.last_row;
    if (last >= term) {
        if (end != kNone) nth(member.end, term) = end;
        return;
    }
    int from = 0;  // of the terms that are missing, which this log has nothing of
    if (last != 0) {
        if (nth(member.end, last) == kNone || base != kNone)
            nth(member.end, last) = base == kNone ? int{member.length} : base;
        from = nth(member.end, last);
    }
    const int own_base = last == 0 && base != kNone ? base : from;
    for (int missing = last + 1; missing < term; ++missing) {
        nth(member.base, missing) = from;
        nth(member.end, missing) = last == 0 && missing == term - 1 ? own_base : from;
    }
    nth(member.base, term) = own_base;
    nth(member.end, term) = end;
    last = term;
}

void apply_up_to(Member& member, int position) {
    for (int at = member.applied; at < position && member.state != State::live; ++at) {
        const bool is_first = at == 0 || nth(member.log, at) != nth(member.log, at - 1);
        if (is_first) write_row(member, nth(member.log, at), at, kNone);
    }
    member.applied = std::max<int>(member.applied, position);
}

void commit_early(Member& follower) {
    if (follower.is_voter())
        follower.terms.on_commit_position(Position(std::min<int>(follower.early, follower.length)));
}

int quorum_position(const Member& leader, int self) {
    std::array<Position, kMembers> matches;
    std::ranges::transform(leader.others.progress, matches.begin(), &rules::Progress::match);
    nth(matches, self) = Position(leader.length);
    return std::min<int>(number(rules::quorum_match(matches)), leader.length);
}

bool must_store_term_first(const Options& options, const Member& leader) {
    return leader.state == State::leader_replication && leader.applied < leader.length &&
           !options.leader_replays_first;
}

int announced_commit_position(const Options& options, const Member& leader, int self) {
    if (leader.state == State::leader) return leader.applied;
    return must_store_term_first(options, leader) && !options.tail_announced
               ? 0
               : quorum_position(leader, self);
}

// --- messages

void Turn::tell(int from, int to, const Message& message, const char* fate) {
    if (story_ == nullptr) return;
    *story_ += "; ";
    *story_ += static_cast<char>('A' + from);
    *story_ += std::string("'s ") + name_of(message.kind) + " to ";
    *story_ += static_cast<char>('A' + to);
    *story_ += fate;
}

/// It is read at once, or late, in order on its link, or lost.
void Turn::send(int from, int to, const Message& message) {
    int used = 0;
    bool is_link_busy = false;
    for (; used < options_.late; ++used) {
        const auto& late = nth(world_.late, used);
        if (late.message.kind == Kind::none) break;
        is_link_busy |= late.from == from && late.to == to;
    }
    const int ways = 1 + (is_link_busy ? 0 : 1) + (used < options_.late ? 1 : 0);
    const int choice = choices_.choose(ways);
    if (choice == 0) return tell(from, to, message, " is lost");
    if (choice == 1 && !is_link_busy) {
        tell(from, to, message, " is read");
        return deliver(from, to, message);
    }
    tell(from, to, message, " is late");
    nth(world_.late, used) = {.from = from, .to = to, .message = message};
}

void Turn::deliver(int from, int to, const Message& message) {
    auto& member = nth(world_.members, to);
    if (member.is_waiting != 0) return;
    switch (message.kind) {
        case Kind::canvass_position:
            return on_canvass_position(to, from, message);
        case Kind::request_vote:
            return on_request_vote(to, from, message);
        case Kind::yes_vote:
            return on_yes_vote(to, from, message);
        case Kind::new_term:
            return on_new_term(to, from, message);
        case Kind::append_position:
            return on_append_position(to, from, message);
        case Kind::commit_position:
            return on_commit_position(to, from, message);
        case Kind::catchup_position:
            if (member.state == State::leader && message.term == member.term()) {
                nth(member.others.progress, from).on_catchup_request();
            }
            return;
        case Kind::none:
            return;
    }
}

void Turn::on_canvass_position(int self, int from, const Message& message) {
    auto& member = nth(world_.members, self);
    if (!member.leads()) return;
    if (message.log_term > member.term()) {
        if (member.state != State::leader) begin_canvass(member);
        return;
    }
    auto& progress = nth(member.others.progress, from);
    progress.on_canvass();
    if (options_.any_term_counts) {
        progress.on_log_end(Position(message.position), Position(kMostEntries));
        commit(self);
    } else if (member.state != State::leader && message.term == member.term()) {
        progress.on_log_end(Position(std::min<int>(message.position, member.length)),
                            match_limit(member, message.log_term));
    }
    // Aeron announces the end of its own term, too, during its election.
    auto answer = announcement(options_, member, self, message.log_term);
    if (options_.leaders_term_cut && member.state != State::leader && answer.next_term == kNone) {
        answer.next_term = member.term();
        answer.next_base = member.length;
    }
    send(self, from, answer);
}

void Turn::on_request_vote(int self, int from, const Message& request) {
    auto& member = nth(world_.members, self);
    if (member.state == State::leader || member.state == State::live) {
        if (request.term > member.term()) begin_canvass(member);
        return;
    }
    const rules::LogEnd theirs{Term(request.log_term), Position(request.position)};
    if (!member.is_voter() && !world_.admission.may_vote_for(theirs)) return;
    const auto verdict =
        member.terms.on_vote_request(Term(request.term), theirs, member.log_end(),
                                     member.state <= State::candidate, member.persister());
    // A ballot that a later one has overtaken cannot be won.
    if (verdict == rules::Verdict::refuse && member.state == State::candidate)
        begin_canvass(member);
    if (verdict != rules::Verdict::grant) return;
    if (options_.own_term_forgotten) member.voted = request.term;
    begin_canvass(member);  // in a ballot it can do nothing that it could not do here
    send(self, from,
         {.kind = Kind::yes_vote,
          .term = request.term,
          .log_term = member.last_row,
          .position = member.length});
}

void Turn::on_yes_vote(int self, int from, const Message& vote) {
    auto& member = nth(world_.members, self);
    if (member.state != State::candidate || vote.term != member.candidate()) return;
    nth(member.others.progress, from)
        .on_log_end(Position(vote.position), options_.any_term_counts
                                                 ? Position(kMostEntries)
                                                 : match_limit(member, vote.log_term));
    member.others.voters |= bit(from);
    cluster::Ballot ballot(member.terms.candidate_term(), kMembers, static_cast<std::size_t>(self),
                           member.is_voter());
    for (int voter = 0; voter < kMembers; ++voter) {
        if ((member.others.voters & bit(voter)) != 0)
            ballot.on_vote(static_cast<std::size_t>(voter), true);
    }
    if (!ballot.is_won()) return;
    member.others.voters = 0;
    member.state = State::leader_replication;
    member.terms.lead();
    member.leader = self;
}

bool Turn::may_follow(const Member& member, int term) const {
    return member.terms.may_follow(Term(term)) || options_.older_leader_followed ||
           (options_.own_term_forgotten && term >= member.voted);
}

void Turn::on_new_term(int self, int from, const Message& message) {
    auto& member = nth(world_.members, self);
    if (member.leads() || member.state == State::live) {
        if (message.term == member.term() && member.leader == from) {
            hear_commit_position(member, message.committed);
        } else if (message.term > member.term()) {
            begin_canvass(member);
        }
        return;
    }
    const bool is_awaited = member.state == State::canvass || (member.state == State::candidate &&
                                                               message.term == member.candidate());
    if (!is_awaited || !may_follow(member, message.term)) return;
    if (message.log_term != member.last_row) return begin_canvass(member);
    auto own = member.log_end();
    if (options_.leaders_term_cut) own.term = Term(0);
    const auto end = rules::truncation(read_announcement(message), own);
    if (!end) return begin_following(member, from, message);
    if (number(*end) < member.applied) {
        world_.violations |= number(*end) < member.snapshot ? kSnapshotIsCut : kAppliedIsCut;
        return restart(member);  // it ends itself
    }
    cut(member, number(*end));
    begin_canvass(member);
}

void Turn::begin_following(Member& member, int from, const Message& message) const {
    member.terms.follow(Term(message.term), [&](Term term) {
        if (options_.own_term_forgotten || options_.followed_term_not_durable) return;
        member.persister()(term);
    });
    member.terms.on_commit_position(Position(message.committed));
    begin_canvass(member);
    const auto step = rules::next_step(read_announcement(message), member.log_end());
    using enum rules::FollowStep::Kind;
    if (step.kind == ask_again || step.kind == invalid) return;
    member.leader = from;
    member.is_behind = member.length < message.position ? 1 : 0;
    if (step.kind == replay) {
        member.state = State::follower_replay;
        if (member.length > 0 && !options_.followers_replay_first)
            write_row(member, message.term, member.length, kNone);
        return replay_log(member);
    }
    member.state = State::follower_replication;
    member.replicated_term = number(step.term);
    member.replication_base = step.base ? number(*step.base) : kNone;
    member.replication_stop = number(step.stop);
    if (member.length < member.replication_stop) return;
    write_row(member, member.replicated_term, member.replication_base, member.replication_stop);
    begin_canvass(member);
}

void Turn::on_append_position(int self, int from, const Message& message) {
    auto& member = nth(world_.members, self);
    if (!member.leads() || message.term > member.term()) return;
    auto& progress = nth(member.others.progress, from);
    const bool is_of_term = message.term == member.term();
    progress.on_report({.position = Position(message.position),
                        .is_of_leaders_term = is_of_term,
                        .is_from_catchup = message.is_from_catchup != 0,
                        .has_term_entry = message.is_joined != 0,
                        .has_stored_term = message.has_stored_term != 0 &&
                                           must_store_term_first(options_, member)});
    if (options_.any_term_counts) {
        progress.on_log_end(Position(message.position), Position(kMostEntries));
    }
    if (options_.first_entry_unproved && is_of_term && message.position >= member.length) {
        member.others.at_term |= bit(from);
    }
    commit(self);
}

void Turn::on_commit_position(int self, int from, const Message& message) const {
    auto& member = nth(world_.members, self);
    if ((member.leads() || member.state == State::live) && message.term > member.term()) {
        return begin_canvass(member);
    }
    const bool is_old = (member.state == State::live || !options_.commit_of_any_term) &&
                        message.term != member.term();
    if (member.leader != from || is_old) return;
    if (member.state == State::live) member.early = std::max<int>(member.early, message.position);
    commit_early(member);
    hear_commit_position(member, message.committed);
    if (member.state == State::follower_replay) replay_log(member);
}

/// Clients count as answered from the commit of the term's first entry on (CON-6.12).
void Turn::commit(int leader) {
    auto& member = nth(world_.members, leader);
    const int position = quorum_position(member, leader);
    if (member.state != State::leader || position <= member.applied) return;
    member.applied = position;
    if (position <= nth(member.base, member.term())) return;
    auto& known = world_.acknowledged_length;
    if (!is_prefix(member.log, world_.acknowledged, std::min<int>(position, known))) {
        world_.violations |= kOtherEntryCommitted;
    }
    if (position > known) {
        std::copy_n(member.log.begin(), position, world_.acknowledged.begin());
        known = position;
    }
    world_.acknowledged_term = std::max<int>(world_.acknowledged_term, member.term());
}

// --- the world

void remove_late(World& world, int index) {
    const auto removed = world.late.begin() + index;
    std::move(removed + 1, world.late.end(), removed);
    world.late.back() = {};
}

void sort_late(World& world) {
    const auto end = std::ranges::find_if(
        world.late, [](const LateMessage& late) { return late.message.kind == Kind::none; });
    const auto link = [](const LateMessage& late) { return late.from * kMembers + late.to; };
    for (auto next = world.late.begin(); next != end; ++next) {  // stable, and nearly always short
        for (auto at = next; at != world.late.begin() && link(*at) < link(*(at - 1)); --at) {
            std::iter_swap(at, at - 1);
        }
    }
}

void check(World& world) {
    int holders = 0;
    for (const Member& member : world.members) {
        const bool holds = member.length >= world.acknowledged_length &&
                           is_prefix(member.log, world.acknowledged, world.acknowledged_length);
        if (holds) ++holders;
        const bool serves = member.state == State::leader_ready || member.state == State::leader;
        if (serves && member.term() > world.acknowledged_term && !holds) {
            world.violations |= kLeaderLacksAcknowledged;
        }
        if (member.state < State::catchup_await) continue;
        const Member& leader = nth(world.members, member.leader);
        if (leader.leads() && leader.term() == member.term() &&
            !is_prefix(leader.log, member.log, std::min<int>(leader.length, member.length))) {
            world.violations |= kFollowerHasOtherLog;
        }
    }
    if (holders <= kOthersNeeded) world.violations |= kAcknowledgedNotOnQuorum;
}

}  // namespace tern::model
