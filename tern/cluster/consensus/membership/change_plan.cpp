#include "tern/cluster/consensus/membership/change_plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::cluster {
namespace {

class ChangePlanner {
  public:
    ChangePlanner(const ChangeRequest& request, const LeaderView& view)
        : request_(request), view_(view), id_(request.member_id) {
        for (const auto& condition : view.members) {
            members_.push_back(condition.member);
            if (condition.member.id == id_) target_ = &condition;
        }
    }

    ChangePlan plan() {
        const auto change = static_cast<Change>(request_.change);
        if (change == Change::raise_level) return raise_level();
        if (!view_.configuration.id.is_set()) return raise_level_for(change);
        if (change == Change::add) return add();
        const bool is_former = id_ >= 0 && id_ < view_.configuration.next_member_id;
        if (change == Change::remove && target_ == nullptr && is_former) return finish();
        if (target_ == nullptr) return refuse(fmt::format("there is no member {}", id_));
        if (change == Change::promote) return promote();
        if (change == Change::move) return move();
        return change == Change::remove ? remove()
                                        : refuse("the leader does not know this command");
    }

  private:
    static ChangePlan refuse(std::string reason) {
        return {{ChangeState::refused, std::move(reason)}};
    }
    static ChangePlan wait(std::string reason) {
        return {{ChangeState::waiting, std::move(reason)}};
    }

    /// A member that is down is passed over if it is known to run Tern.
    [[nodiscard]] const MemberCondition* first_without(bool MemberCondition::*property) const {
        const auto found = std::ranges::find_if(view_.members, [&](const MemberCondition& one) {
            return !(one.*property) && (one.is_in_contact || !view_.is_sealed);
        });
        return found == view_.members.end() ? nullptr : &*found;
    }

    /// Why the current configuration is not final yet. Empty if it is.
    [[nodiscard]] std::string unsettled() const {
        // A member at level 0 could be restarted with Aeron, which would count the first voters.
        if (const auto* late = first_without(&MemberCondition::is_raised);
            late != nullptr && view_.configuration.id.version == rules::Version(1)) {
            return fmt::format("member {} has not confirmed level 1", late->member.id);
        }
        std::vector<rules::ChangeReport> reports;
        reports.reserve(view_.members.size());
        for (const auto& one : view_.members) {
            reports.push_back(
                {.is_voter = !one.member.is_learner, .has_configuration = one.has_configuration});
        }
        return rules::is_settled(reports) || planted(Fault::change_before_settled)
                   ? ""
                   : "a quorum has not stored the latest change yet";
    }

    [[nodiscard]] ChangePlan finish() const {
        if (auto reason = unsettled(); !reason.empty()) return wait(std::move(reason));
        return {{ChangeState::done, view_.configuration.member_list}};
    }

    [[nodiscard]] ChangePlan issue() const {
        auto next = view_.configuration.next(members_);
        if (auto problem = next.problem(); !problem.empty()) return refuse(std::move(problem));
        if (auto reason = unsettled(); view_.configuration.id.is_set() && !reason.empty()) {
            return wait(std::move(reason));
        }
        return {{ChangeState::waiting, "the members are storing the change"}, std::move(next)};
    }

    [[nodiscard]] ChangePlan raise_level() const {
        if (view_.configuration.id.is_set()) return finish();
        if (const auto* absent = first_without(&MemberCondition::is_in_contact)) {
            return refuse(fmt::format("member {} is down, or runs Aeron", absent->member.id));
        }
        if (const auto* other = first_without(&MemberCondition::has_same_list)) {
            return refuse(
                fmt::format("member {} was started with another member list than the leader",
                            other->member.id));
        }
        return issue();
    }

    /// Aeron refuses the directories afterwards, so a mistyped request raises nothing.
    [[nodiscard]] ChangePlan raise_level_for(Change change) const {
        if (change != Change::add && target_ == nullptr)
            return refuse(fmt::format("there is no member {}", id_));
        if (change == Change::add && target_ != nullptr)
            return refuse(fmt::format("there is already a member {}", id_));
        if ((change == Change::add || change == Change::move) && requested_members().size() != 1)
            return refuse("the member's endpoints are malformed");
        return raise_level();
    }

    [[nodiscard]] ClusterMembers requested_members() const {
        try {
            return parse_cluster_members(fmt::format("{},{}", id_, request_.endpoints));
        } catch (const ConfigurationError&) {
            return {};
        }
    }

    /// Two processes must never answer for one id.
    ChangePlan move() {
        const auto moved = requested_members();
        if (moved.size() != 1) return refuse("the new endpoints are malformed");
        if (lists_member(members_, moved.front())) return finish();
        if (target_->is_in_contact)
            return wait(fmt::format("member {} is still running at its old address; stop it", id_));
        find_member(std::span(members_), id_)->endpoints = moved.front().endpoints;
        return issue();
    }

    ChangePlan add() {
        auto added = requested_members();
        if (added.size() != 1) return refuse("the new member's endpoints are malformed");
        if (lists_member(members_, added.front())) return finish();
        if (id_ < view_.configuration.next_member_id) {
            return refuse(fmt::format("ids are never used twice, and the lowest that is free is {}",
                                      view_.configuration.next_member_id));
        }
        added.front().is_learner = true;
        members_.push_back(added.front());
        return issue();
    }

    ChangePlan promote() {
        if (!target_->member.is_learner) return finish();
        if (!target_->is_in_contact)
            return wait(fmt::format("member {} does not respond; start it", id_));
        if (!target_->is_up_to_date) return wait(fmt::format("member {} is catching up", id_));
        return change_role(false);
    }

    /// A voter becomes a learner first. If that change is lost in an election, it is still running.
    ChangePlan remove() {
        if (!target_->member.is_learner) return change_role(true);
        std::erase_if(members_, [&](const ClusterMember& member) { return member.id == id_; });
        return issue();
    }

    ChangePlan change_role(bool is_learner) {
        find_member(std::span(members_), id_)->is_learner = is_learner;
        std::size_t voters = 0;
        std::size_t in_contact = 0;
        std::vector<std::int32_t> up_to_date;
        for (const auto& one : view_.members) {
            if (find_member(members_, one.member.id)->is_learner) continue;
            ++voters;
            if (one.is_in_contact) ++in_contact;
            if (one.is_up_to_date && one.has_just_replied) up_to_date.push_back(one.member.id);
        }
        if (voters == 0) return refuse(fmt::format("member {} is the only voter", id_));
        const auto quorum = rules::quorum_of(voters);
        if (in_contact < quorum) {
            return refuse(
                fmt::format("the cluster would stop: it would need {} of {} voters, and only {} "
                            "would be running. Start or remove the members that are down first",
                            quorum, voters, in_contact));
        }
        if (up_to_date.size() < quorum)
            return wait("a quorum of the future voters has not confirmed that it is up to date");
        if (id_ != view_.leader_id) return issue();
        auto plan = wait(fmt::format("member {} is handing its leadership over", id_));
        plan.successor_id = up_to_date.back();
        return plan;
    }

    const ChangeRequest& request_;
    const LeaderView& view_;
    std::int32_t id_;
    ClusterMembers members_;  // as they are to be
    const MemberCondition* target_ = nullptr;
};

}  // namespace

ChangePlan plan_change(const ChangeRequest& request, const LeaderView& view) {
    return ChangePlanner(request, view).plan();
}

}  // namespace tern::cluster
