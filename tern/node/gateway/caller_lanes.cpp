#include "tern/node/gateway/caller_lanes.hpp"

#include <algorithm>
#include <utility>

namespace tern::node::gateway {
namespace {

constexpr std::int64_t kIdleSessionNs = 60 * kNanosPerSecond;
constexpr std::int64_t kSessionPatienceNs = 500 * kNanosPerMilli;
/// Lanes without jobs are polled only this often.
constexpr std::int64_t kIdleRoundNs = 5 * kNanosPerMilli;
/// A closed session keeps its sockets and buffers for seconds, so turns must not change too often.
constexpr std::int64_t kTurnIntervalNs = 10 * kNanosPerMilli;

}  // namespace

void CallerLanes::add(std::shared_ptr<Job> job) {
    const auto& principal = job->operation().caller.principal;
    const auto [entry, is_new] = index_.try_emplace(principal);
    if (is_new) entry->second = queued_.emplace(queued_.end(), link_, principal);
    const auto seat = entry->second;
    // While others wait, a busy caller must not put off the end of its turn.
    if (seat->is_open && queued_.empty()) open_.splice(open_.end(), open_, seat);
    seat->lane.add(std::move(job));
}

int CallerLanes::poll() {
    if (queued_.empty() && open_.size() == 1) return open_.front().lane.poll();
    const std::int64_t now_ns = link_.platform.clock.nano_time();
    for (auto next = queued_.begin(); next != queued_.end();) {
        const auto seat = next++;
        if (open_.size() < link_.max_sessions) {
            seat->is_open = true;
            open_.splice(open_.end(), queued_, seat);
            continue;
        }
        seat->lane.poll(false);
        if (seat->lane.is_idle()) close(seat);
    }
    return poll_open(now_ns);
}

int CallerLanes::poll_open(std::int64_t now_ns) {
    const bool is_round_due = now_ns >= next_round_ns_;
    if (is_round_due) next_round_ns_ = now_ns + kIdleRoundNs;
    const bool frees_idle = is_round_due && is_starved(now_ns);
    bool needs_seat = !queued_.empty() && now_ns >= next_turn_ns_;
    int work = 0;
    for (auto next = open_.begin(); next != open_.end();) {
        const auto seat = next++;
        Lane& lane = seat->lane;
        const bool yields = needs_seat && (seat->has_had_turn || lane.is_idle());
        if (yields) needs_seat = false;
        if (!lane.is_idle()) seat->used_ns = now_ns;
        if (!lane.is_idle() || is_round_due) work += lane.poll(!yields);
        seat->has_had_turn = seat->has_had_turn || lane.has_sent();
        const bool is_unused =
            lane.is_idle() && (frees_idle || now_ns - seat->used_ns > kIdleSessionNs);
        if (!is_unused && (!yields || lane.has_sent())) continue;
        if (yields) next_turn_ns_ = now_ns + kTurnIntervalNs;
        close(seat);
        ++work;
    }
    return work;
}

bool CallerLanes::is_starved(std::int64_t now_ns) {
    const auto is_connecting = [](const Seat& seat) {
        return seat.lane.has_sent() && !seat.lane.is_connected();
    };
    if (std::ranges::none_of(open_, is_connecting)) {
        connecting_since_ns_.reset();
        return false;
    }
    connecting_since_ns_ = connecting_since_ns_.value_or(now_ns);
    return now_ns - *connecting_since_ns_ > kSessionPatienceNs;
}

void CallerLanes::close(Seats::iterator seat) {
    Seats& seats = std::exchange(seat->is_open, false) ? open_ : queued_;
    seat->has_had_turn = false;
    seat->lane.disconnect();
    if (seat->lane.is_idle()) {
        index_.erase(seat->lane.principal());
        seats.erase(seat);
    } else {
        queued_.splice(queued_.end(), seats, seat);
    }
}

bool CallerLanes::is_idle() const noexcept {
    return queued_.empty() &&
           std::ranges::all_of(open_, [](const Seat& seat) { return seat.lane.is_idle(); });
}

void CallerLanes::abandon() {
    for (const auto& [principal, seat] : index_) seat->lane.abandon();
}

}  // namespace tern::node::gateway
