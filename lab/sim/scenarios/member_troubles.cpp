#include "lab/sim/scenarios/member_troubles.hpp"
#include "tern/cluster/consensus/module_counters.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace tern::sim {
namespace {

constexpr std::int64_t kHalfYearNs = 183 * 86'400 * kNanosPerSecond;
constexpr std::int64_t kSoundWithinNs = 180 * kNanosPerSecond;
/// A fault can end a process this much later, when a timeout expires.
constexpr std::int64_t kTroublesLingerNs = 10 * kNanosPerSecond;

}  // namespace

bool MemberTroubles::may_end_members(const Run& run) {
    return run.faults().on.has_any(
        {FaultKind::disk_errors, FaultKind::full_disk, FaultKind::clock_jump});
}

MemberTroubles::MemberTroubles(Run& run, MembersStage& stage) : run_(run), stage_(stage) {
    if (run.faults().on.has(FaultKind::bit_rot)) {
        for (auto& member : stage.members()) member.node->set("tern.cluster.scrub.interval", "3s");
        accidents_.emplace(run, stage);
    }
    if (!run.faults().on.has(FaultKind::clock_jump)) return;
    for (auto& member : stage.members()) set_clock(member);
}

/// The member is not running.
void MemberTroubles::set_clock(MembersStage::Member& member) {
    auto& clock = member.host->clock();
    const std::int64_t offset_ns = run_.prng().between({-kHalfYearNs, kHalfYearNs});
    run_.tell(fmt::format("{}: the wall clock is {} s off", member.host->name(),
                          offset_ns / kNanosPerSecond));
    clock.jump(stage_.client_driver().host().clock().epoch_ns() + offset_ns - clock.epoch_ns());
}

void MemberTroubles::step() {
    if (accidents_) accidents_->step();
    if (run_.now_ns() < next_ns_) return;
    auto& prng = run_.prng();
    next_ns_ = run_.now_ns() + prng.between({0, 4 * kNanosPerSecond});
    auto& member = stage_.members()[static_cast<std::size_t>(
        prng.between({0, std::ssize(stage_.members()) - 1}))];
    if (member.node->is_running()) {
        victim_id_ = member.id;
    } else if (run_.faults().on.has(FaultKind::clock_jump)) {
        set_clock(member);
    }
}

bool MemberTroubles::are_all_sound() const {
    const auto agrees = [&](auto& member) {
        return stage_.counter(member, cluster::kOutcomesTypeId) ==
               std::to_underlying(cluster::OutcomeCondition::agreed);
    };
    return std::ranges::none_of(is_astray_, [](const auto& each) { return each.second; }) &&
           stage_.are_all_active() && std::ranges::all_of(stage_.members(), agrees);
}

/// The faults of a majority cannot be told from what the service means to do.
bool MemberTroubles::strikes(std::int32_t member_id) {
    if (member_id != victim_id_ || !are_all_sound()) return false;
    run_.tell(
        fmt::format("the machine of member {} fails a command", std::exchange(victim_id_, -1)));
    return true;
}

void MemberTroubles::finish() {
    victim_id_ = -1;
    if (accidents_) accidents_->await_repair();
    run_.await("every member to have the state that callers were told about", kSoundWithinNs, [&] {
        stage_.start_all();
        return are_all_sound();
    });
    for (auto& member : stage_.members()) member.node->forbid_failures_after(kTroublesLingerNs);
}

}  // namespace tern::sim
