#include "sim/model/rules.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <utility>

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

/// Where a term ends in this leader's log; beyond everything when it has not ended there.
int end_of_term(const Member& leader, int term) {
    if (term == leader.term || term == leader.last_row) return kMostEntries;
    return term < leader.last_row ? int{nth(leader.base, term + 1)} : 0;
}

int bit(int member) { return 1 << member; }

void cut(Member& member, int length) {
    member.length = length;
    std::fill(member.log.begin() + length, member.log.end(), Small(0));
    if (member.last_row != 0) nth(member.end, member.last_row) = length;
}

/// CON-6.12. At once: being killed before is as if the leader had not been heard.
void replay(Member& member) {
    if (member.applied == member.length || member.notified == 0) return;
    if (member.applied < member.notified) {
        apply_up_to(member, std::min<int>(member.length, member.notified));
    }
    if (member.applied < member.length) begin_canvass(member, false);
}

void hear_commit_position(Member& member, int position) {
    member.notified = std::max<int>(member.notified, position);
    if (member.state == State::live) {
        apply_up_to(member, std::min<int>(member.length, member.notified));
    }
}

/// What a leader tells a member whose log ends in `log_term` (CON-6.16).
Message announcement(const Member& leader, int self, int log_term) {
    Message message{.kind = Kind::new_term,
                    .term = leader.term,
                    .log_term = log_term,
                    .position = leader.length};
    const int next = log_term + 1;
    if (leader.state == State::leader) {
        message.term_base = nth(leader.base, leader.term);
        message.committed = leader.applied;
        const bool is_last = log_term == leader.term;
        message.next_term = is_last ? kNone : log_term + 1;
        message.next_base = is_last ? Small(kNone) : nth(leader.base, next);
        message.next_end = is_last ? Small(kNone) : nth(leader.end, next);
        return message;
    }
    message.term_base = leader.length;
    message.committed = quorum_position(leader, self);
    if (log_term + 1 > leader.last_row) {
        message.next_term = leader.term;
        message.next_base = leader.length;
        message.next_end = kNone;
    } else {
        message.next_term = log_term + 1;
        message.next_base = nth(leader.base, next);
        message.next_end = nth(leader.end, next) != kNone ? nth(leader.end, next) : leader.length;
    }
    return message;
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
    member.others = {};
}

void begin_canvass(Member& member, bool forgets) {
    forget_leadership(member);
    member.state = State::canvass;
    if (!forgets) return;
    member.notified = 0;
    member.candidate = std::max<int>({member.candidate_term, member.candidate, member.term});
}

void restart(Member& member) {
    if (member.last_row == 0) {  // without a row it does not find its recording again (CON-2.9)
        member.length = 0;
        member.log = {};
    }
    member.term = member.last_row;
    member.applied = member.snapshot;
    member.candidate = std::max<int>(member.candidate_term, member.last_row);
    member.lowest_to_follow = member.candidate_term;
    begin_canvass(member, true);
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

int quorum_position(const Member& leader, int self) {
    auto counted = leader.others.counted;
    nth(counted, self) = 0;
    std::ranges::sort(counted, std::greater<int>{});
    return std::min<int>(nth(counted, kOthersNeeded - 1), leader.length);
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
            if (member.state == State::leader && message.term == member.term) {
                member.others.catching_up |= bit(from);
            }
            return;
        case Kind::none:
            return;
    }
}

void Turn::on_canvass_position(int self, int from, const Message& message) {
    auto& member = nth(world_.members, self);
    if (!member.leads()) return;
    if (message.log_term > member.term) {
        if (member.state != State::leader) begin_canvass(member, true);
        return;
    }
    auto& others = member.others;
    auto& counted = nth(others.counted, from);
    others.catching_up &= ~bit(from);
    if (options_.any_term_counts) {
        counted = message.position;
        others.at_term &= ~bit(from);
        if (message.log_term == member.term) others.at_term |= bit(from);
        commit(self);
    } else if (member.state != State::leader && message.term == member.term) {
        counted =
            std::min<int>({message.position, end_of_term(member, message.log_term), member.length});
    }
    send(self, from, announcement(member, self, message.log_term));
}

void Turn::on_request_vote(int self, int from, const Message& request) {
    auto& member = nth(world_.members, self);
    if (member.state == State::leader || member.state == State::live) {
        if (request.term > member.term) begin_canvass(member, true);
        return;
    }
    if (request.term <= member.candidate) return;
    const bool is_better =
        member.last_row > request.log_term ||
        (member.last_row == request.log_term && member.length > request.position);
    if (is_better) {
        member.candidate = member.candidate_term = request.term;
        return;
    }
    if (member.state > State::candidate) return;
    member.candidate = member.candidate_term = member.lowest_to_follow = request.term;
    begin_canvass(member, false);  // in a ballot it can do nothing that it could not do here
    send(self, from,
         {.kind = Kind::yes_vote,
          .term = request.term,
          .log_term = member.last_row,
          .position = member.length});
}

void Turn::on_yes_vote(int self, int from, const Message& vote) {
    auto& member = nth(world_.members, self);
    if (member.state != State::candidate || vote.term != member.candidate) return;
    nth(member.others.counted, from) =
        options_.any_term_counts ? int{vote.position}
                                 : std::min<int>(vote.position, end_of_term(member, vote.log_term));
    member.others.voters |= bit(from);
    if (!are_enough(member.others.voters)) return;
    member.others.voters = 0;
    member.state = State::leader_replication;
    member.term = member.candidate;
    if (!options_.own_term_forgotten) member.lowest_to_follow = member.term;
    member.leader = self;
    member.notified = 0;
}

void Turn::on_new_term(int self, int from, const Message& message) {
    auto& member = nth(world_.members, self);
    if (member.leads()) {
        if (message.term > member.term) begin_canvass(member, true);
        return;
    }
    if (member.state == State::live) return on_new_term_while_live(member, from, message);
    if (member.state == State::canvass) {
        if (message.term < member.lowest_to_follow && !options_.older_leader_followed) return;
    } else if (member.state != State::candidate || message.term != member.candidate) {
        return;
    }
    if (message.log_term != member.last_row) return begin_canvass(member, false);
    const bool is_over = message.log_term != message.term || options_.leaders_term_cut;
    if (!is_over || message.next_base == kNone || message.next_base >= member.length) {
        return begin_following(member, from, message);
    }
    if (message.next_base < member.applied) {
        world_.violations |= message.next_base < member.snapshot ? kSnapshotIsCut : kAppliedIsCut;
        return restart(member);  // it ends itself
    }
    cut(member, message.next_base);
    begin_canvass(member, true);
}

void Turn::on_new_term_while_live(Member& member, int from, const Message& message) const {
    if (message.term == member.term && member.leader == from) {
        hear_commit_position(member, message.committed);
    } else if (message.term > member.term &&
               (options_.older_leader_followed || message.term >= member.lowest_to_follow)) {
        begin_canvass(member, true);
    }
}

/// What the leader says of the term after this log's last one tells what is missing.
void Turn::begin_following(Member& member, int from, const Message& message) const {
    const State before = member.state;
    forget_leadership(member);
    member.leader = from;
    member.term = message.term;
    if (!options_.own_term_forgotten) {
        member.lowest_to_follow = std::max<int>(member.lowest_to_follow, member.term);
        if (!options_.followed_term_not_durable) {
            member.candidate_term = std::max<int>(member.candidate_term, member.term);
        }
    }
    member.candidate = std::max<int>(member.candidate, message.term);
    member.is_behind = member.length < message.position ? 1 : 0;
    member.notified = std::max<int>(member.notified, message.committed);
    if (member.length >= message.term_base) {
        member.state = State::follower_replay;
        return replay(member);
    }
    if (message.next_term == kNone) return begin_canvass(member, true);
    if (member.length < message.next_base) {
        member.replicated_term = message.log_term;
        member.replication_base = kNone;
        member.replication_stop = message.next_base;
    } else if (message.next_end != kNone) {
        member.replicated_term = message.next_term;
        member.replication_base = message.next_base;
        member.replication_stop = message.next_end;
    } else {
        member.state = before;  // it will know more when asked again
        return;
    }
    member.state = State::follower_replication;
    if (member.length < member.replication_stop) return;
    write_row(member, member.replicated_term, member.replication_base, member.replication_stop);
    begin_canvass(member, false);
}

void Turn::on_append_position(int self, int from, const Message& message) {
    auto& member = nth(world_.members, self);
    if (!member.leads() || message.term > member.term) return;
    auto& others = member.others;
    const bool is_of_term = message.term == member.term;
    const bool is_catching_up =
        (others.catching_up & bit(from)) != 0 && message.is_from_catchup != 0;
    if (is_of_term || is_catching_up || options_.any_term_counts) {
        nth(others.counted, from) = message.position;
    }
    if (is_of_term && (member.state == State::leader || message.position >= member.length)) {
        others.at_term |= bit(from);
    }
    if (is_of_term && message.is_joined != 0) others.joined |= bit(from);
    commit(self);
}

void Turn::on_commit_position(int self, int from, const Message& message) const {
    auto& member = nth(world_.members, self);
    if (member.leads()) {
        if (message.term > member.term) begin_canvass(member, true);
        return;
    }
    if (member.state == State::live && message.term > member.term) {
        const bool is_followed =
            options_.older_leader_followed || message.term >= member.lowest_to_follow;
        if (is_followed) begin_canvass(member, true);
        return;
    }
    const bool is_old = member.state == State::live && message.term != member.term;
    if (member.leader != from || is_old) return;
    hear_commit_position(member, message.committed);
    if (member.state == State::follower_replay) replay(member);
}

/// Clients count as answered from the commit of the term's first entry on (CON-6.12).
void Turn::commit(int leader) {
    auto& member = nth(world_.members, leader);
    const int position = quorum_position(member, leader);
    if (member.state != State::leader || position <= member.applied) return;
    member.applied = position;
    if (position <= nth(member.base, member.term)) return;
    auto& known = world_.acknowledged_length;
    if (!is_prefix(member.log, world_.acknowledged, std::min<int>(position, known))) {
        world_.violations |= kOtherEntryCommitted;
    }
    if (position > known) {
        std::copy_n(member.log.begin(), position, world_.acknowledged.begin());
        known = position;
    }
    world_.acknowledged_term = std::max<int>(world_.acknowledged_term, member.term);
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
        if (serves && member.term > world.acknowledged_term && !holds) {
            world.violations |= kLeaderLacksAcknowledged;
        }
        if (member.state < State::catchup_await) continue;
        const Member& leader = nth(world.members, member.leader);
        if (leader.leads() && leader.term == member.term &&
            !is_prefix(leader.log, member.log, std::min<int>(leader.length, member.length))) {
            world.violations |= kFollowerHasOtherLog;
        }
    }
    if (holders <= kOthersNeeded) world.violations |= kAcknowledgedNotOnQuorum;
}

}  // namespace tern::model
