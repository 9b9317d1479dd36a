#include "tern/cluster/consensus/reads/read_rounds.hpp"

#include <algorithm>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

static_assert(kMaxMembers <= 64, "a round has one bit for each member");

std::optional<rules::ReadVote> ReadRounds::vote_on(rules::ReadView asker) const {
    if (replica_.is_electing()) return std::nullopt;
    if (planted(Fault::read_ignores_configuration)) asker.configuration = own_view().configuration;
    const bool is_leader = replica_.role() == Role::leader;
    const auto base = is_leader ? replica_.base_of(replica_.term()) : std::nullopt;
    const auto committed = replica_.commit_position();
    return rules::confirm_read(
        asker, {.view = own_view(),
                .is_voter = replica_.is_learner() ? planted(Fault::learner_confirms_read)
                                                  : standing_.is_voter(),
                .is_leader = is_leader,
                .committed = base && committed > *base ? std::optional(replica_.applied_limit())
                                                       : std::nullopt});
}

/// Usually it asks only the members that have made the last quorum. A retry asks all, and so does
/// one round in each second, which finds the fastest ones.
bool ReadRounds::try_begin() {
    const std::int64_t now_ns = replica_.now_ns();
    const bool is_same_view = view_ == own_view();
    if (round_ && is_same_view) {
        if (round_->read_index()) return false;
        if (now_ns - begin_ns_ < timeout_ns_) {
            replica_.platform.clock.wake_by(begin_ns_ + timeout_ns_);
            return false;
        }
        timeout_ns_ = std::min(2 * timeout_ns_, kMaxTimeoutNs);
    }
    if (round_ || !is_same_view || now_ns - asked_all_ns_ >= kNanosPerSecond) {
        last_success_.reset();
        asked_all_ns_ = now_ns;
    }
    if (number_ == 0) number_ = replica_.platform.random.next_u64();
    if (!planted(Fault::read_round_reused)) ++number_;
    view_ = own_view();
    begin_ns_ = now_ns;
    ++count_;
    const auto voters = replica_.voters();
    auto& round = round_.emplace(number_, voters.size());
    if (const auto vote = vote_on(view_)) round.on_vote(number_, replica_.own_index(), *vote);
    const bool needs_only_leader = rules::quorum_of(voters.size()) <= 2 &&
                                   replica_.role() != Role::leader &&
                                   round.has_counted(replica_.own_index());
    for (std::size_t i = 0; i < voters.size(); ++i) {
        const bool is_asked = !last_success_ || voters[i].id == replica_.leader_id() ||
                              (last_success_->has_counted(i) && !needs_only_leader);
        if (is_asked && i != replica_.own_index())
            links_->send(voters[i], ReadProbe{number_, view_.term.value(), replica_.ctx.member_id});
    }
    return true;
}

std::optional<rules::Position> ReadRounds::take_result() {
    const auto index = round_ ? round_->read_index() : std::nullopt;
    // A service would wait for ever for entries that the next leader truncates.
    if (!index || *index > std::max(replica_.commit_position(), terms_.notified_commit_position()))
        return std::nullopt;
    timeout_ns_ = std::clamp(4 * (replica_.now_ns() - begin_ns_), kMinTimeoutNs, kMaxTimeoutNs);
    last_success_ = std::exchange(round_, std::nullopt);
    if (replica_.role() == Role::leader) leader_time_ = replica_.cluster_time();
    return index;
}

void ReadRounds::on_probe(const ReadProbe& probe, rules::ConfigurationId configuration) {
    const auto asker = std::ranges::find(replica_.members(), probe.member_id, &ClusterMember::id);
    const auto vote = vote_on({rules::Term(probe.leadership_term_id), configuration});
    if (asker == replica_.members().end() || !vote) return;
    ++count_;
    links_->send(*asker,
                 ReadConfirmation{probe.round, vote->read_index ? vote->read_index->value() : -1,
                                  replica_.ctx.member_id, static_cast<std::uint8_t>(vote->counts),
                                  replica_.cluster_time()});
}

void ReadRounds::on_confirmation(const ReadConfirmation& confirmation) {
    const auto voters = replica_.voters();
    const auto voter = std::ranges::find(voters, confirmation.member_id, &ClusterMember::id);
    if (!round_ || round_->read_index() || voter == voters.end() || view_ != own_view()) return;
    const bool has_index = confirmation.read_index >= 0 && voter->id == replica_.leader_id();
    if (has_index && confirmation.round == number_) leader_time_ = confirmation.timestamp;
    round_->on_vote(
        confirmation.round, static_cast<std::size_t>(voter - voters.begin()),
        {confirmation.counts != 0,
         has_index ? std::optional(rules::Position(confirmation.read_index)) : std::nullopt});
}

}  // namespace tern::cluster
