#include "lab/sim/actors/archive_script.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "lab/sim/checkers/recording_checker.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/client/image.hpp"
#include "tern/client/subscription.hpp"
#include "tern/wire/archive_schema.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::sim {
namespace {

using archive::RecordingDescriptor;

constexpr std::int32_t kInitialTermId = 7;
constexpr std::int64_t kScriptPatienceNs = 30'000'000'000;
constexpr std::size_t kMessageLength = 1'000;  ///< 62 of them and a shortest one fill a term
constexpr int kMessagesInATerm = 62;
constexpr const char* kChannel = "aeron:ipc?term-length=64k";
constexpr auto kDeletedSignal = static_cast<std::int32_t>(wire::archive::RecordingSignal::deleted);

constexpr std::int32_t kFirstStream = 1;
constexpr std::int32_t kMigratedStream = 2;
constexpr std::int32_t kLiveStream = 3;
constexpr std::int32_t kAuditStream = 4;

std::shared_ptr<StreamWriter> new_writer(std::int32_t stream_id) {
    return std::make_shared<StreamWriter>(static_cast<std::uint64_t>(stream_id), 1);
}

}  // namespace

// What both do ----------------------------------------------------------------------------------

std::int64_t ScriptUser::must(std::int64_t correlation_id, std::string_view what) {
    const auto outcome = ask(correlation_id, what);
    if (outcome && outcome->ok()) return outcome->relevant_id;
    if (outcome && can_go_on()) found(fmt::format("{} was refused: {}", what, outcome->message));
    throw Error(fmt::format("no successful response to {}", what));
}

void ScriptUser::must_await(std::string_view what, const std::function<bool()>& is_so) {
    if (await(kScriptPatienceNs, is_so)) return;
    if (can_go_on()) found(fmt::format("timed out waiting for {}", what));
    throw Error(fmt::format("gave up waiting for {}", what));
}

void ScriptUser::publish_on(Live& live, const std::string& channel) {
    live.publication = publish(channel, live.recording->stream_id);
    if (!live.publication) throw Error("could not add a publication");
}

ScriptUser::Live ScriptUser::begin(std::int32_t stream_id, std::int64_t position,
                                   std::shared_ptr<StreamWriter> writer) {
    book_.recordings.push_back(std::make_unique<ScriptedRecording>());
    Live live{.recording = book_.recordings.back().get(), .publication = nullptr};
    auto& recording = *live.recording;
    recording.stream_id = stream_id;
    recording.writer = std::move(writer);
    recording.extents = {{position, -1}};
    recording.acknowledged = position;
    auto uri = wire::ChannelUri::parse(kChannel);
    uri.put_initial_position(position, kInitialTermId, kTermLength);
    publish_on(live, uri.to_string());
    const auto session = live.publication->session_id();
    recording.channels = {wire::add_session_id(kChannel, session)};
    live.subscription_id = must(archive().start_recording(recording.channels.front(), stream_id,
                                                          archive::SourceLocation::local, false),
                                "a request to start recording");
    must_await("the recorder to connect", [&] { return live.publication->is_connected(); });
    while (recording.id < 0) {
        recording.id =
            must(archive().find_last_matching_recording(0, "aeron:ipc", stream_id, session),
                 "a request to find the recording");
        pass(1'000'000);
    }
    recording.may_be_gone = false;
    return live;
}

ScriptUser::Live ScriptUser::extend(ScriptedRecording& recording) {
    Live live{.recording = &recording, .publication = nullptr};
    const std::int64_t from = recording.extents.front().stop;
    auto uri = wire::ChannelUri::parse(kChannel);
    uri.put_initial_position(from, kInitialTermId, kTermLength);
    publish_on(live, uri.to_string());
    recording.writer = std::make_shared<StreamWriter>(*recording.writer);
    recording.writer->cut(from);
    recording.acknowledged = from;
    recording.extents.front().stop = -1;
    live.subscription_id =
        must(archive().extend_recording(
                 recording.id, wire::add_session_id(kChannel, live.publication->session_id()),
                 recording.stream_id, archive::SourceLocation::local, false),
             "a request to extend a recording");
    must_await("the recorder to reconnect", [&] { return live.publication->is_connected(); });
    return live;
}

/// And sees that they are recorded.
void ScriptUser::send(Live& live, int messages, std::size_t length) {
    auto& recording = *live.recording;
    for (int i = 0; i < messages;) {
        const std::int64_t result = live.publication->offer(recording.writer->next(length));
        if (result > 0) {
            recording.writer->accepted(result);
            ++i;
        } else {
            recording.writer->reached(live.publication->position());
            step();
            if (!can_go_on()) throw Error("the archive has disconnected");
        }
    }
    const auto end = live.publication->position();
    std::int64_t position = -1;
    while (position < end) {
        position = must(archive().get_recording_position(recording.id), "a position query");
        recording.acknowledged = std::max(recording.acknowledged, position);
    }
}

void ScriptUser::stop(Live& live) {
    auto& recording = *live.recording;
    must(archive().stop_recording(live.subscription_id), "a request to stop recording");
    std::int64_t stop = -1;
    while (stop < 0) {
        stop = must(archive().get_stop_position(recording.id), "a stop position query");
    }
    if (stop != live.publication->position()) {
        found(fmt::format("recording {} stopped at {}, not at {}", recording.id, stop,
                          live.publication->position()));
    }
    recording.extents = {{recording.extents.front().start, stop}};
    live.publication->close();
    pass(20'000'000);
}

// The script ------------------------------------------------------------------------------------

void ArchiveScript::work() {
    if (book().is_through || !book().recordings.empty()) return;
    auto first = begin(kFirstStream, 0, new_writer(kFirstStream));
    auto& recording = *first.recording;
    send(first, 2 * kMessagesInATerm + 30, kMessageLength);
    stop(first);
    auto again = extend(recording);
    send(again, 10, kMessageLength);
    stop(again);
    truncate(recording, kMessagesInATerm + 40);
    again = extend(recording);
    send(again, 3, kMessageLength / 2);
    send(again, 60, kMessageLength / 2);
    stop(again);
    change_channel(recording,
                   fmt::format("aeron:ipc?alias={}|term-length=64k", std::string(300, 'x')));
    change_channel(recording, "aeron:ipc?alias=short");
    migrate_and_purge();
    move_starts(recording);
    auto last = begin(kLiveStream, 0, new_writer(kLiveStream));
    send(last, 5, kMessageLength);
    book().is_through = true;
    while (can_go_on()) step();
}

void ArchiveScript::on_signal(const archive::RecordingSignal& signal) {
    if (signal.signal == kDeletedSignal) deletions_.insert(signal.correlation_id);
}

void ArchiveScript::await_deletion(std::int64_t correlation_id) {
    must_await("the deletion of files", [&] { return deletions_.contains(correlation_id); });
}

void ArchiveScript::truncate(ScriptedRecording& recording, std::uint64_t message) {
    const auto position = recording.writer->end_of(message);
    const auto start = recording.extents.front().start;
    recording.extents.push_back({start, position});
    const auto request = archive().truncate_recording(recording.id, position);
    must(request, "a truncate request");
    recording.extents = {{start, position}};
    await_deletion(request);
}

void ArchiveScript::change_channel(ScriptedRecording& recording, const std::string& channel) {
    recording.channels.push_back(channel);
    must(archive().update_channel(recording.id, channel), "a request to update the channel");
    recording.channels = {channel};
}

void ArchiveScript::move_start(ScriptedRecording& recording, std::int64_t start,
                               std::int64_t correlation_id, std::string_view what) {
    const auto stop = recording.extents.front().stop;
    recording.extents.push_back({start, stop});
    must(correlation_id, what);
    recording.extents = {{start, stop}};
}

/// Two recordings, of which the second begins where the first ends, become one.
void ArchiveScript::migrate_and_purge() {
    auto live = begin(kMigratedStream, 0, new_writer(kMigratedStream));
    auto& from = *live.recording;
    for (int i = 0; i < 2; ++i) {
        send(live, kMessagesInATerm, kMessageLength);
        send(live, 1, kMinStreamMessageLength);
    }
    stop(live);
    const auto seam = from.extents.front().stop;
    live = begin(kMigratedStream, seam, std::make_shared<StreamWriter>(*from.writer));
    auto& to = *live.recording;
    send(live, 5, kMessageLength);
    stop(live);
    const auto end = to.extents.front().stop;
    from.extents.push_back({0, 0});
    to.extents.push_back({0, end});
    must(archive().migrate_segments(from.id, to.id), "a request to migrate segments");
    from.extents = {{0, 0}};
    to.extents = {{0, end}};
    from.may_be_gone = true;
    must(archive().purge_recording(from.id), "a purge request");
    from.must_be_gone = true;
    const auto request = archive().purge_segments(to.id, kTermLength);
    move_start(to, kTermLength, request, "a request to purge segments");
    await_deletion(request);
}

void ArchiveScript::move_starts(ScriptedRecording& recording) {
    move_start(recording, kTermLength, archive().detach_segments(recording.id, kTermLength),
               "a request to detach segments");
    move_start(recording, 0, archive().attach_segments(recording.id),
               "a request to attach segments");
    move_start(recording, kTermLength, archive().detach_segments(recording.id, kTermLength),
               "a second request to detach segments");
    const auto request = archive().delete_detached_segments(recording.id);
    must(request, "a request to delete detached segments");
    await_deletion(request);
}

// The audit -------------------------------------------------------------------------------------

void ArchiveScriptAuditor::work() {
    if (is_done_) return;
    if (!has_looked_) return look();
    check_all();
    auto live = begin(kAuditStream, 0, new_writer(kAuditStream));
    send(live, 3, kMessageLength);
    stop(live);
    replay(*live.recording);
    is_done_ = true;
}

/// And extends them, by messages as long as the script's, so that what is new could join what was
/// cut off before.
void ArchiveScriptAuditor::look() {
    std::vector<Live> lives;
    for (auto* recording : check_all()) {
        if (!is_extending_) continue;
        lives.push_back(extend(*recording));
        send(lives.back(), 3, kMessageLength);
    }
    has_looked_ = true;
    while (can_go_on()) step();
}

/// Returns those that there are.
std::vector<ScriptedRecording*> ArchiveScriptAuditor::check_all() {
    std::vector<RecordingDescriptor> listed;
    must(archive().list_recordings(0, 100,
                                   [&](const RecordingDescriptor& d) { listed.push_back(d); }),
         "a request to list recordings");
    std::vector<ScriptedRecording*> present;
    for (const auto& descriptor : listed) {
        auto* recording = match(descriptor);
        if (recording == nullptr) {
            found(
                fmt::format("recording {} of stream {} from {} on {} was not created by the script",
                            descriptor.recording_id, descriptor.stream_id,
                            descriptor.start_position, descriptor.original_channel));
            continue;
        }
        present.push_back(recording);
        check(*recording, descriptor);
        if (recording->must_be_gone)
            found(fmt::format("recording {} is listed although it was purged", recording->id));
        if (are_bytes_sure_) replay(*recording);
    }
    for (const auto& recording : book().recordings) {
        const bool is_listed = std::ranges::find(present, recording.get()) != present.end();
        if (is_listed || recording->may_be_gone) continue;
        found(fmt::format("recording {} is not listed", recording->id));
    }
    return present;
}

/// One that was begun, and whose number nobody was told, is known by its stream.
ScriptedRecording* ArchiveScriptAuditor::match(const RecordingDescriptor& descriptor) {
    for (const auto& recording : book().recordings) {
        if (recording->id == descriptor.recording_id) return recording.get();
    }
    for (const auto& recording : book().recordings) {
        if (recording->id >= 0 || recording->stream_id != descriptor.stream_id ||
            recording->extents.front().start != descriptor.start_position) {
            continue;
        }
        recording->id = descriptor.recording_id;
        return recording.get();
    }
    return nullptr;
}

void ArchiveScriptAuditor::check(ScriptedRecording& recording,
                                 const RecordingDescriptor& descriptor) {
    const auto& writer = *recording.writer;
    if (std::ranges::find(recording.channels, descriptor.original_channel) ==
        recording.channels.end()) {
        found(fmt::format("recording {} has the unexpected channel '{}'", recording.id,
                          descriptor.original_channel));
    }
    const bool is_one = std::ranges::any_of(recording.extents, [&](const Extent& extent) {
        if (extent.start != descriptor.start_position) return false;
        if (extent.stop >= 0) return extent.stop == descriptor.stop_position;
        const auto least = are_bytes_sure_ ? recording.acknowledged : extent.start;
        return descriptor.stop_position >= least &&
               descriptor.stop_position <= std::max(writer.reached(), recording.acknowledged);
    });
    if (!is_one) {
        const auto& extent = recording.extents.back();
        found(fmt::format(
            "recording {} spans {} to {}, but last spanned {} to {} ({} acknowledged, {} sent)",
            recording.id, descriptor.start_position, descriptor.stop_position, extent.start,
            extent.stop, recording.acknowledged, writer.reached()));
    }
    recording.extents = {{descriptor.start_position, descriptor.stop_position}};
}

void ArchiveScriptAuditor::replay(const ScriptedRecording& recording) {
    const auto [start, stop] = recording.extents.front();
    if (start == stop) return;
    const auto stream_id = next_replay_stream_++;
    const auto subscription = subscribe("aeron:ipc", stream_id);
    if (!subscription) throw Error("could not add a subscription");
    must(archive().start_replay(recording.id, "aeron:ipc", stream_id, {.position = start}),
         "a replay request");
    must_await("the replay", [&] { return subscription->image_count() > 0; });
    const auto image = subscription->image_at(0);
    const RecordingChecker known(recording.writer, recording.id, start);
    ReplayChecker checker(known, start, kTermLength);
    client::ImageFragmentAssembler<> assembler(
        [&](ConstBytes message, const client::Header& header) {
            if (is_alive()) found(checker.replayed(message, header.position()));
        });
    std::int64_t position = start;
    must_await(fmt::format("the replay of {} to {}", recording.id, stop), [&] {
        if (image->is_closed()) return true;
        image->poll(assembler, 100);
        position = std::max(position, image->position());
        return image->is_end_of_stream();
    });
    if (position != stop) {
        found(fmt::format("the replay of {} from {} ended at {}, not at {}", recording.id, start,
                          position, stop));
    }
    found(checker.finished(position));
}

}  // namespace tern::sim
