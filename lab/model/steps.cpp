#include "lab/model/steps.hpp"

#include <algorithm>
#include <cstring>

#include "lab/model/reads.hpp"
#include "lab/model/recovery.hpp"

namespace tern::model {
namespace {

const char* reading(Kind kind) {
    switch (kind) {
        case Kind::yes_vote:
            return "reads the late vote of";
        case Kind::request_vote:
            return "reads the late vote request of";
        case Kind::new_term:
            return "reads the late new-term message of";
        case Kind::commit_position:
            return "reads the late commit position of";
        case Kind::append_position:
            return "reads the late append position of";
        default:
            return "reads the late canvass position or catch-up request of";
    }
}

/// A ballot in which nothing is under way is over.
void end_ballots(World& world) {
    for (int id = 0; id < kMembers; ++id) {
        Member& member = nth(world.members, id);
        if (member.state != State::candidate) continue;
        const bool is_open = std::ranges::any_of(world.late, [&](const LateMessage& late) {
            return (late.message.kind == Kind::request_vote && late.from == id) ||
                   (late.message.kind == Kind::yes_vote && late.to == id);
        });
        if (!is_open) begin_canvass(member);
    }
}

void kill(const Options& options, World& world, int id) {
    Member& member = nth(world.members, id);
    if (!member.is_voter()) {
        world.heard = {};
        world.admission = {};
    }
    if (options.standing_forgotten && member.candidate_term > 0)
        member.standing = rules::Standing::voter;
    restart(member);
    for (int late = kMostLate; late-- > 0;) {
        const LateMessage& message = nth(world.late, late);
        if (message.message.kind != Kind::none && message.to == id) remove_late(world, late);
    }
}

void append(Member& leader) {
    nth(leader.log, leader.length) = leader.term();
    ++leader.length;
}

}  // namespace

Steps::Steps(const Options& options, const World& world, Visit visit, bool tells_story)
    : options_(options), world_(world), visit_(visit), tells_story_(tells_story) {
    late_messages();
    for (int self = 0; self < kMembers; ++self) {
        deaths(self);
        lost_disk(self);
        if (member(self).is_waiting != 0) {
            inquiry(self);
            continue;
        }
        snapshot(self);
        ballot(self);
        read(self);
        if (member(self).leads()) {
            leader(self);
        } else if (member(self).state >= State::follower_replication) {
            follower(self);
        }
    }
}

/// Once for every combination of what happens to the messages of the step.
template <typename Change>
void Steps::play(const char* what, int self, int other, Change&& change) {
    Choices choices;
    do {
        World next = world_;
        story_.clear();
        Turn turn(options_, next, choices, tells_story_ ? &story_ : nullptr);
        change(turn, nth(next.members, self));
        end_ballots(next);
        end_recovery(options_, next);
        sort_late(next);
        check(next);
        next.violations &= options_.violations;
        if (std::memcmp(&next, &world_, sizeof next) == 0) continue;  // all was lost
        visit_(next, Step{what, self, other, story_});
    } while (choices.next());
}

const Member* Steps::leader_of(const Member& follower) const {
    const Member& leader = member(follower.leader);
    return leader.leads() && leader.term() == follower.term() ? &leader : nullptr;
}

void Steps::late_messages() {
    for (int index = 0; index < kMostLate; ++index) {
        const LateMessage late = nth(world_.late, index);
        if (late.message.kind == Kind::none) return;
        bool is_first = true;
        for (int before = 0; before < index; ++before) {
            const LateMessage& earlier = nth(world_.late, before);
            is_first &= earlier.from != late.from || earlier.to != late.to;
        }
        if (!is_first) continue;
        play(reading(late.message.kind), late.to, late.from, [&](Turn& turn, Member&) {
            remove_late(turn.world(), index);
            turn.deliver(late.from, late.to, late.message);
        });
    }
}

void Steps::deaths(int self) {
    if (world_.crashes >= options_.crashes) return;
    play("is killed and starts again", self, kNone, [&](Turn& turn, Member&) {
        ++turn.world().crashes;
        kill(options_, turn.world(), self);
    });
    // A leader's last entries may be with followers, and not yet in its own recording.
    const Member& dying = member(self);
    const int recorded =
        std::max<int>(dying.applied, options_.unrecorded_announced ? Small(0) : dying.early);
    const bool has_unrecorded = dying.state == State::leader && dying.length > recorded &&
                                nth(dying.log, dying.length - 1) == dying.term();
    if (!has_unrecorded) return;
    play("is killed before it has recorded its last entries, and starts again", self, kNone,
         [&](Turn& turn, Member& killed) {
             while (killed.length > recorded &&
                    nth(killed.log, killed.length - 1) == killed.term()) {
                 --killed.length;
                 nth(killed.log, killed.length) = 0;
             }
             ++turn.world().crashes;
             kill(options_, turn.world(), self);
         });
}

/// At any moment, and again while it is recovering, but only while the others are voters.
void Steps::lost_disk(int self) {
    const auto voters = std::ranges::count_if(world_.members, &Member::is_voter);
    if (world_.wipes >= options_.wipes ||
        voters - (member(self).is_voter() ? 1 : 0) < kMembers - 1) {
        return;
    }
    play("loses its disk and starts again", self, kNone, [&](Turn& turn, Member& wiped) {
        ++turn.world().wipes;
        wiped = {};
        wiped.end.fill(kNone);
        if (!options_.votes_at_once) wiped.standing = rules::Standing::lost;
        kill(options_, turn.world(), self);
    });
}

void Steps::inquiry(int self) {
    for (int other = 0; other < kMembers; ++other) {
        if (other == self) continue;
        play("asks for the status of", self, other,
             [&](Turn& turn, Member&) { ask(options_, turn.world(), self, other); });
    }
}

/// Any entry may be the action that asks for one. It counts once recording.log lists it, which
/// waits for an entry of the member's term to be committed (CON-12.4).
void Steps::snapshot(int self) {
    const Member& own = member(self);
    if (world_.snapshots >= options_.snapshots || own.applied <= own.snapshot) return;
    const bool is_in_office = own.state == State::leader || own.state == State::live;
    const bool is_final = is_in_office && own.applied > nth(own.base, own.term());
    if (!is_final && !options_.snapshot_listed_at_once) return;
    for (int position = own.snapshot + 1; position <= own.applied; ++position) {
        play("lists a snapshot", self, kNone, [position](Turn& turn, Member& changed) {
            changed.snapshot = position;
            ++turn.world().snapshots;
        });
    }
}

void Steps::read(int self) {
    const State state = member(self).state;
    if (options_.reads == 0 || (state != State::leader && state != State::live)) return;
    if (world_.round.term == 0) {
        play("begins a round of reads", self, kNone,
             [&](Turn& turn, Member& asker) { begin_round(turn.world(), asker); });
    } else {
        play("confirms the round of reads", self, kNone,
             [&](Turn& turn, Member&) { confirm_round(options_, turn.world(), self); });
    }
}

/// A member may stand whatever it has heard: its voters judge its log.
void Steps::ballot(int self) {
    const Member& own = member(self);
    if (own.state != State::canvass) {
        play("times out and canvasses", self, kNone,
             [](Turn&, Member& changed) { begin_canvass(changed); });
        return;
    }
    const int term = own.candidate() + 1;
    if (term <= options_.terms) {
        play("becomes candidate", self, kNone, [&](Turn& turn, Member& candidate) {
            candidate.terms.nominate(candidate.persister());
            forget_leadership(candidate);
            candidate.state = State::candidate;
            for (int other = 0; other < kMembers; ++other) {
                if (other == self) continue;
                turn.send(self, other,
                          {.kind = Kind::request_vote,
                           .term = term,
                           .log_term = own.last_row,
                           .position = own.length});
            }
        });
    }
    for (int other = 0; other < kMembers; ++other) {
        if (!member(other).leads()) continue;
        play("canvasses at", self, other, [&](Turn& turn, Member&) {
            turn.send(self, other,
                      {.kind = Kind::canvass_position,
                       .term = own.term(),
                       .log_term = own.last_row,
                       .position = own.length});
        });
    }
}

void Steps::leader(int self) {
    const Member& own = member(self);
    for (int other = 0; other < kMembers; ++other) {
        if (other == self || member(other).leader != self) continue;
        play("tells its commit position to", self, other, [&](Turn& turn, Member&) {
            const int position = announced_commit_position(options_, own, self);
            if (position == 0) return;
            turn.send(self, other,
                      {.kind = Kind::commit_position, .term = own.term(), .committed = position});
        });
        if (options_.early == 0 || own.state != State::leader || !own.is_voter() ||
            !rules::is_pair_a_quorum(kMembers))
            continue;
        play("announces how far it has recorded to", self, other, [&](Turn& turn, Member& changed) {
            changed.early = own.length;
            turn.send(self, other,
                      {.kind = Kind::commit_position, .term = own.term(), .position = own.length});
        });
    }
    bool may_replay =
        own.state == State::leader_replication && quorum_position(own, self) >= own.length;
    if (may_replay && must_store_term_first(options_, own)) {
        const auto protects = [&](const auto& progress) {
            return progress.protects(Position(own.length));
        };
        may_replay = std::ranges::count_if(own.others.progress, protects) >= kOthersNeeded;
        if (may_replay && own.last_row < own.term() && !options_.own_term_late) {
            may_replay = false;
            play("writes the row of its term", self, kNone, [](Turn&, Member& changed) {
                write_row(changed, changed.term(), changed.length, kNone);
            });
        }
    }
    if (may_replay) {
        play("has a quorum at its log end, applies its whole log", self, kNone,
             [&](Turn&, Member& changed) {
                 changed.applied = changed.length;
                 changed.state = State::leader_ready;
                 if (!options_.row_before_anybody_joined) return;
                 write_row(changed, changed.term(), changed.length, kNone);
             });
    }
    if (own.state == State::leader_ready) end_of_leader_election(self);
    if (own.state == State::leader && own.length < options_.entries) {
        play("appends a client's entry", self, kNone, [&](Turn& turn, Member& changed) {
            append(changed);
            turn.commit(self);
        });
    }
}

/// The row and the first entry of the term, once a quorum has joined it.
void Steps::end_of_leader_election(int self) {
    const Member& own = member(self);
    const bool is_connected = std::ranges::any_of(world_.members, [&](const Member& follower) {
        return (follower.state == State::live_await || follower.state == State::live) &&
               follower.leader == self && follower.term() == own.term();
    });
    const auto ready = std::ranges::count_if(own.others.progress, [&](const auto& progress) {
        return progress.is_ready_at(Position(own.length));
    });
    if (!is_connected || (ready < kOthersNeeded && !are_enough(own.others.at_term))) return;
    if (own.last_row < own.term()) {
        play("writes the row of its term", self, kNone, [](Turn&, Member& changed) {
            write_row(changed, changed.term(), changed.length, kNone);
        });
    } else if (own.length < options_.entries) {
        play("appends the first entry of its term", self, kNone, [&](Turn& turn, Member& changed) {
            append(changed);
            changed.state = State::leader;
            turn.commit(self);
        });
    }
}

void Steps::follower(int self) {
    const Member& own = member(self);
    const Member* leader = leader_of(own);
    reports(self);
    copies(self);
    if (own.state == State::follower_replay && own.applied == own.length) {
        if (own.is_behind != 0) {
            play("asks for catch-up from", self, own.leader, [&](Turn& turn, Member& changed) {
                changed.state = State::catchup_await;
                turn.send(
                    self, own.leader,
                    {.kind = Kind::catchup_position, .term = own.term(), .position = own.length});
            });
        } else if (leader != nullptr && leader->length == own.length) {
            play("subscribes to the live log of", self, own.leader,
                 [](Turn&, Member& changed) { changed.state = State::live_await; });
        }
    }
    catchup(self);
    if (own.state == State::live_await && leader != nullptr) {
        play("joins the live log and writes the term's row, leader", self, own.leader,
             [](Turn&, Member& changed) {
                 changed.state = State::live;
                 write_row(changed, changed.term(), changed.applied, kNone);
             });
    }
}

void Steps::reports(int self) {
    const Member& own = member(self);
    if (own.state == State::catchup_await || own.state == State::live_await) return;
    play("reports its append position to", self, own.leader, [&](Turn& turn, Member&) {
        Message report{.kind = Kind::append_position, .term = own.term(), .position = own.length};
        if (own.state == State::catchup) {
            report.term = own.applied == 0 ? Small(0) : nth(own.log, own.applied - 1);
            report.is_from_catchup = 1;
        }
        report.has_stored_term = own.last_row == own.term() ? 1 : 0;
        report.is_joined = own.state == State::live ? 1 : 0;
        turn.send(self, own.leader, report);
    });
}

/// Into its log: by replication, by the catch-up stream, or live.
void Steps::copies(int self) {
    const Member& own = member(self);
    const Member* leader = leader_of(own);
    const bool is_streamed = nth(member(own.leader).others.progress, self).is_catching_up();
    bool is_copying = own.state != State::follower_replay;
    if (own.state == State::follower_replication) is_copying = own.length < own.replication_stop;
    if (own.state == State::catchup_await || own.state == State::catchup) is_copying = is_streamed;
    if (leader != nullptr && is_copying && own.length < leader->length) {
        play("records an entry of", self, own.leader, [&](Turn&, Member& changed) {
            nth(changed.log, changed.length) = nth(leader->log, changed.length);
            ++changed.length;
            if (changed.state == State::live) {
                commit_early(changed);
                apply_up_to(changed, std::min<int>(changed.length, changed.notified()));
            }
        });
    }
    if (own.state == State::follower_replication && own.length >= own.replication_stop &&
        (!options_.followers_replay_first || own.notified() >= own.length)) {
        play("has replicated, writes that term's row", self, kNone, [](Turn&, Member& changed) {
            write_row(changed, changed.replicated_term, changed.replication_base,
                      changed.replication_stop);
            begin_canvass(changed);
        });
    }
}

void Steps::catchup(int self) {
    const Member& own = member(self);
    const Member* leader = leader_of(own);
    if (own.state == State::catchup_await && leader != nullptr &&
        nth(leader->others.progress, self).is_catching_up()) {
        play("joins the catch-up stream of", self, own.leader, [&](Turn&, Member& changed) {
            changed.state = State::catchup;
            if (options_.catchup_without_row) return;
            write_row(changed, changed.term(), changed.applied, kNone);
        });
    }
    if (own.state != State::catchup) return;
    const int committed = std::min<int>(own.length, own.notified());
    if (own.applied < committed) {
        play("applies what is committed", self, kNone,
             [&](Turn&, Member& changed) { apply_up_to(changed, committed); });
    } else if (leader != nullptr && own.applied == own.length && own.length == leader->length) {
        play("has caught up with", self, own.leader, [](Turn&, Member& changed) {
            changed.state = State::live;
            changed.is_behind = 0;
        });
    }
}

namespace {

World new_cluster() {
    World world{};
    for (Member& member : world.members) {
        member.leader = kNone;
        member.end.fill(kNone);
    }
    return world;
}

/// Term 1 has been, with so many entries in the member's log; the first one was acknowledged.
void give_term(Member& member, int entries) {
    member.candidate_term = member.last_row = 1;
    member.terms = {Term(1), Term(1)};
    member.applied = 1;
    member.length = entries;
    std::fill_n(member.log.begin(), entries, Small(1));
}

void run_term(World& world) {
    for (int id = 0; id < kMembers; ++id) {
        Member& member = nth(world.members, id);
        member.leader = 0;
        member.state = id == 0 ? State::leader : State::live;
        if (id == 0) continue;
        member.terms.on_commit_position(Position(1));
        nth(world.members.front().others.progress, id).on_log_end(Position(1), Position(1));
    }
}

}  // namespace

World initial_world(int start) {
    World world = new_cluster();
    if (start == 0) return world;
    constexpr std::array<std::array<int, 5>, 4> kEntries{
        {{1, 1, 1, 1, 1}, {2, 1, 1, 1, 1}, {3, 2, 1, 1, 1}, {2, 2, 0, 1, 1}}};
    for (int id = 0; id < kMembers; ++id) {
        const int entries = nth(nth(kEntries, start - 1), id);
        if (entries > 0) give_term(nth(world.members, id), entries);
    }
    if (start == 1) run_term(world);
    world.acknowledged.front() = 1;
    world.acknowledged_length = world.acknowledged_term = 1;
    return world;
}

}  // namespace tern::model
