#include "tern/cluster/consensus/replication/log_recording.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/base/error.hpp"
#include "tern/cluster/archive_refusal.hpp"

namespace tern::cluster {

void LogRecording::begin(Spec spec) {
    spec_ = std::move(spec);
    is_begun_ = true;
    request_id_ = spec_.recording_id == -1
                      ? archive_.start_recording(spec_.channel, spec_.stream_id, spec_.source, true)
                      : archive_.extend_recording(spec_.recording_id, spec_.channel,
                                                  spec_.stream_id, spec_.source, true);
}

bool LogRecording::settle() {
    if (request_id_ == -1) return true;
    const auto outcome = archive_.take_outcome(request_id_);
    if (!outcome) return false;
    request_id_ = -1;
    if (outcome->ok()) subscription_id_ = outcome->relevant_id;
    return true;
}

bool LogRecording::poll() {
    if (request_id_ != -1) {
        const auto outcome = archive_.take_outcome(request_id_);
        if (!outcome) return false;
        request_id_ = -1;
        if (!outcome->ok()) throw archive_refusal("failed to record the log", *outcome);
        subscription_id_ = outcome->relevant_id;
    }
    if (!counter_) {
        const auto& counters = aeron_.counters_reader();
        const auto found =
            RecordingCounter::find(counters, spec_.session_id, archive_.archive_id());
        if (found && found->position(counters).value_or(-1) >= spec_.position) counter_ = found;
    }
    if (!counter_ && stopped_subscription_id_ == subscription_id_) {
        throw Error(fmt::format("the recording of the log ended as soon as it began: channel={}",
                                spec_.channel));
    }
    return counter_.has_value();
}

std::int64_t LogRecording::recording_id() const noexcept {
    return counter_ ? counter_->recording_id : -1;
}

std::optional<std::int64_t> LogRecording::append_position() const {
    return counter_ ? counter_->position(aeron_.counters_reader()) : std::nullopt;
}

void LogRecording::forget() noexcept {
    if (request_id_ != -1) archive_.abandon(request_id_);
    request_id_ = -1;
    subscription_id_ = -1;
    is_begun_ = false;
    counter_.reset();
}

}  // namespace tern::cluster
