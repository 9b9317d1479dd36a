#include "tern/cluster/backup/live_log_copy.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/cluster/archive_refusal.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace {

namespace key = wire::uri_key;
/// Of RecordingSignal.
constexpr std::int32_t kSignalRecordingStopped = 1;

}  // namespace

LiveLogCopy::LiveLogCopy(const BackupContext& context, client::Aeron& aeron,
                         archive::AsyncArchiveClient& local, platform::Platform platform,
                         std::int64_t recording_id)
    : ctx_(context),
      aeron_(aeron),
      local_(local),
      recording_id_(recording_id),
      session_id_(static_cast<std::int32_t>(platform.random.next_u64())),
      recording_(aeron, local) {
    auto channel = wire::ChannelUri::parse(ctx_.catchup_channel);
    channel.put(key::kEndpoint, ctx_.catchup_endpoint).put_int(key::kSessionId, session_id_);
    channel_ = channel.to_string();
    recording_channel_ = channel.put(key::kAlias, kLogCopyAlias).to_string();
}

LiveLogCopy::~LiveLogCopy() {
    if (request_id_ != -1) local_.abandon(request_id_);
    const auto subscription_id = recording_.subscription_id();
    const bool is_begun = recording_.is_begun();
    recording_.forget();
    if (!is_begun || !local_.is_connected()) return;
    try {
        local_.abandon(subscription_id != -1
                           ? local_.stop_recording(subscription_id)
                           : local_.stop_recording(recording_channel_, ctx_.log_stream_id));
    } catch (const Error&) {  // too many requests are pending: it ends with its stream
    }
}

void LiveLogCopy::on_signal(const archive::RecordingSignal& signal) {
    if (signal.signal == kSignalRecordingStopped) recording_.on_stopped(signal.subscription_id);
}

std::int64_t LiveLogCopy::recording_id() const noexcept {
    return recording_.recording_id() != -1 ? recording_.recording_id() : recording_id_;
}

// --- the local archive listens

bool LiveLogCopy::poll_recording() {
    switch (step_) {
        case Step::listen:
            listen();
            break;
        case Step::find_end:
        case Step::await_end:
            await_end();
            break;
        case Step::await_recording:
            (void)recording_.poll();  // its counter comes with the stream
            if (recording_.subscription_id() == -1) break;
            port_holder_.close();
            step_ = Step::recording;
            break;
        case Step::recording:
            break;
    }
    return step_ == Step::recording;
}

/// Members have to be told a port. One that the system chooses is held until the archive has it.
void LiveLogCopy::listen() {
    if (ctx_.catchup_endpoint.ends_with(":0")) {
        const auto wildcard = wire::ChannelUri::parse(channel_);
        if (port_holder_.is_idle()) {
            const auto tag = aeron_.next_correlation_id();
            auto channel = wildcard;
            channel.put(key::kTags, fmt::format("{},{}", tag, aeron_.next_correlation_id()));
            port_holder_.begin(
                aeron_, aeron_.async_add_subscription(channel.to_string(), ctx_.log_stream_id));
            wire::ChannelUri recorded(wildcard.media());
            recorded.put_int(key::kTags, tag).put_int(key::kSessionId, session_id_);
            recorded.put(key::kAlias, kLogCopyAlias);
            for (const auto copied : {key::kSocketRcvbuf, key::kReceiverWindow}) {
                if (const auto value = wildcard.get(copied)) recorded.put(copied, *value);
            }
            recording_channel_ = recorded.to_string();
        }
        const auto* holder = port_holder_.poll();
        const auto resolved =
            holder == nullptr ? std::nullopt : holder->try_resolve_channel_endpoint_port();
        if (!resolved) return;
        channel_ = wire::ChannelUri::parse(*resolved).remove(key::kTags).to_string();
    }
    if (recording_id_ == -1) return begin_recording();
    // It may still be recorded, where the archive has outlived the backup.
    request_id_ = local_.stop_recording_by_identity(recording_id_);
    step_ = Step::find_end;
}

void LiveLogCopy::await_end() {
    const auto outcome = local_.take_outcome(request_id_);
    if (!outcome) return;
    request_id_ = -1;
    if (!outcome->ok()) {
        throw archive_refusal(
            fmt::format(
                "cannot extend the backup of the log, which is recording {} in the archive; if "
                "that recording was deleted, empty {} and the archive's directory",
                recording_id_, ctx_.cluster_directory),
            *outcome);
    }
    if (step_ == Step::await_end && outcome->relevant_id != kNullPosition) {
        end_position_ = outcome->relevant_id;
        return begin_recording();
    }
    request_id_ = local_.get_stop_position(recording_id_);
    step_ = Step::await_end;
}

void LiveLogCopy::begin_recording() {
    recording_.begin({.channel = recording_channel_,
                      .stream_id = ctx_.log_stream_id,
                      .session_id = session_id_,
                      .source = archive::SourceLocation::remote,
                      .recording_id = recording_id_});
    step_ = Step::await_recording;
}

// --- the member's archive replays

bool LiveLogCopy::poll_replay(archive::AsyncArchiveClient& member, const BackupAnswer& answer,
                              std::int64_t first_position) {
    if (replay_request_id_ == -1 && replay_id_ == -1) {
        replay_request_id_ =
            member.start_replay(answer.log_recording_id, channel_, ctx_.log_stream_id,
                                {.position = recording_id_ == -1 ? first_position : end_position_,
                                 .bounding_counter_id = answer.commit_position_counter_id});
    }
    if (replay_request_id_ != -1) {
        const auto outcome = member.take_outcome(replay_request_id_);
        if (!outcome) return false;
        replay_request_id_ = -1;
        if (!outcome->ok()) throw Error("Live log replay failed: " + outcome->message);
        replay_id_ = outcome->relevant_id;
    }
    return recording_.poll();
}

void LiveLogCopy::stop_replay(archive::AsyncArchiveClient& member) {
    if (replay_request_id_ != -1) member.abandon_replay(std::exchange(replay_request_id_, -1));
    if (replay_id_ == -1 || !member.is_connected()) return;
    member.abandon(member.stop_replay(std::exchange(replay_id_, -1)));
}

}  // namespace tern::cluster
