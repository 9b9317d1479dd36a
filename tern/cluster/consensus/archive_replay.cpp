#include "tern/cluster/consensus/archive_replay.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/archive/damage_report.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/archive_refusal.hpp"
#include "tern/cluster/consensus/module_errors.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace {
/// Read at once: so much is still in the cache when module and services come to it, and more than
/// the longest frame.
constexpr std::int32_t kReplayBlockLength = 128 * 1024;
}  // namespace

ArchiveReplay::ArchiveReplay(client::Aeron& aeron, archive::AsyncArchiveClient& archive, Spec spec)
    : aeron_(aeron),
      archive_(archive),
      spec_(std::move(spec)),
      request_id_(archive_.start_replay(spec_.recording_id, spec_.channel, spec_.stream_id,
                                        {.position = spec_.position,
                                         .length = spec_.length,
                                         .file_io_max_length = kReplayBlockLength})),
      correlation_id_(request_id_) {}

ArchiveReplay::~ArchiveReplay() {
    try {
        stop();
    } catch (const Error&) {  // too many requests are pending: the archive finds out by itself
    }
}

void ArchiveReplay::check_damage() const {
    const auto& damage = archive_.damaged_replay();
    if (!damage || damage->correlation_id != correlation_id_) return;
    if (archive::proves_damage(damage->message)) throw DamagedData(damage->message);
    throw fatal_error(damage->message);
}

bool ArchiveReplay::poll() {
    check_damage();
    if (state_ == State::await_replay) {
        const auto outcome = archive_.take_outcome(request_id_);
        if (!outcome) return false;
        request_id_ = -1;
        if (!outcome->ok()) {
            if (archive::reports_missing_frame(outcome->message) &&
                !planted(Fault::missing_data_not_repaired)) {
                throw DamagedData(
                    fmt::format("recording {} is missing or damaged at position {}: {}",
                                spec_.recording_id, spec_.position, outcome->message));
            }
            throw archive_refusal(fmt::format("failed to replay recording {} from {}",
                                              spec_.recording_id, spec_.position),
                                  *outcome);
        }
        replay_session_id_ = outcome->relevant_id;
        session_id_ = static_cast<std::int32_t>(replay_session_id_);  // its low 32 bits
        channel_ = wire::add_session_id(spec_.channel, session_id_);
        state_ = State::await_image;
        if (spec_.subscription == nullptr) {
            subscription_.begin(aeron_, aeron_.async_add_subscription(channel_, spec_.stream_id));
            state_ = State::await_subscription;
        }
    }
    if (state_ == State::await_subscription && subscription_.poll() != nullptr) {
        spec_.subscription = subscription_.get();
        state_ = State::await_image;
    }
    if (state_ == State::await_image) {
        image_ = spec_.subscription->image_by_session_id(session_id_);
        if (image_ != nullptr) state_ = State::ready;
    }
    return state_ == State::ready;
}

void ArchiveReplay::stop() {
    if (planted(Fault::leave_replays_running)) return;
    if (replay_session_id_ != -1 && archive_.is_connected()) {
        archive_.abandon(archive_.stop_replay(replay_session_id_));
    }
    if (request_id_ != -1) archive_.abandon_replay(std::exchange(request_id_, -1));
    replay_session_id_ = -1;
    subscription_.close();
}

}  // namespace tern::cluster
