#include "lab/sim/harness/election_nemesis.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/cluster/consensus/consensus_module.hpp"

namespace tern::sim {
namespace {

using cluster::ElectionState;
using virtual_world::Host;
using virtual_world::HostIndex;

constexpr std::uint32_t kStruckInElectionPpm = 120'000;
constexpr std::uint32_t kTroubleMovesPpm = 600'000;
constexpr std::uint32_t kAnybodyPpm = 300'000;

/// Where a member has just said what it must not go back on.
bool is_turning_point(ElectionState state) {
    return state == ElectionState::candidate_ballot || state == ElectionState::follower_ballot ||
           state == ElectionState::leader_log_replication || state == ElectionState::leader_ready ||
           state == ElectionState::follower_replay || state == ElectionState::follower_catchup;
}

}  // namespace

ElectionNemesis::ElectionNemesis(Run& run, Nemesis& nemesis, std::int64_t heartbeat_timeout_ns)
    : run_(run), nemesis_(nemesis), heartbeat_timeout_ns_(heartbeat_timeout_ns) {}

void ElectionNemesis::step() {
    end(false);
    if (const auto* member = find_turning_point()) {
        if (run_.prng().chance(kTroubleMovesPpm)) end(true);
        strike(*member->node, draw(1, 16));
    }
    if (run_.now_ns() < next_ns_) return;
    next_ns_ = run_.now_ns() + draw(1, 60);
    const Member& victim = draw_victim();  // before the duration is drawn, whoever compiles it
    strike(*victim.node, draw(1, 40));
}

void ElectionNemesis::stop() { end(true); }

/// In eighths of the heartbeat time-out.
std::int64_t ElectionNemesis::draw(std::int64_t least, std::int64_t most) {
    return run_.prng().between(
        {least * heartbeat_timeout_ns_ / 8, most * heartbeat_timeout_ns_ / 8});
}

/// One that is to be struck as it gets there.
ElectionNemesis::Member* ElectionNemesis::find_turning_point() {
    Member* found = nullptr;
    for (Member& member : members_) {
        if (has_come_to_a_turn(member) && run_.prng().chance(kStruckInElectionPpm)) found = &member;
    }
    return found;
}

bool ElectionNemesis::has_come_to_a_turn(Member& member) {
    auto* node = member.node->node();
    if (node == nullptr || node->module() == nullptr) return false;
    const auto status = node->module()->status();
    const bool is_other_election =
        std::exchange(member.election, status.election_state) != status.election_state;
    const bool is_other_state = std::exchange(member.state, status.state) != status.state;
    return (is_other_election && is_turning_point(status.election_state)) ||
           (is_other_state && status.state == cluster::ModuleState::snapshot);
}

/// Mostly somebody who leads, and believes it.
ElectionNemesis::Member& ElectionNemesis::draw_victim() {
    const auto leader = std::ranges::find_if(
        members_, [](const Member& member) { return member.node->is_serving(); });
    if (leader != members_.end() && !run_.prng().chance(kAnybodyPpm)) return *leader;
    const auto last = static_cast<std::int64_t>(members_.size()) - 1;
    return members_[static_cast<std::size_t>(run_.prng().between({0, last}))];
}

void ElectionNemesis::strike(NodeActor& victim, std::int64_t duration_ns) {
    if (!victim.is_running()) return;
    switch (run_.prng().between({0, 6})) {
        case 0:
            return victim.kill();
        case 1:
            if (!run_.faults().on.has(FaultKind::host_crash)) return victim.kill();
            return nemesis_.crash(victim.host());
        case 2:
            return pause(victim, duration_ns);
        case 3:
            return slow_down(victim.host(), duration_ns);
        default:
            return cut_off(victim.host(), duration_ns);
    }
}

void ElectionNemesis::last(std::int64_t duration_ns, std::function<void()> heal) {
    lasting_.push_back({run_.now_ns() + duration_ns, std::move(heal)});
}

void ElectionNemesis::pause(NodeActor& victim, std::int64_t duration_ns) {
    auto* process = victim.process();
    if (process->is_paused()) return;
    run_.tell(victim.host().name() + " is paused");
    process->pause();
    last(duration_ns, [process] { process->resume(); });
}

std::vector<HostIndex> ElectionNemesis::others_of(const Host& host) {
    std::vector<HostIndex> others;
    for (const Member& member : members_) {
        if (&member.node->host() != &host) others.push_back(member.node->host().index());
    }
    return others;
}

/// From the other members, from some or from one, in one direction or both.
void ElectionNemesis::cut_off(const Host& victim, std::int64_t duration_ns) {
    auto& prng = run_.prng();
    const bool hears = prng.chance(400'000);
    const bool is_heard = !hears && prng.chance(400'000);
    const std::uint32_t spared_ppm = prng.chance(300'000) ? 600'000 : 100'000;
    std::vector<std::pair<HostIndex, HostIndex>> cuts;
    for (const HostIndex other : others_of(victim)) {
        if (prng.chance(spared_ppm)) continue;
        if (!hears) cuts.emplace_back(other, victim.index());
        if (!is_heard) cuts.emplace_back(victim.index(), other);
    }
    auto& network = run_.world().network();
    for (const auto& [from, to] : cuts) network.block(from, to);
    run_.tell(fmt::format("{} is cut off{}{}", victim.name(), hears ? ", but can receive" : "",
                          is_heard ? ", but can send" : ""));
    last(duration_ns, [&network, cuts] {
        for (const auto& [from, to] : cuts) network.unblock(from, to);
    });
}

/// What it says arrives late, but in order: votes and positions of ballots that are over.
void ElectionNemesis::slow_down(const Host& victim, std::int64_t duration_ns) {
    auto& network = run_.world().network();
    auto link = run_.faults().world.network.link;
    link.delay_ns = {0, std::min(duration_ns, heartbeat_timeout_ns_)};
    const auto others = others_of(victim);
    for (const HostIndex other : others) network.set_link(victim.index(), other, link);
    run_.tell(victim.name() + ": outgoing datagrams are delayed");
    last(duration_ns, [this, &network, others, from = victim.index()] {
        for (const HostIndex other : others) {
            network.set_link(from, other, run_.faults().world.network.link);
        }
    });
}

void ElectionNemesis::end(bool all) {
    std::erase_if(lasting_, [&](const Lasting& lasting) {
        if (!all && run_.now_ns() < lasting.until_ns) return false;
        lasting.heal();
        return true;
    });
}

}  // namespace tern::sim
