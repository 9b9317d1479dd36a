#include "lab/sim/scenarios/membership_operator.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace tern::sim {
namespace {

using cluster::Change;
using cluster::ChangeState;

constexpr std::int64_t kToolRunNs = 2 * kNanosPerSecond;
constexpr std::int64_t kBetweenToolRunsNs = 100 * kNanosPerMilli;
constexpr std::int64_t kChangedWithinNs = 120 * kNanosPerSecond;
constexpr std::int64_t kFinalVoters = 3;

cluster::ClusterMember entry_of(const MembersStage::Member& member) {
    auto entry = cluster::parse_cluster_members(
                     member_options({ip_of(*member.host)}, 0).settings.front().second)
                     .front();
    entry.id = member.id;
    return entry;
}

std::vector<std::int32_t> ids_inside(MembersStage& stage) {
    std::vector<std::int32_t> ids;
    for (const auto& member : stage.members()) {
        if (!member.is_outside) ids.push_back(member.id);
    }
    return ids;
}

}  // namespace

MembersStage::Member& MembershipOperator::member(std::int32_t id) const {
    return *std::ranges::find(stage_.members(), id, &MembersStage::Member::id);
}

MembersStage::Member& MembershipOperator::any_member() {
    const auto ids = ids_inside(stage_);
    return member(ids[static_cast<std::size_t>(run_.prng().between({0, std::ssize(ids) - 1}))]);
}

void MembershipOperator::want(Change change, std::int32_t member_id) {
    constexpr std::array kChangeNames{"raise the level", "add member", "promote member",
                                      "remove member"};
    run_.tell(
        fmt::format("operator: {} {}", kChangeNames.at(std::to_underlying(change)), member_id));
    wanted_ = {change, member_id,
               change == Change::add ? entry_of(member(member_id)).endpoints.mandatory() : ""};
    tool_.reset();
    if (change != Change::add) return;
    auto listed = entries_inside();
    listed.push_back(entry_of(member(member_id)));
    member(member_id).node->kill();  // It may be running with a list of members that are all gone.
    member(member_id).node->set("aeron.cluster.members", cluster::encode_cluster_members(listed));
}

void MembershipOperator::begin(Change change, std::int32_t member_id, MembersStage::Member& via) {
    if (!wanted_ || wanted_->change != change || wanted_->member_id != member_id)
        want(change, member_id);
    tool_ = std::make_unique<ChangeActor>(run_, *via.host, via.node->layout(), *wanted_);
    tool_->start();
    retry_ns_ = run_.now_ns() + kBetweenToolRunsNs;
    give_up_ns_ = run_.now_ns() + kToolRunNs;
}

bool MembershipOperator::follow_up() {
    if (!wanted_) return true;
    if (tool_ && tool_->is_running() && run_.now_ns() >= give_up_ns_) {
        run_.tell("operator: still waiting, because " + answer().text);
        tool_->kill();
    }
    if (tool_ && (tool_->is_running() || run_.now_ns() < retry_ns_)) return false;
    if (tool_ && answer().state == ChangeState::done) {
        on_done();
    } else {  // A refusal lasts only as long as a fault.
        begin(wanted_->change, wanted_->member_id, any_member());
    }
    return !wanted_;
}

void MembershipOperator::on_done() {
    const auto done = *std::exchange(wanted_, std::nullopt);
    run_.tell("operator: the change is done");
    is_raised_ = true;
    if (done.change == Change::raise_level) return;
    auto& changed = member(done.member_id);
    learners_.erase(changed.id);
    changed.is_outside = done.change == Change::remove;
    update_start_commands();
    if (done.change != Change::add) return;
    learners_.insert(changed.id);
    next_id_ = changed.id + 1;
    if (!changed.node->is_running()) changed.node->start();
}

cluster::ClusterMembers MembershipOperator::entries_inside() const {
    cluster::ClusterMembers listed;
    for (const auto id : ids_inside(stage_)) listed.push_back(entry_of(member(id)));
    return listed;
}

void MembershipOperator::update_start_commands() {
    const auto listed = entries_inside();
    for (const auto& entry : listed)
        member(entry.id).node->set("aeron.cluster.members",
                                   cluster::encode_cluster_members(listed));
}

cluster::ChangeAnswer MembershipOperator::make(Change change, std::int32_t member_id) {
    want(change, member_id);
    run_.await("the membership change", kChangedWithinNs, [&] {
        stage_.start_all();
        return (tool_ && answer().state == ChangeState::refused) || follow_up();
    });
    wanted_.reset();
    return answer();
}

void MembershipOperator::step() {
    if (follow_up() && run_.now_ns() >= retry_ns_) want_any();
}

void MembershipOperator::want_any() {
    if (!is_raised_) return want(Change::raise_level, -1);
    const auto inside = std::ssize(ids_inside(stage_));
    const auto spares = std::ssize(stage_.members()) - next_id_;
    const auto choice = run_.prng().between({0, 3});
    const auto id = any_member().id;
    const bool is_last_voter = !learners_.contains(id) && inside - std::ssize(learners_) == 1;
    if (choice <= 1 && !learners_.empty()) {
        want(Change::promote, *learners_.begin());
    } else if (choice <= 2 && spares > 0) {
        want(Change::add, next_id_);
    } else if (inside + spares > kFinalVoters && !is_last_voter) {
        want(Change::remove, id);
    }
}

bool MembershipOperator::can_spare(const MembersStage::Member& lost) const {
    const auto ids = ids_inside(stage_);
    const bool is_shrinking = wanted_ && wanted_->change == Change::remove;
    if (std::ssize(ids) - std::ssize(learners_) - (is_shrinking ? 1 : 0) < 2) return false;
    return std::ranges::all_of(ids, [&](std::int32_t id) {
        const auto& node = *member(id).node;
        return id == lost.id ||
               (learners_.contains(id) && !(wanted_ && wanted_->member_id == id)) ||
               (node.is_voter && node.identity == member(ids.front()).node->identity);
    });
}

void MembershipOperator::settle() {
    run_.await("the last membership changes", kChangedWithinNs, [&] {
        stage_.start_all();
        // If one of two voters has lost its disk, it asks for the new learner too.
        if (wanted_ && wanted_->change == Change::add &&
            !member(wanted_->member_id).node->is_running()) {
            member(wanted_->member_id).node->start();
        }
        if (tool_ && answer().text.contains("DIR resume")) {
            for (auto& one : stage_.members()) {
                if (one.node->node() != nullptr)
                    stage_.request(one, cluster::ControlToggle::resume);
            }
        }
        if (!follow_up()) return false;
        if (!is_raised_) {
            want(Change::raise_level, -1);
        } else if (!learners_.empty()) {
            want(Change::promote, *learners_.begin());
        } else if (std::ssize(ids_inside(stage_)) < kFinalVoters) {
            want(Change::add, next_id_);
        }
        return !wanted_;
    });
    tool_.reset();
    stage_.dismiss_outsiders();
}

}  // namespace tern::sim
