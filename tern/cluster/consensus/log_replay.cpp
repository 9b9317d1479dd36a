#include "tern/cluster/consensus/log_replay.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/error.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

LogReplay::LogReplay(ReplicaState& replica, LogReader& reader, rules::Position start,
                     rules::Position stop)
    : replica_(replica),
      start_position_(start.value()),
      stop_position_(stop.value()),
      position_(start.value()),
      replay_(*replica.aeron, *replica.archive,
              {.recording_id = replica.log_recording_id(),
               .position = start_position_,
               .length = stop_position_ - start_position_,
               // If the replay is cut short, the services still get what this module has read.
               .channel = wire::ChannelUri::parse(replica.ctx.replay_channel)
                              .put_bool(wire::uri_key::kDrain, true)
                              .to_string(),
               .stream_id = replica.ctx.replay_stream_id}),
      consumer_(replica, reader, *this) {}

bool LogReplay::poll() {
    replay_.check_damage();
    switch (state_) {
        case State::await_image:
            await_image();
            break;
        case State::await_services:
            await_services();
            break;
        case State::replay:
            replay();
            break;
        case State::done:
            break;
    }
    return state_ == State::done;
}

void LogReplay::await_image() {
    if (!replay_.poll()) return;
    const auto joined = replay_.image().join_position();
    if (joined != start_position_) {
        throw Error(
            fmt::format("joinPosition={} expected startPosition={}", joined, start_position_),
            kGenericError, Severity::warn);
    }
    replica_.join.begin({.log_position = start_position_,
                         .max_log_position = stop_position_,
                         .member_id = replica_.ctx.member_id,
                         .log_session_id = replay_.session_id(),
                         .log_stream_id = replica_.ctx.replay_stream_id,
                         .is_startup = wire::BooleanType::yes,
                         .role = static_cast<std::int32_t>(Role::follower),
                         .is_standby = wire::BooleanType::no,
                         .log_channel = {}},
                        replay_.channel());
    state_ = State::await_services;
}

void LogReplay::await_services() {
    if (!replica_.join.poll()) return;
    consumer_.begin(replay_.image());
    state_ = State::replay;
}

void LogReplay::replay() {
    const auto& image = replay_.image();
    if (replica_.may_apply()) {
        consumer_.poll();
        const auto position = std::max(position_, image.position());
        if (position == position_ && image.is_closed() && position < stop_position_) {
            throw Error(
                fmt::format("unexpected image close when replaying log: position={}", position),
                kGenericError, Severity::warn);
        }
        position_ = position;
    }
    if (position_ < stop_position_ || replica_.state() == ModuleState::snapshot) return;
    replay_.stop();
    state_ = State::done;
}

}  // namespace tern::cluster
