#include "tern/cluster/consensus/condition/serving_watch.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/callback_watch.hpp"

namespace tern::cluster {

void ServingWatch::poll(const std::optional<Office>& office) {
    office ? watch(*office) : watched_.reset();
    conditions_.set_behind(watched_ && (watched_->services.lag_ns() > 2 * kLongestPauseNs ||
                                        watched_->has_slow_callback));
    const bool is_leading = office && replica_.role() == Role::leader;
    outage_ = is_leading ? judge_as_leader(*office) : repeat_leader(office);
    can_take_over_ =
        office && !replica_.is_learner() && conditions_.may(rules::Permission::take_over);
    replica_.counters.set(ModuleCounter::outage, outage_);
    replica_.counters.set(ModuleCounter::can_take_over, can_take_over_ ? 1 : 0);
    replica_.counters.set(ModuleCounter::impairments, conditions_.own().impairments);
    if (is_leading) announce(outage_);
}

void ServingWatch::watch(const Office& office) {
    const auto now_ns = replica_.now_ns();
    const auto& counters = replica_.aeron->counters_reader();
    if (!watched_) watched_ = Watched{ProgressWatch(now_ns), ProgressWatch(now_ns)};
    Watched& watched = *watched_;
    const auto applied = [&] { return watched.readers.slowest(counters, office.committed); };
    if (now_ns >= watched.next_search_ns) {
        // Searching thousands of counters would delay commands, so it is left out while they flow.
        const bool is_idle = std::exchange(watched.searched_position, applied()) == applied();
        if (is_idle || watched.next_search_ns == INT64_MIN)
            watched.readers.find(counters, office.log_session_id, replica_.ctx.log_stream_id);
        watched.has_slow_callback =
            is_idle && !find_slow_callback(counters, replica_.ctx.cluster_id).empty();
        watched.next_search_ns = now_ns + kLongestPauseNs / 2;
    }
    watched.services.observe(applied(), office.committed, now_ns);
    if (replica_.role() == Role::leader && replica_.log_publisher.is_connected())
        watched.commits.observe(office.committed, replica_.log_publisher.position(), now_ns);
}

std::int64_t ServingWatch::applied_position(std::int64_t committed) const {
    return watched_ ? watched_->readers.slowest(replica_.aeron->counters_reader(), committed) : 0;
}

std::int64_t ServingWatch::longest_silence_ns() const {
    return std::max(kLongestPauseNs, 3 * replica_.ctx.leader_heartbeat_interval_ns);
}

Outage ServingWatch::judge_as_leader(const Office& office) const {
    if (planted(Fault::outage_unreported)) return kServing;
    const auto now_ns = replica_.now_ns();
    const auto outcomes = replica_.counters.at(ModuleCounter::outcomes).get();
    return find_outage(
        {.has_quorum = replica_.is_single_member() ||
                       has_active_quorum(replica_.voters(), now_ns, longest_silence_ns()),
         .state = replica_.state(),
         .impairments = conditions_.own().impairments,
         .lacks_space = office.lacks_space,
         .has_other_outcomes = outcomes == std::to_underlying(OutcomeCondition::diverged),
         .lacks_verdict = outcomes == std::to_underlying(OutcomeCondition::unconfirmed),
         .is_commit_stalled = watched_->commits.stall_ns() > kLongestPauseNs,
         .is_snapshot_long = replica_.state() == ModuleState::snapshot &&
                             now_ns - replica_.snapshot_action().begin_ns > kLongestPauseNs,
         .is_service_stalled =
             watched_->services.stall_ns() > kLongestPauseNs || watched_->has_slow_callback,
         .full_tables = replica_.reports.full_tables(),
         .refuses_sessions = replica_.sessions.is_refusing()});
}

/// A leader that runs Aeron or an earlier release reports nothing, but its log shows a suspension.
Outage ServingWatch::repeat_leader(const std::optional<Office>& office) const {
    const auto fresh_ns = replica_.now_ns() - longest_silence_ns();
    const auto* const leader = standing_.peers().first([&](const PeerStatus& peer) {
        return peer.testimony.office == rules::Office::leader && peer.asked_ns >= fresh_ns &&
               peer.identity == standing_.state().identity &&
               peer.testimony.log.term >= replica_.term();
    });
    // A leader's first reply in its term can still carry its verdict from the election.
    const bool has_verdict = leader != nullptr && leader->outage != kServing &&
                             leader->outage != find_outage({.has_leader = false});
    if (has_verdict) return leader->outage;
    const bool has_leader =
        leader != nullptr || (office && office->leader_silence_ns < longest_silence_ns());
    const auto voters = standing_.peers().count([&](const PeerStatus& peer) {
        return peer.asked_ns >= fresh_ns;
    }) + (replica_.is_learner() ? 0 : 1);
    // Members that run Aeron reply to nothing, so they cannot be counted.
    return find_outage({.has_leader = has_leader,
                        .has_quorum = has_leader || standing_.is_cluster_mixed() ||
                                      voters >= standing_.peers().quorum(),
                        .state = office ? replica_.state() : ModuleState::active});
}

/// A table at its limit can change the verdict with every call, so the log gets a line a second at
/// most.
void ServingWatch::announce(Outage outage) {
    if (outage == announced_ || replica_.now_ns() < next_announcement_ns_ ||
        replica_.state() >= ModuleState::quitting)
        return;
    announced_ = outage;
    next_announcement_ns_ = replica_.now_ns() + kLongestPauseNs;
    const OutageCause cause = cause_of(outage);
    replica_.notify(outage == kServing ? "the cluster is serving again"
                                       : fmt::format("the cluster is not serving: {}. {}",
                                                     cause.text, cause.advice));
}

}  // namespace tern::cluster
