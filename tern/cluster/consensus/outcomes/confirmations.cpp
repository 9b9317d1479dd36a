#include "tern/cluster/consensus/outcomes/confirmations.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "tern/cluster/log_fence.hpp"

namespace tern::cluster {

void Confirmations::on_marks(const MemberMarks& message) {
    const ClusterMember* const sender = find_member(replica_.members(), message.member_id);
    const std::size_t count = replica_.reports.latest_marks().size();
    const bool is_confirmed = message.are_confirmed != 0;
    if (sender == nullptr || sender->id == replica_.ctx.member_id || count == 0 ||
        message.marks.size() != count * sizeof(OutcomeMark) ||
        (!is_confirmed && (sender->is_learner || replica_.role() != Role::leader)))
        return;
    Received& stored = received_[sender->id];
    stored.marks.resize(count);
    std::memcpy(stored.marks.data(), message.marks.data(), message.marks.size());
    stored.is_confirmed = is_confirmed;
    stored.is_new = has_new_ = true;
    heard_term_ = rules::Term(message.leadership_term_id);
}

int Confirmations::poll() {
    if (!replica_.reports.are_complete()) return 0;
    int work = tell_services() + send_own();
    work += pass_on_confirmation();
    watch_progress();
    return work;
}

/// A diverged member has no vote, but may be the only one to know that another's outcomes have
/// been confirmed. That one must win the verdict.
int Confirmations::pass_on_confirmation() {
    if (replica_.reports.vote().has_diverged == 0 || replica_.now_ns() < pass_on_ns_) return 0;
    announce();
    pass_on_ns_ = replica_.now_ns() + (replica_.ctx.leader_heartbeat_interval_ns / 8);
    replica_.platform.clock.wake_by(pass_on_ns_);
    return 1;
}

int Confirmations::tell_services() {
    const std::size_t quorum = rules::quorum_of(replica_.voters().size());
    const auto witnesses = static_cast<std::int32_t>(quorum) - 1;
    int work = 0;
    if (quorum != told_quorum_) {
        if (!replica_.services.marks({.witnesses = witnesses})) return 0;
        told_quorum_ = quorum;
        ++work;
    }
    if (!has_new_) return work;
    for (auto& [id, stored] : received_) {
        if (!stored.is_new) continue;
        if (!replica_.services.marks(
                {.member_id = id,
                 .witnesses = witnesses,
                 .are_confirmed = static_cast<std::uint8_t>(stored.is_confirmed),
                 .marks = std::as_bytes(std::span(stored.marks))}))
            return work;
        stored.is_new = false;
        ++work;
    }
    has_new_ = false;
    return work;
}

/// The marks are repeated until this leader has confirmed them, because it may have missed them.
int Confirmations::send_own() {
    if (replica_.role() == Role::leader || replica_.is_learner() || !replica_.reports.is_logged())
        return 0;
    const auto& marks = replica_.reports.latest_marks();
    const auto* const leader = find_member(replica_.members(), replica_.leader_id());
    if (leader == nullptr || leader->id == replica_.ctx.member_id || marks.front().position == 0)
        return 0;
    if (marks == sent_ && sent_term_ == replica_.term()) {
        if (replica_.platform.clock.is_between_ticks() || replica_.now_ns() < repeat_ns_) return 0;
        const auto heard = received_.find(leader->id);
        if (heard != received_.end() && heard_term_ == replica_.term() &&
            heard->second.marks == marks)
            return 0;
    }
    if (!links_->send(*leader, MemberMarks{.leadership_term_id = replica_.term().value(),
                                           .member_id = replica_.ctx.member_id,
                                           .marks = std::as_bytes(std::span(marks))}))
        return 0;
    sent_ = marks;
    sent_term_ = replica_.term();
    repeat_ns_ = replica_.now_ns() + replica_.ctx.leader_heartbeat_interval_ns;
    return 1;
}

/// Tern 1.1 sends no marks, so beside it only verdicts confirm, and there is no point in waiting.
void Confirmations::watch_progress() {
    const OutcomeVote& vote = replica_.reports.vote();
    const bool has_advanced =
        std::exchange(confirmed_, replica_.reports.confirmed()) != replica_.reports.confirmed();
    if (vote.is_holding == 0) {
        holding_ns_ = 0;
        is_stalled_ = false;
        return;
    }
    const std::int64_t now_ns = replica_.now_ns();
    if (holding_ns_ == 0 || has_advanced) holding_ns_ = now_ns;
    const bool expects_marks =
        heard_term_ == replica_.term() || replica_.reports.first().format >= kBoundedWorkFormat;
    is_stalled_ = !expects_marks || now_ns - holding_ns_ >= kStallNs;
}

void Confirmations::announce(rules::Position recorded, const ClusterMember* receiver) {
    if (links_ == nullptr) return;
    const auto& marks = replica_.reports.confirmed_marks();
    const MemberMarks message{.leadership_term_id = replica_.term().value(),
                              .recorded_position = recorded.value(),
                              .member_id = replica_.ctx.member_id,
                              .are_confirmed = 1,
                              .marks = std::as_bytes(std::span(marks))};
    if (receiver != nullptr) return static_cast<void>(links_->send(*receiver, message));
    announced_ = marks;
    links_->broadcast(message);
}

const ClusterMember* Confirmations::best_witness() const {
    const ClusterMember* best = nullptr;
    std::int64_t furthest = 0;
    for (const auto& [id, stored] : received_) {
        if (stored.is_confirmed || stored.marks.front().position <= furthest) continue;
        furthest = stored.marks.front().position;
        best = find_member(replica_.members(), id);
    }
    return best;
}

}  // namespace tern::cluster
