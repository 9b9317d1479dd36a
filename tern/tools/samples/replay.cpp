#include "tern/tools/samples/replay.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "tern/archive/archive_counters.hpp"
#include "tern/base/append_format.hpp"
#include "tern/base/duration.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/random.hpp"
#include "tern/platform/socket_address.hpp"
#include "tern/tools/json.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::tools {
namespace {

constexpr std::int64_t kPortPatienceNs = 5 * kNanosPerSecond;

archive::RecordingDescriptor describe(const ReplayOptions& options, ArchiveSession& session) {
    auto descriptor = session.archive().list_recording(options.recording);
    if (!descriptor) {
        throw Error(fmt::format(
            "the archive has no recording {}; `tern replay --list` lists its recordings",
            options.recording));
    }
    return *descriptor;
}

std::int64_t start_replay(const ReplayOptions& options, ArchiveSession& session,
                          std::string_view channel) {
    archive::ReplayParams params;
    if (options.from) params.position = *options.from;
    if (options.length) params.length = *options.length;
    return session.archive().start_replay(options.recording, channel, options.stream, params);
}

/// The channel with the port that the subscription has got.
std::string bound_channel(const Subscriber& subscriber, SampleSession& sample) {
    const std::int64_t deadline_ns = sample.now_ns() + kPortPatienceNs;
    while (true) {
        if (auto channel = subscriber.subscription().try_resolve_channel_endpoint_port()) {
            return *channel;
        }
        if (sample.now_ns() > deadline_ns || !sample.is_running()) {
            throw TimeoutError("timed out waiting for the replay channel to be assigned a port");
        }
        sample.idle(0);
    }
}

/// By default, a replay arrives at the address of the archive's responses, on a port of its own.
std::string receiving_channel(const ReplayOptions& options, const ArchiveSession& session) {
    if (!options.via.empty()) return options.via;
    if (session.is_ipc()) return "aeron:ipc";
    std::optional<std::string> endpoint;
    if (!options.archive.response_channel.empty()) {
        const auto response = wire::ChannelUri::parse(options.archive.response_channel);
        endpoint = response.get("endpoint").and_then(wire::replace_port_with_wildcard);
    }
    // A multicast group says nothing about this machine's address.
    const auto address = platform::SocketAddress::parse(endpoint.value_or(""));
    if (address && address->is_multicast()) endpoint.reset();
    return "aeron:udp?endpoint=" + endpoint.value_or("localhost:0");
}

/// Where a replay of a recording that does not grow ends; nullopt for one that does.
std::optional<std::int64_t> end_of(const ReplayOptions& options,
                                   const archive::RecordingDescriptor& recording,
                                   std::int64_t stop_position) {
    if (stop_position < 0) return std::nullopt;
    if (!options.length) return stop_position;
    const std::int64_t from = options.from.value_or(recording.start_position);
    return *options.length < stop_position - from ? from + *options.length : stop_position;
}

/// A replay that fails in the middle looks like one that has ended.
void check_end(const ReplayOptions& options, ArchiveSession& session,
               const archive::RecordingDescriptor& recording,
               std::optional<std::int64_t> position) {
    const auto stop = session.archive().get_stop_position(options.recording);
    (void)session.poll();  // It throws what the archive has reported meanwhile.
    const auto end = end_of(options, recording, stop);
    if (!end || !position || *position >= *end) return;
    throw Error(
        fmt::format("the replay ended at position {} instead of {}. Its subscriber has left, or "
                    "the archive's error log says why",
                    group_thousands(*position), group_thousands(*end)));
}

/// The counter with the position of the replay's publication, if the archive has the same driver.
std::optional<std::int32_t> find_position_counter(const memory::CountersReader& counters,
                                                  const ReplayOptions& options,
                                                  std::int32_t session_id) {
    std::optional<std::int32_t> found;
    counters.for_each([&](std::int32_t id) {
        if (counters.type_id(id) != memory::counter_type::kPublisherPosition) return;
        const auto key = memory::parse_stream_key(counters.key(id));
        if (key && key->session_id == session_id && key->stream_id == options.stream) found = id;
    });
    return found;
}

/// Waits until the replay's publication has gone, or for the stop signal. Returns its position, or
/// nothing if the driver no longer has it.
std::optional<std::int64_t> await_replay(ArchiveSession& session, std::int32_t counter,
                                         std::int64_t registration_id) {
    SampleSession& sample = session.sample();
    const auto& counters = sample.aeron().counters_reader();
    while (sample.is_running() &&
           counters.find(memory::counter_type::kPublisherPosition, registration_id) == counter)
        sample.idle(session.poll());
    // A freed counter keeps its last value until the driver reuses it.
    const std::int64_t position = counters.value(counter);
    if (counters.registration_id(counter) != registration_id) return std::nullopt;
    return position;
}

}  // namespace

std::vector<ListedRecording> list_recordings(archive::ArchiveClient& archive) {
    std::vector<ListedRecording> recordings;
    (void)archive.list_recordings(0, INT32_MAX, [&](const archive::RecordingDescriptor& found) {
        recordings.push_back({found, found.stop_position});
    });
    for (ListedRecording& recording : recordings) {
        if (recording.descriptor.stop_position >= 0) continue;
        recording.end = archive.get_max_recorded_position(recording.descriptor.recording_id);
    }
    return recordings;
}

std::string recordings_text(const std::vector<ListedRecording>& recordings) {
    if (recordings.empty()) return "The archive has no recordings; `tern record` makes one\n";
    std::string text =
        fmt::format("{:>6}  {:>18}  {:>18}  {:>9}  {:>11}  {:<19}  {}\n", "id", "from position",
                    "to position", "stream", "session", "started", "channel");
    for (const auto& [descriptor, end] : recordings) {
        append_format(
            text, "{:>6}  {:>18}  {:>18}  {:>9}  {:>11}  {}  {}{}\n", descriptor.recording_id,
            group_thousands(descriptor.start_position), group_thousands(end), descriptor.stream_id,
            descriptor.session_id, format_date_time(descriptor.start_timestamp_ms),
            printable(descriptor.stripped_channel), descriptor.stop_position < 0 ? "  (live)" : "");
    }
    return text;
}

nlohmann::ordered_json recordings_json(const std::vector<ListedRecording>& recordings) {
    auto list = nlohmann::ordered_json::array();
    for (const auto& [descriptor, end] : recordings) {
        list.push_back({{"recording_id", descriptor.recording_id},
                        {"start_position", descriptor.start_position},
                        {"end_position", end},
                        {"is_live", descriptor.stop_position < 0},
                        {"start_timestamp_ms", descriptor.start_timestamp_ms},
                        {"stop_timestamp_ms", descriptor.stop_timestamp_ms},
                        {"session_id", descriptor.session_id},
                        {"stream_id", descriptor.stream_id},
                        {"channel", descriptor.original_channel},
                        {"stripped_channel", descriptor.stripped_channel},
                        {"source_identity", descriptor.source_identity},
                        {"initial_term_id", descriptor.initial_term_id},
                        {"segment_file_length", descriptor.segment_file_length},
                        {"term_buffer_length", descriptor.term_buffer_length},
                        {"mtu_length", descriptor.mtu_length}});
    }
    return {{"recordings", std::move(list)}};
}

void replay_here(const ReplayOptions& options, ArchiveSession& session) {
    const auto recording = describe(options, session);
    SampleSession& sample = session.sample();
    SubscribeOptions subscribe;
    subscribe.sample = options.archive.sample;
    subscribe.stream = options.stream;
    subscribe.until_end = true;
    subscribe.print = options.print;
    subscribe.verify = options.verify;
    subscribe.channel = receiving_channel(options, session);
    // A session of its own, so that nothing else on the channel is taken for the replay.
    const auto session_id = static_cast<std::int32_t>(platform::posix::PosixRandom{}.next_u64());
    subscribe.channel = wire::add_session_id(subscribe.channel, session_id);
    Subscriber subscriber(subscribe, sample);
    const auto replay_id = start_replay(options, session, bound_channel(subscriber, sample));
    while (sample.is_running() && !subscriber.is_done()) {
        sample.idle(subscriber.step() + session.poll());
    }
    sample.check_driver();
    if (subscriber.is_done()) {
        tell_received(subscribe, subscriber);
        check_end(options, session, recording, subscriber.position());
        return;
    }
    session.archive().stop_replay(replay_id);
    tell_received(subscribe, subscriber);
}

void replay_to(const ReplayOptions& options, ArchiveSession& session) {
    const auto recording = describe(options, session);
    SampleSession& sample = session.sample();
    const auto replay_id = start_replay(options, session, options.to);
    const auto session_id = static_cast<std::int32_t>(replay_id);
    const std::string channel = wire::add_session_id(options.to, session_id);
    const auto& counters = sample.aeron().counters_reader();
    const auto counter = find_position_counter(counters, options, session_id);
    const std::int64_t registration_id = counter ? counters.registration_id(*counter) : 0;
    sample.note("Replaying recording {} to {} on stream id {} session id {}", options.recording,
                options.to, options.stream, session_id);
    sample.note("  tern subscribe -c '{}' -s {}", channel, options.stream);
    std::optional<std::int64_t> position;
    if (counter) {
        position = await_replay(session, *counter, registration_id);
    } else if (!archive::has_archive_counters(counters, session.archive().archive_id())) {
        sample.note(
            "The archive uses another driver, so the end of the replay cannot be detected; stop "
            "this command with SIGINT");
        while (sample.is_running()) sample.idle(session.poll());
    }
    sample.check_driver();
    const bool has_ended = sample.is_running();
    if (has_ended) {
        check_end(options, session, recording, position);
    } else {
        session.archive().stop_replay(replay_id);
    }
    if (options.archive.sample.json) {
        say("{}", to_line({{"type", "summary"},
                           {"recording_id", options.recording},
                           {"session_id", session_id},
                           {"position", position ? nlohmann::ordered_json(*position) : nullptr},
                           {"has_ended", has_ended}}));
    } else {
        say("Replay {} at {}", has_ended ? "ended" : "stopped",
            position ? "position " + group_thousands(*position) : "an unknown position");
    }
}

}  // namespace tern::tools
