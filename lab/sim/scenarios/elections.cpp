#include "lab/sim/scenarios/elections.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "lab/sim/scenarios/election_story.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/memory/mark_file.hpp"

namespace tern::sim {
namespace {

using cluster::ElectionState;

constexpr FaultSet kElectionsWeather{FaultKind::delay, FaultKind::preemption,
                                     FaultKind::disk_latency};
/// A killed member is started again while its followers still wait for it.
constexpr std::int64_t kSlowHeartbeatNs = 4 * kNanosPerSecond;
constexpr std::int64_t kAnswersWithinNs = 100 * kNanosPerMilli;
constexpr std::int64_t kBackWithinNs = 20 * kElectionsHeartbeatNs;
constexpr std::int64_t kMoreThanATerm = 80 * 1024;
constexpr std::int64_t kLongLogWithinNs = 90 * kNanosPerSecond;
constexpr std::int64_t kCaughtUpWithinNs = 3 * kElectionsHeartbeatNs;
/// And so many delays of a datagram.
constexpr std::int64_t kCaughtUpWithinDelays = 50;
constexpr std::int64_t kReachesNobodyNs = 20 * kNanosPerMilli;

/// The voter has said yes, and hears no more of its candidate. The leader before is still there.
void vote_and_forget(ElectionStory& story) {
    auto& leader = story.leader();
    story.cut(leader, story.candidate());
    story.cut(story.candidate(), leader);
    story.cut(leader, story.voter());
    story.until_in(story.voter(), ElectionState::follower_ballot);
    story.cut(story.candidate(), story.voter());
    story.until("the candidate to win the vote",
                [&] { return story.status(story.candidate()).role == cluster::Role::leader; });
}

/// What the leader before commits with the voter's help is not in the log of the one voted for.
void commit_with_the_voter(ElectionStory& story) {
    story.heal(story.leader(), story.voter());
    story.speak();
    story.until_it_commits(story.leader());
    story.stage().pass(kAnswersWithinNs);
    story.leader().node->kill();
    story.heal(story.candidate(), story.voter());
    story.until_in(story.candidate(), ElectionState::closed);
    story.end();
}

void older_leader_answers(Run& run) {
    ElectionStory story(run);
    vote_and_forget(story);
    commit_with_the_voter(story);
}

void voter_restarts(Run& run) {
    ElectionStory story(run, {.heartbeat_timeout_ns = kSlowHeartbeatNs});
    vote_and_forget(story);
    story.voter().node->kill();
    story.voter().node->start();
    commit_with_the_voter(story);
}

/// It has to stand itself, as it follows no older leader: which has to listen.
void voter_stands_against_leader(Run& run) {
    ElectionStory story(run);
    vote_and_forget(story);
    story.stage().lose(story.candidate(), true);
    story.heal(story.leader(), story.voter());
    story.speak();
    story.stage().serve_again("by the leader and the voter");
    story.end();
}

/// A log with a tail that nobody else has comes back, and only its positions are heard.
void tail_is_heard(Run& run) {
    ElectionStory story(run);
    story.grow_tail();
    story.elect_without_leader();
    auto& returning = story.leader();
    auto& leading = story.candidate();
    returning.node->start();
    story.until_in(returning, ElectionState::canvass);
    story.speak();
    story.until_it_commits(leading);
    story.part(leading, story.voter());
    story.part(returning, story.voter());
    story.until("the leader to append entries that no follower receives", [&] {
        const auto status = story.status(leading);
        return status.append_position > status.commit_position;
    });
    story.join(returning, leading);
    story.until_it_commits(leading);
    story.cut(leading, returning);
    story.stage().pass(kAnswersWithinNs);
    leading.node->kill();
    story.join(returning, story.voter());
    story.until("one of the others to become the leader",
                [&] { return returning.node->is_serving() || story.voter().node->is_serving(); });
    story.end();
}

/// It is longer than the log of the term after it, which a quorum has committed.
void tail_is_longer(Run& run) {
    ElectionStory story(run);
    story.grow_tail();
    story.elect_without_leader();
    story.speak();
    story.until_it_commits(story.candidate());
    story.stage().pass(kReachesNobodyNs);
    story.hush();
    story.candidate().node->kill();
    story.leader().node->start();
    story.join(story.leader(), story.voter());
    run.await("the two members to become leader and follower", kBackWithinNs, [&] {
        return story.leader().node->is_in_office() && story.voter().node->is_in_office();
    });
    story.end();
}

/// A member with such a tail votes for the leader of the next term, and never joins it.
void tail_votes(Run& run) {
    ElectionStory story(run);
    story.grow_tail();
    story.elect_without_leader();
    auto& tailed = story.leader();
    auto& leading = story.candidate();
    auto& follower = story.voter();
    follower.node->kill();
    leading.node->kill();
    story.part(leading, follower);
    story.join(tailed, leading);
    tailed.node->start();
    leading.node->start();
    story.until_in(tailed, ElectionState::follower_ballot);
    story.cut(leading, tailed);
    follower.node->start();
    story.join(leading, follower);
    story.until("the member to become the leader", [&] { return leading.node->is_serving(); });
    story.part(leading, follower);
    story.speak();
    story.until_it_commits(leading);
    story.stage().pass(kAnswersWithinNs);
    leading.node->kill();
    story.join(tailed, follower);
    story.until("one of the others to become the leader",
                [&] { return tailed.node->is_serving() || follower.node->is_serving(); });
    story.end();
}

/// Whoever has the longest log loses a ballot, as the last vote of that term was given to one that
/// has died.
void longest_log_loses_a_ballot(Run& run) {
    ElectionStory story(run);
    story.grow_tail();
    story.until_in(story.voter(), ElectionState::follower_ballot);
    story.stage().lose(story.candidate(), true);
    story.join(story.leader(), story.voter());
    story.speak();
    story.stage().serve_again("by the member with the longest log");
    story.end();
}

/// A follower has more than is known to be committed when its new leader dies.
void leader_dies_before_its_word(Run& run) {
    ElectionStory story(run);
    auto& leader = story.leader();
    auto& ahead = story.candidate();
    auto& behind = story.voter();
    story.part(leader, behind);
    story.part(ahead, behind);
    story.cut(ahead, leader);
    story.speak();
    story.stage().pass(kElectionsHeartbeatNs / 4);
    story.hush();
    story.until_in(leader, ElectionState::canvass);
    story.join(leader, behind);
    story.until_in(behind, ElectionState::follower_ballot);
    story.cut(leader, behind);
    story.until_in(ahead, ElectionState::follower_replay);
    story.stage().pass(kReachesNobodyNs);
    story.stage().lose(leader, true);
    story.join(ahead, behind);
    story.speak();
    story.stage().serve_again("without the leader that died");
    story.end();
}

/// A follower asks for a term that it has missed, of a leader that is gone. Without its vote there
/// is no other.
void leader_dies_before_its_log_is_fetched(Run& run) {
    ElectionStory story(run);
    auto& behind = story.voter();
    behind.node->kill();
    story.speak();
    story.until_it_commits(story.leader());
    story.leader().node->kill();
    story.leader().node->start();
    auto& next = story.stage().await_leader();
    behind.node->start();
    story.until_in(behind, ElectionState::follower_log_replication);
    story.stage().lose(next, true);
    run.await("the follower to give up on its leader", 2 * kElectionsHeartbeatNs,
              [&] { return !story.is_in(behind, ElectionState::follower_log_replication); });
    story.stage().serve_again("without the leader that died");
    story.end();
}

/// The tail of a leader that nobody has joined is cut later: its services must not have it.
void tail_of_a_leader_is_cut(Run& run) {
    ElectionStory story(run);
    auto& leader = story.leader();
    story.part(story.candidate(), story.voter());
    story.grow_tail();
    story.until_in(leader, ElectionState::canvass);
    story.join(leader, story.voter());
    story.until_in(story.voter(), ElectionState::follower_ballot);
    story.cut(leader, story.voter());
    story.stage().pass(kElectionsHeartbeatNs / 4);
    story.cut(story.voter(), leader);
    story.join(story.candidate(), story.voter());
    story.until("the others to elect a leader", [&] {
        return story.candidate().node->is_serving() || story.voter().node->is_serving();
    });
    story.end();
}

/// What a leader had appended is cut by another, which dies at once: it leads again, without that.
void leads_again_without_its_tail(Run& run) {
    ElectionStory story(run);
    auto& leader = story.leader();
    auto& candidate = story.candidate();
    auto& history = story.stage().checks().history();
    story.speak();
    story.stage().pass(2 * kNanosPerSecond);
    story.until("a message of the service", [&] {
        return history.pending() > 0 && history.first_pending().starts_with("message");
    });
    story.stage().clients().front()->ask_to_end();
    story.grow_tail();
    story.until_in(story.voter(), ElectionState::follower_ballot);
    story.cut(candidate, story.voter());
    story.until_in(candidate, ElectionState::leader_ready);
    story.join(candidate, leader);
    const auto errors = story.status(leader).error_count;
    story.until("the previous leader to truncate its log",
                [&] { return story.status(leader).error_count > errors; });
    story.cut(candidate, leader);
    story.stage().pass(kReachesNobodyNs);
    candidate.node->kill();
    story.stage().pass(kElectionsHeartbeatNs);  // then both may stand, and this one is the first
    story.join(leader, story.voter());
    story.until("the previous leader to become the leader again",
                [&] { return leader.node->is_serving(); });
    story.end();
}

/// Its candidate has lost that ballot, and stands again when the vote comes. The others elect in
/// the same term.
void vote_comes_late(Run& run) {
    ElectionStory story(run);
    auto& leader = story.leader();
    auto* candidate = &story.candidate();
    auto* voter = &story.voter();
    story.cut(*candidate, leader);
    story.cut(*voter, leader);
    story.until("one of them to become a candidate", [&] {
        return story.is_in(*candidate, ElectionState::candidate_ballot) ||
               story.is_in(*voter, ElectionState::candidate_ballot);
    });
    if (story.is_in(*voter, ElectionState::candidate_ballot)) std::swap(candidate, voter);
    story.cut(*voter, *candidate);
    story.until_in(*voter, ElectionState::follower_ballot);
    story.cut(*candidate, *voter);
    story.cut(leader, *voter);
    story.until_not_in(*candidate, ElectionState::candidate_ballot);
    story.until_in(*candidate, ElectionState::candidate_ballot);
    story.cut(leader, *candidate);
    story.join(leader, *voter);
    story.until("another member to be elected",
                [&] { return story.is_elected(leader) || story.is_elected(*voter); });
    story.join(*candidate, *voter);
    story.until_not_in(*candidate, ElectionState::candidate_ballot);
    story.part(*candidate, *voter);
    story.until("the others to elect a leader",
                [&] { return leader.node->is_in_office() && voter->node->is_in_office(); });
    story.end();
}

/// Two of five have a tail, and one of them leads the other: before a third has it, it may be cut.
void tail_of_two_is_cut(Run& run) {
    ElectionStory story(run, {.members = 5});
    auto* leading = &story.leader();
    auto* following = &story.candidate();
    auto& voter = story.voter();
    story.part_from_all(voter);
    for (const auto* extra : story.extras()) story.part_from_all(*extra);
    story.speak();
    story.until_not_in(*leading, ElectionState::closed);
    story.hush();
    story.join(*leading, voter);
    story.join(*following, voter);
    story.until("one of the two to be elected",
                [&] { return story.is_elected(*leading) || story.is_elected(*following); });
    if (story.is_elected(*following)) std::swap(leading, following);
    story.part(*leading, voter);
    story.part(*following, voter);
    story.until_in(*following, ElectionState::follower_replay);
    story.stage().pass(kElectionsHeartbeatNs / 4);
    story.stage().lose(*leading, true);
    for (const auto* extra : story.extras()) story.join(voter, *extra);
    story.join(*story.extras().front(), *story.extras().back());
    story.speak();
    story.stage().serve_again("by the other three");
    story.end();
}

/// The leader comes back with a tail, leads a later term, and another member fetches the tail. The
/// third has joined a term in between, without the tail, and nobody heard of it.
void lead_with_tail(ElectionStory& story) {
    auto& tailed = story.leader();
    auto& fetching = story.candidate();
    auto& joining = story.voter();
    const auto last_term = [&] { return story.status(joining).last_recorded_term_id; };
    const auto first_term = last_term();
    story.part_from_all(tailed);
    story.speak();
    story.until("a new leader", [&] { return story.is_elected(fetching); });
    story.hush();
    story.cut(joining, fetching);
    story.until("only the follower to persist the term", [&] { return last_term() > first_term; });
    story.part(joining, fetching);
    fetching.node->kill();
    fetching.node->start();
    story.join(tailed, fetching);
    story.until_in(fetching, ElectionState::follower_log_replication);
    story.until_not_in(fetching, ElectionState::follower_log_replication);
}

/// That leader dies when its tail has been fetched.
void fetch_tail(ElectionStory& story) {
    lead_with_tail(story);
    story.part(story.leader(), story.candidate());
    story.stage().lose(story.leader(), true);
}

/// Of a member that has applied all of its log. It would tell followers of its terms, were it to
/// lead.
void expect_no_term_beyond_log(Run& run, const ElectionStory::Member& member) {
    const auto end = ElectionStory::status(member).commit_position;
    auto& reader = member.host->start("reader");
    const cluster::RecordingLog log(reader.platform().storage,
                                    member.node->layout().cluster_directory(),
                                    cluster::RecordingLog::Open::read_only, 0);
    for (const auto& row : log.entries()) {
        if (!row.is_valid_term() || row.log_position <= end) continue;
        run.violation(fmt::format("the log ends at {}, before {}", end, to_string(row)));
    }
    reader.kill();
}

/// What it has fetched is cut. Later it leads, and has to know where the cut term ended.
void fetched_tail_is_cut(Run& run) {
    ElectionStory story(run);
    fetch_tail(story);
    auto& tailed = story.leader();
    auto& fetching = story.candidate();
    auto& joining = story.voter();
    fetching.node->kill();
    fetching.node->start();
    story.join(joining, fetching);
    if (story.until_in(fetching, ElectionState::follower_log_await)) {
        expect_no_term_beyond_log(run, fetching);
    }
    story.speak();
    story.stage().serve_again("by the member that joined");
    story.until("its follower to finish the election",
                [&] { return fetching.node->is_in_office(); });
    story.until_it_commits(fetching);
    story.hush();
    story.stage().pass(kAnswersWithinNs);
    joining.node->kill();
    story.join(tailed, fetching);
    tailed.node->start();
    run.await("the two members to become leader and follower", kBackWithinNs,
              [&] { return tailed.node->is_in_office() && fetching.node->is_in_office(); });
    story.end();
}

/// It said that the tail was committed, and was wrong: its follower has another leader since.
void word_of_a_dead_leader(Run& run) {
    ElectionStory story(run);
    fetch_tail(story);
    story.join(story.voter(), story.candidate());
    story.speak();
    story.stage().serve_again("by the member that joined");
    story.end();
}

/// The tail asks for a snapshot, which is taken during an election that never ends. In a mixed
/// cluster the tail could still be truncated, so the snapshot must not be listed yet.
void snapshot_of_a_tail(Run& run) {
    ElectionStory story(run);
    auto& tailed = story.leader();
    auto& fetching = story.candidate();
    story.part_from_all(tailed);
    run.await("a snapshot request to be accepted", kAnswersWithinNs,
              [&] { return story.stage().request(tailed, cluster::ControlToggle::snapshot); });
    lead_with_tail(story);
    run.world().network().block_port(tailed.host->index(), fetching.host->index(),
                                     MembersStage::kLogPort);
    story.until_in(tailed, ElectionState::leader_ready);
    story.stage().pass(kElectionsHeartbeatNs / 4);
    if (story.is_in(tailed, ElectionState::leader_ready) &&
        story.status(tailed).snapshot_count > 0) {
        run.violation("a snapshot was listed before the first entry of the term was committed");
    }
    story.part(tailed, fetching);
    story.stage().lose(tailed, true);
    story.join(story.voter(), fetching);
    story.speak();
    story.stage().serve_again("by the member that joined");
    story.end();
}

/// A leader in its election answers a follower that has joined its term already. The answer comes
/// when the follower has entries of that term, for which clients were answered.
void answer_comes_late(Run& run) {
    constexpr std::int64_t kSaidAgainNs = kElectionsHeartbeatNs / 4;
    ElectionStory story(run, {.members = 5});
    auto& next = story.candidate();
    auto& follower = story.voter();
    auto& third = *story.extras().front();
    story.stage().lose(story.leader(), true);
    story.until("a leader", [&] { return story.is_elected(next); });
    story.hold_back(third, next);
    story.part(next, *story.extras().back());
    story.until_in(follower, ElectionState::closed);
    story.hold_back(next, follower);
    story.until_in(follower, ElectionState::canvass);
    story.stage().pass(kSaidAgainNs);  // it asks, and is answered
    story.hold_back(follower, next);
    story.stage().pass(kSaidAgainNs);  // and asks again
    story.heal(next, follower);
    story.until_in(follower, ElectionState::closed);
    story.hold_back(next, follower);
    story.heal(follower, next);
    story.stage().pass(kSaidAgainNs);  // that answer is the late one
    story.heal(third, next);
    story.speak();
    story.until_in(follower, ElectionState::canvass);
    story.hush();
    story.hold_back(follower, next);
    story.heal(next, follower);
    story.stage().pass(kSaidAgainNs);
    story.stage().bring_back();
    story.part_from_all(next);
    story.part_from_all(third);
    story.speak();
    story.until_it_commits(follower);
    story.end();
}

/// Its module gets the vote it needs when its voter has given it up.
void candidate_stands_still(Run& run) {
    ElectionStory story(run);
    auto& candidate = story.candidate();
    story.part_from_all(story.leader());
    story.until_in(candidate, ElectionState::candidate_ballot);
    candidate.node->stall_module(kElectionsHeartbeatNs);  // two ballots
    story.until_not_in(candidate, ElectionState::candidate_ballot);
    // Among members of this kind a late vote is as good as any. One of upstream's kind may follow
    // the leader before again, and commit with it what this candidate would cut.
    if (story.is_elected(candidate))
        run.violation("a candidate won a ballot after its voters had timed out");
    story.end();
}

/// The log has gone on by more than the leader's publication still has; clients do not stop.
void follower_was_away(Run& run) {
    ElectionStory story(run);
    auto& away = story.voter();
    const auto end = story.status(away).append_position;
    story.stage().lose(away, true);
    story.speak();
    run.await("the log to grow by more than a term buffer", kLongLogWithinNs, [&] {
        const auto* leader = story.stage().leader();
        return leader != nullptr && story.status(*leader).commit_position > end + kMoreThanATerm;
    });
    story.stage().bring_back();
    const auto delays_ns = kCaughtUpWithinDelays * run.faults().world.network.link.delay_ns.max;
    run.await("the follower to rejoin", kCaughtUpWithinNs + delays_ns,
              [&] { return away.node->is_in_office(); });
    story.end();
}

/// A follower has caught up before its driver listens for the live log: here, its port is taken.
void live_log_comes_late(Run& run) {
    ElectionStory story(run, {.heartbeat_timeout_ns = kSlowHeartbeatNs});
    auto& late = story.voter();
    late.node->kill();
    auto& squatter = late.host->start("squatter");
    platform::UdpSocketOptions options;
    options.bind_address = late.host->address().with_port(MembersStage::kLogPort);
    auto port = squatter.platform().network.open(options);
    if (!port) return run.violation(port.error().text);
    story.speak();
    story.until_it_commits(story.leader());
    late.node->start();
    story.until_in(late, ElectionState::follower_catchup);
    const auto free_ns = run.now_ns() + kSlowHeartbeatNs / 4;
    story.until("the port to be free", [&] {
        return run.now_ns() >= free_ns || !story.is_in(late, ElectionState::follower_catchup);
    });
    if (run.now_ns() < free_ns) run.violation("a catch-up has ended without the live log");
    port->reset();
    run.await("the follower to rejoin", kSlowHeartbeatNs,
              [&] { return late.node->is_in_office(); });
    story.end();
}

/// What the dead one has left seems to be from the future.
void clock_is_set_back(Run& run) {
    constexpr std::int64_t kHourNs = 3'600 * kNanosPerSecond;
    ElectionStory story(run);
    auto& dead = story.voter();
    dead.node->kill();
    dead.host->clock().jump(-kHourNs);
    dead.node->start();
    run.await("the follower to rejoin", kBackWithinNs, [&] { return dead.node->is_in_office(); });
    dead.host->clock().jump(-kHourNs);
    story.stage().pass(2 * memory::kMarkUpdateIntervalMs * kNanosPerMilli);
    const auto now_ms = dead.node->process()->platform().clock.epoch_ms();
    if (dead.node->node()->container()->last_sign_of_life_ms() > now_ms) {
        run.violation("a service has not updated its heartbeat since its clock was set back");
    }
    dead.host->clock().jump(2 * kHourNs);
    story.end();
}

struct NamedStory {
    std::string_view name;
    void (*play)(Run& run);
};
constexpr std::array kElectionStories{
    NamedStory{"follower was away", follower_was_away},
    NamedStory{"older leader answers", older_leader_answers},
    NamedStory{"voter restarts", voter_restarts},
    NamedStory{"voter becomes a candidate against the leader", voter_stands_against_leader},
    NamedStory{"uncommitted tail is reported", tail_is_heard},
    NamedStory{"uncommitted tail is longer", tail_is_longer},
    NamedStory{"member with an uncommitted tail votes", tail_votes},
    NamedStory{"longest log loses a ballot", longest_log_loses_a_ballot},
    NamedStory{"leader dies before it sends its commit position", leader_dies_before_its_word},
    NamedStory{"uncommitted tail of the leader is truncated", tail_of_a_leader_is_cut},
    NamedStory{"leader returns without its uncommitted tail", leads_again_without_its_tail},
    NamedStory{"vote arrives late", vote_comes_late},
    NamedStory{"uncommitted tail of two members is truncated", tail_of_two_is_cut},
    NamedStory{"replicated tail is truncated", fetched_tail_is_cut},
    NamedStory{"commit position from a dead leader", word_of_a_dead_leader},
    NamedStory{"candidate stalls", candidate_stands_still},
    NamedStory{"clock is set back", clock_is_set_back},
    NamedStory{"live log arrives late", live_log_comes_late},
    NamedStory{"leader dies before its log is replicated", leader_dies_before_its_log_is_fetched},
    NamedStory{"response arrives late", answer_comes_late},
    NamedStory{"snapshot of an uncommitted tail", snapshot_of_a_tail},
};
static_assert(kElectionStories.size() <= kStorySeedStep);

constexpr auto kStoryNames = [] {
    std::array<std::string_view, kElectionStories.size()> names;
    std::ranges::transform(kElectionStories, names.begin(), &NamedStory::name);
    return names;
}();

}  // namespace

std::span<const std::string_view> election_stories() noexcept { return kStoryNames; }

void play_elections(Run& run) {
    run.make_world(kElectionsWeather);
    const auto& story = kElectionStories[run.seed() % kStorySeedStep % kElectionStories.size()];
    run.note_option(fmt::format("script: {}", story.name));
    story.play(run);
}

}  // namespace tern::sim
