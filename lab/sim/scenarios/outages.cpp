#include "lab/sim/scenarios/outages.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <vector>

#include "lab/sim/checkers/verdict.hpp"
#include "lab/sim/scenarios/members_story.hpp"
#include "lab/sim/scenarios/minority.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/node_state_file.hpp"
#include "tern/cluster/recording_log.hpp"

namespace tern::sim {
namespace {

class OutagesScenario {
  public:
    explicit OutagesScenario(Run& run);
    void play();

  private:
    using Member = MembersStage::Member;

    static constexpr std::int64_t kStepNs = 20 * kNanosPerMilli;
    static constexpr std::int64_t kSegmentLength = 64 << 10;
    /// Damage is this far apart, so that no frame reaches from one place to the next.
    static constexpr std::int64_t kBlockLength = 4 << 10;
    static constexpr int kOutages = 3;

    [[nodiscard]] std::int64_t draw(std::int64_t min, std::int64_t max) {
        return run_.prng().between({min, max});
    }
    [[nodiscard]] cluster::Outage verdict();
    [[nodiscard]] std::int64_t replies();
    void step();
    void pass(std::int64_t duration_ns);
    void await_recovery();
    void cause_outage();
    void damage_logs();
    void damage_snapshots();
    void damage_small_files();
    void restart_all();
    void damage(Member& member, std::int64_t recording_id, std::int64_t position);
    void damage_sector(Member& member, const std::string& path, std::int64_t offset);

    Run& run_;
    ServingCluster cluster_;
    VerdictChecker checker_;
    std::vector<std::int64_t> pauses_ns_;  // how long each member's module stalls in every step
    cluster::Outage outage_ = cluster::kServing;
    std::int64_t leader_term_ = -1;
};

OutagesScenario::OutagesScenario(Run& run)
    : run_(run),
      cluster_(run, with_default_timeouts({.members = run.seed() % 4 == 0 ? 5 : 3,
                                           .settings = {{"tern.cluster.scrub.interval", "3s"}}})) {
    for (auto& member : cluster_.members()) {
        const auto sync_ns = (100'000LL << draw(0, 8));
        member.host->disk().options().sync_latency_ns = {sync_ns / 2, sync_ns};
        pauses_ns_.push_back(draw(0, 1) * draw(0, kStepNs * 3 / 4));
        run.note_option(fmt::format("member {} syncs in {} us and has {} % of a CPU", member.id,
                                    sync_ns / 1000, 100 - pauses_ns_.back() * 100 / kStepNs));
    }
    for (auto& client : cluster_.clients()) {
        client->never_rest();
        client->set_max_value_length(1000);
    }
}

/// Like `tern status`, it believes the leader of the latest term.
cluster::Outage OutagesScenario::verdict() {
    constexpr auto kNoLeader = cluster::find_outage({.has_leader = false});
    std::int64_t verdict = kNoLeader;
    leader_term_ = -1;
    for (auto& member : cluster_.members()) {
        auto* const node = member.node->node();
        if (node == nullptr || node->module() == nullptr) continue;
        const auto status = node->module()->status();
        if (status.role != cluster::Role::leader || status.leadership_term_id < leader_term_)
            continue;
        leader_term_ = status.leadership_term_id;
        verdict = cluster_.counter(member, cluster::kOutageTypeId).value_or(kNoLeader);
    }
    return static_cast<cluster::Outage>(verdict);
}

void OutagesScenario::step() {
    cluster_.start_all();
    for (auto& member : cluster_.members()) {
        if (const auto pause_ns = pauses_ns_[static_cast<std::size_t>(member.id)]; pause_ns > 0)
            member.node->stall_module(pause_ns);
    }
    cluster_.pass(kStepNs);

    const auto previous_term = leader_term_;
    const auto outage = verdict();
    if (const auto finding = checker_.observe(run_.now_ns(), outage, replies()))
        run_.violation(*finding);
    if (std::exchange(outage_, outage) == outage && leader_term_ == previous_term) return;
    run_.tell(fmt::format("the verdict is: {}", outage == cluster::kServing
                                                    ? "serving"
                                                    : cluster::cause_of(outage).name));
    // A plain client first waits for the replies that were lost, which says nothing about the
    // cluster.
    if (outage == cluster::kServing) cluster_.clients().front()->kill();
}

std::int64_t OutagesScenario::replies() {
    std::int64_t replies = 0;
    for (const auto& client : cluster_.clients()) replies += client->answered();
    return replies;
}

void OutagesScenario::pass(std::int64_t duration_ns) {
    for (const auto end_ns = run_.now_ns() + duration_ns; run_.now_ns() < end_ns;) step();
}

void OutagesScenario::await_recovery() {
    const auto is_sound = [](const Member& member) {
        const auto status = member.node->node()->module()->status();
        return status.is_voter && !status.has_damage && status.scrub_passes > 0;
    };
    const auto deadline_ns = run_.now_ns() + kStoryPatienceNs;
    const auto replies_before = replies();
    do {
        step();
        if (run_.now_ns() > deadline_ns) run_.violation("the cluster has not recovered unaided");
    } while (outage_ != cluster::kServing || replies() == replies_before ||
             !cluster_.are_all_active() || !std::ranges::all_of(cluster_.members(), is_sound));
}

void OutagesScenario::cause_outage() {
    Member& leader = cluster_.await_leader();
    const auto duration_ns = draw(kNanosPerSecond / 2, 4 * kNanosPerSecond);
    const auto for_followers = [&](const char* story, const auto& action) {
        run_.tell(story);
        for (auto& member : cluster_.members()) {
            if (&member != &leader) action(member);
        }
    };
    switch (draw(0, 8)) {
        case 0:
            run_.tell("the cluster is suspended");
            cluster_.request(leader, cluster::ControlToggle::suspend);
            pass(duration_ns);
            cluster_.request(leader, cluster::ControlToggle::resume);
            return;
        case 1:
            cluster_.lose(leader, draw(0, 1) == 0);
            break;
        case 2:
            run_.tell("the leader's service stalls");
            leader.node->stall_container(duration_ns);
            break;
        case 3:
            for_followers("the followers' disks stall",
                          [&](Member& member) { member.node->stall_archive(duration_ns); });
            break;
        case 4:
            for_followers("the followers stop", [&](Member& member) {
                member.node->ask_to_end();
                member.next_start_ns = run_.now_ns() + duration_ns;
            });
            break;
        case 5:
            return damage_snapshots();
        case 6:
            return damage_small_files();
        default:
            return damage_logs();
    }
    pass(duration_ns);
    cluster_.bring_back();
}

/// Each block of the log has one member whose copy is never damaged.
void OutagesScenario::damage_logs() {
    auto& members = cluster_.members();
    std::int64_t end = INT64_MAX;
    for (auto& member : members) end = std::min(end, member.node->commit_position());
    const bool is_recent = draw(0, 1) == 0;  // No member may have stored that it is committed.
    for (auto places = draw(1, 4); places > 0 && end >= 2 * kBlockLength; --places) {
        const auto last = end / kBlockLength - 2;
        const auto block = draw(is_recent ? std::max<std::int64_t>(0, last - 2) : 0, last);
        for (auto& member : members) {
            if (member.id != block % std::ssize(members) && draw(0, 3) > 0)
                damage(member, 0, block * kBlockLength);
        }
    }
    draw(0, 2) == 0 ? pass(5 * kNanosPerSecond) : restart_all();
}

void OutagesScenario::damage_snapshots() {
    auto& members = cluster_.members();
    cluster_.request(cluster_.await_leader(), cluster::ControlToggle::snapshot);
    pass(2 * kNanosPerSecond);
    const auto keeper = draw(-1, std::ssize(members) - 1);  // With -1, every copy is damaged.
    for (auto& member : members) {
        if (member.id == keeper || (keeper != -1 && draw(0, 3) == 0)) continue;
        auto& process = member.host->start("accident");
        const auto entries = cluster::RecordingLog(process.platform().storage,
                                                   member.node->layout().cluster_directory(),
                                                   cluster::RecordingLog::Open::read_only, 0)
                                 .latest_snapshots(1);
        process.kill();
        if (!entries.empty())
            damage(member, entries.at(static_cast<std::size_t>(draw(0, 1))).recording_id, 0);
    }
    restart_all();
}

void OutagesScenario::damage_small_files() {
    constexpr std::array kNames{cluster::kRecordingLogFileName, cluster::kNodeStateFileName,
                                cluster::kMemberStateFileName};
    for (auto& member : cluster_.members()) {
        if (draw(0, 4) == 0) continue;
        member.node->kill();
        const auto name = kNames.at(static_cast<std::size_t>(draw(0, 2)));
        run_.tell(fmt::format("{}: {} is damaged", member.host->name(), name));
        damage_sector(member, platform::join_path(member.node->layout().cluster_directory(), name),
                      0);
    }
    restart_all();
}

/// The members return at different times, so the only good copy may be out of reach for a while.
void OutagesScenario::restart_all() {
    for (auto& member : cluster_.members()) {
        draw(0, 1) == 0 ? member.node->kill() : member.node->ask_to_end();
        member.next_start_ns = run_.now_ns() + draw(0, 1) * draw(0, 8 * kNanosPerSecond);
    }
    pass(kNanosPerSecond);
}

void OutagesScenario::damage(Member& member, std::int64_t recording_id, std::int64_t position) {
    run_.tell(fmt::format("{}: recording {} is damaged at {}", member.host->name(), recording_id,
                          position));
    const auto offset = position % kSegmentLength;
    damage_sector(member,
                  fmt::format("{}/{}-{}.rec", member.node->layout().archive_directory(),
                              recording_id, position - offset),
                  offset);
}

/// Flips a bit, or zeroes the sector.
void OutagesScenario::damage_sector(Member& member, const std::string& path, std::int64_t offset) {
    auto& process = member.host->start("accident");
    const auto file = process.platform().storage.open(path, platform::Access::read_write);
    std::vector<std::byte> sector(512);
    sector.resize(file->read_at(offset, sector));
    if (draw(0, 1) == 0) {
        sector.at(static_cast<std::size_t>(draw(0, std::ssize(sector) - 1))) ^= std::byte{1}
                                                                                << draw(0, 7);
    } else {
        std::ranges::fill(sector, std::byte{});
    }
    file->write_at(offset, sector);
    file->sync(false);
    process.kill();
}

void OutagesScenario::play() {
    await_recovery();
    for (int round = 0; round < kOutages; ++round) {
        pass(draw(0, kNanosPerSecond));
        cause_outage();
        await_recovery();
    }
    for (auto& member : cluster_.members()) {
        if (member.node->log_recording_id() != 0)
            run_.violation(fmt::format("member {} has given up its data", member.id));
    }
    cluster_.serve_again("by all");
    cluster_.finish();
}

}  // namespace

void play_outages(Run& run) { OutagesScenario(run).play(); }

}  // namespace tern::sim
