#include "lab/sim/actors/live_publisher.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/client/exclusive_publication.hpp"
#include "tern/client/offer_result.hpp"
#include "tern/testing/sim/driver_actor.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::sim {
namespace {

using archive::SourceLocation;

constexpr std::int64_t kLiveConnectNs = 15'000'000'000;
constexpr int kFinalMessages = 100;

}  // namespace

void LivePublisher::work() {
    if (use_.recording_id < 0 ? begin() : extend()) {
        if (!use_.is_final) publish_some(static_cast<int>(draw(20, 600)));
        if (use_.is_final && can_go_on()) {
            publish_some(kFinalMessages);
            use_.is_complete = await_recorded();
            // The recorder may be left behind by the others and lose the stream: then once more.
            while (use_.is_complete && can_go_on() && publication_->is_connected()) step();
            use_.is_complete = false;
        }
        end();
    }
    publication_.reset();
}

bool LivePublisher::begin() {
    publication_ = publish(use_.live_channel, use_.stream_id);
    if (!publication_) return false;
    const auto answer =
        ask_for(archive().start_recording(
                    wire::add_session_id(use_.recorded_channel, publication_->session_id()),
                    use_.stream_id, SourceLocation::remote, true),
                "a request to start recording");
    if (!answer) return false;
    subscription_id_ = *answer;
    return await_recorder(0);
}

bool LivePublisher::extend() {
    const std::int64_t id = use_.recording_id;
    const std::int64_t deadline_ns = the_run().now_ns() + kRecordingStopNs;
    std::optional<std::int64_t> stop;
    while (true) {
        stop = ask_for(archive().get_stop_position(id), "a stop position query");
        if (!stop) return false;
        if (*stop >= 0) break;
        if (the_run().now_ns() > deadline_ns) {
            the_run().violation(
                fmt::format("recording {} is still active after its stream ended", id));
            return false;
        }
        pass(20'000'000);
    }
    const auto descriptor = describe(id);
    if (!descriptor) return false;
    auto uri = wire::ChannelUri::parse(use_.live_channel);
    uri.put_initial_position(*stop, descriptor->initial_term_id, kTermLength);
    uri.put_int(wire::uri_key::kMtu, descriptor->mtu_length);
    publication_ = publish(uri.to_string(), use_.stream_id);
    if (!publication_) return false;
    const auto answer =
        ask_for(archive().extend_recording(
                    id, wire::add_session_id(use_.recorded_channel, publication_->session_id()),
                    use_.stream_id, SourceLocation::remote, true),
                "a request to extend a recording");
    if (!answer) return false;
    subscription_id_ = *answer;
    ++use_.extensions;
    return await_recorder(*stop);
}

/// Nothing is sent before it is there.
bool LivePublisher::await_recorder(std::int64_t position) {
    const std::int64_t deadline_ns = the_run().now_ns() + kLiveConnectNs;
    while (can_go_on() && the_run().now_ns() < deadline_ns) {
        pass(10'000'000);
        const auto id = ask_for(archive().find_last_matching_recording(0, "aeron", use_.stream_id,
                                                                       publication_->session_id()),
                                "a request to find the recording");
        if (!id) return false;
        if (*id < 0 || !publication_->is_connected()) continue;
        const auto recorded = ask_for(archive().get_recording_position(*id), "a position query");
        if (!recorded) return false;
        if (*recorded < 0) continue;
        if (*recorded != position || (use_.recording_id >= 0 && *id != use_.recording_id)) {
            the_run().violation(
                fmt::format("recording {} is at {} instead of {}", *id, *recorded, position));
            return false;
        }
        tell(fmt::format("records {} from {}, session {}", *id, position,
                         publication_->session_id()));
        use_.stream.begin(position);
        use_.recording_id = *id;
        use_.session_id = publication_->session_id();
        use_.recorded_position = position;
        ++use_.recordings;
        return true;
    }
    return false;
}

void LivePublisher::publish_some(int messages) {
    while (messages > 0 && can_go_on() && publication_->is_connected()) {
        messages -= offer_some(std::min<int>(messages, static_cast<int>(draw(1, 40))));
        if (use_.is_final || !draw_chance(20)) {
            pass(draw(0, 50) * 1'000'000);
            continue;
        }
        const auto recorded =
            ask_for(archive().get_recording_position(use_.recording_id), "a position query");
        if (recorded && *recorded >= 0) use_.recorded_position = *recorded;
    }
}

int LivePublisher::offer_some(int messages) {
    int offered = 0;
    for (int i = 0; i < messages; ++i) {
        if (length_ == 0) {
            length_ = static_cast<std::size_t>(draw_chance(50) ? 200 : draw(32, 4'000));
        }
        const std::int64_t result = publication_->offer(use_.stream.next(length_));
        if (result > 0) {
            use_.stream.accepted(result);
            length_ = 0;
            ++offered;
            ++use_.messages;
        } else if (result != client::kAdminAction) {
            break;
        }
    }
    return offered;
}

bool LivePublisher::await_recorded() {
    while (can_go_on() && publication_->is_connected()) {
        const auto recorded =
            ask_for(archive().get_recording_position(use_.recording_id), "a position query");
        if (!recorded || *recorded < 0) return false;
        use_.recorded_position = *recorded;
        if (*recorded >= publication_->position()) return true;
        pass(50'000'000);
    }
    return false;
}

/// In good order, or leaving everything as it is.
void LivePublisher::end() {
    if (!can_go_on()) return;
    if (draw_chance(40) && !await_recorded()) return;
    if (draw_chance(30))
        ask(archive().stop_recording(subscription_id_), "a request to stop recording");
    if (draw_chance(30)) pass(draw(0, 500) * 1'000'000);
}

}  // namespace tern::sim
