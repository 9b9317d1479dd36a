#include "tern/cluster/consensus/replication/catchup_replays.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/log_channels.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

bool CatchupReplays::has(std::int32_t follower_id) const {
    return std::ranges::find(replays_, follower_id, &Replay::follower_id) != replays_.end();
}

void CatchupReplays::on_catchup_position(ClusterMember& follower,
                                         const msg::CatchupPosition& request) {
    const auto* log = core_.leader_log() ? core_.leader_log()->publication() : nullptr;
    if (log == nullptr || core_.log_recording_id() == -1) return;
    stop(follower.id);  // of a request of an earlier term, which came late
    follower.progress.on_catchup_request();
    follower.catchup_mark = INT64_MAX;
    const auto channel =
        catchup_replay_channel(core_.ctx.follower_catchup_channel, request.catchup_endpoint,
                               log->session_id(), follower.id);
    replays_.push_back({.follower_id = follower.id,
                        .endpoint = std::string(request.catchup_endpoint),
                        .channel = channel,
                        .position = request.log_position});
}

bool CatchupReplays::is_busy(const std::string& endpoint) const {
    const auto& counters = core_.aeron->counters_reader();
    const std::string part = "endpoint=" + endpoint;
    bool is_found = false;
    counters.for_each([&](std::int32_t id) {
        if (is_found || counters.type_id(id) != memory::counter_type::kPublisherLimit) return;
        const auto key = memory::parse_stream_key(counters.key(id));
        is_found = key && key->stream_id == core_.ctx.log_stream_id &&
                   (key->channel.contains(part + "|") || key->channel.ends_with(part));
    });
    return is_found;
}

void CatchupReplays::begin(Replay& replay) {
    replay.request_id = core_.archive->start_replay(
        core_.log_recording_id(), replay.channel, core_.ctx.log_stream_id,
        {.position = replay.position, .length = INT64_MAX});
    replay.is_asked_for = true;
}

int CatchupReplays::poll() {
    int work = 0;
    std::erase_if(replays_, [&](Replay& replay) {
        if (!replay.is_asked_for && !is_busy(replay.endpoint)) begin(replay);
        if (replay.request_id == -1) return false;
        const auto outcome = core_.archive->take_outcome(replay.request_id);
        if (!outcome) return false;
        ++work;
        replay.request_id = -1;
        replay.replay_session_id = outcome->relevant_id;
        if (outcome->ok()) return false;
        on_refused_(replay.position);
        core_.errors.event(fmt::format("catchup replay failed - member={}: {}", replay.follower_id,
                                       outcome->message));
        return true;
    });
    return work;
}

/// Less than this is repaired by the live log, whose publication still has it.
bool CatchupReplays::is_near(std::int64_t position) const {
    const auto& log = *core_.leader_log()->publication();
    return log.position() - position <= near_live_window(log.term_buffer_length());
}

void CatchupReplays::on_append_position(ClusterMember& follower,
                                        const msg::AppendPosition& report) {
    const bool has_replay = has(follower.id);
    if (!has_replay && (report.flags & append_flags::kCatchup) == 0) return;
    if (!core_.leader_log() || core_.leader_log()->publication() == nullptr) return;
    // The follower must also reach what was published when it came near, and began to listen to the
    // live log. That mark stays put, or a follower with a slow disk would never reach it.
    auto& mark = follower.catchup_mark;
    const bool is_there = is_near(report.log_position) && report.log_position >= mark;
    if (mark == INT64_MAX || !is_near(report.log_position))
        mark = core_.leader_log()->publication()->position();
    if (!is_there && !planted(Fault::catchup_ends_early)) return;
    stop(follower.id);
    if (planted(Fault::catchup_ends_unheard)) return;
    core_.send(follower, msg::StopCatchup{.leadership_term_id = report.leadership_term_id,
                                          .follower_member_id = follower.id});
}

void CatchupReplays::stop(const Replay& replay) {
    if (!core_.archive->is_connected() || !replay.is_asked_for) return;
    if (replay.request_id != -1) {
        core_.archive->abandon_replay(replay.request_id);
    } else {
        core_.archive->abandon(core_.archive->stop_replay(replay.replay_session_id));
    }
}

void CatchupReplays::stop(std::int32_t follower_id) {
    const auto replay = std::ranges::find(replays_, follower_id, &Replay::follower_id);
    if (replay == replays_.end()) return;
    stop(*replay);
    replays_.erase(replay);
}

void CatchupReplays::stop_all() {
    for (const auto& replay : replays_) stop(replay);
    replays_.clear();
}

}  // namespace tern::cluster
