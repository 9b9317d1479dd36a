#include "tern/cluster/event_relay.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/planted_fault.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/wire/channel_uri_builder.hpp"

namespace tern::cluster {
namespace {

constexpr std::string_view kRelayChannel = "aeron:ipc?alias=tern-events";
constexpr std::int64_t kRelayTimeoutNs = 60 * kNanosPerSecond;

std::string recorded_channel(const client::ExclusivePublication& publication) {
    return fmt::format("{}|session-id={}", kRelayChannel, publication.session_id());
}

}  // namespace

EventRelay::EventRelay(ExactlyOnceClient& cluster, archive::ArchiveClient& archive,
                       RelayOptions options, platform::Clock& clock, ClusterClient::Idle idle)
    : cluster_(cluster),
      archive_(archive),
      options_(std::move(options)),
      clock_(clock),
      idle_(std::move(idle)) {
    if (const auto recording = find_recording()) {
        resume(*recording);
    } else {
        publication_ = archive.aeron().add_exclusive_publication(
            fmt::format("{}|term-length={}", kRelayChannel, options_.term_length), kStreamId);
        archive.start_recording(recorded_channel(*publication_), kStreamId,
                                archive::SourceLocation::local, true);
    }
    await("start the recording", [&] {
        const auto recording = find_recording();
        if (recording) recording_id_ = recording->recording_id;
        return recording && recording->stop_position < 0 &&
               recording->session_id == publication_->session_id();
    });
}

std::optional<archive::RecordingDescriptor> EventRelay::find_recording() {
    std::optional<archive::RecordingDescriptor> found;
    archive_.list_recordings_for_uri(0, 1, kRelayChannel, kStreamId,
                                     [&](const auto& recording) { found = recording; });
    return found;
}

void EventRelay::resume(archive::RecordingDescriptor recording) {
    const std::int64_t id = recording.recording_id;
    archive_.try_stop_recording_by_identity(id);
    await("stop the recording",
          [&] { return (recording.stop_position = archive_.get_stop_position(id)) >= 0; });
    std::int64_t end = find_event(recording, UINT64_MAX);
    if (!recorded_ && recording.start_position > 0) {
        throw Error(
            "the relay cannot resume, because its last event has been purged from the recording: "
            "start it with an empty data directory");
    }
    if (options_.resume_after && recorded_ && is_other_history(*recorded_))
        end = rewind(recording, *options_.resume_after);
    if (end < recording.stop_position) archive_.truncate_recording(id, end);
    publication_ = archive_.aeron().add_exclusive_publication(
        wire::ChannelUriBuilder(kRelayChannel)
            .initial_position(end, recording.initial_term_id, recording.term_buffer_length)
            .mtu(recording.mtu_length)
            .build(),
        kStreamId);
    archive_.extend_recording(id, recorded_channel(*publication_), kStreamId,
                              archive::SourceLocation::local, true);
}

bool EventRelay::is_other_history(EventCursor cursor) {
    try {
        cluster_.read_events(cursor, 0);
        return false;
    } catch (const QueryError& error) {
        if (error.status() != QueryStatus::other_history) throw;
        return true;
    }
}

/// Returns the position after that event. Both the cluster and the recording must have it.
std::int64_t EventRelay::rewind(const archive::RecordingDescriptor& recording, EventCursor cursor) {
    const EventCursor last = this->cursor();
    cluster_.read_events(cursor, 0);
    const std::int64_t end = find_event(recording, cursor.sequence);
    if (this->cursor() != cursor) {
        throw Error(fmt::format(
            "the relay cannot resume after {}, because its recording does not hold that event. "
            "Check the cursor, or start the relay with an empty data directory",
            cursor.to_string()));
    }
    options_.on_warning(
        fmt::format("removing events {} to {} from the recording, because the cluster has "
                    "discarded them. Readers of the recording must go back to its position {}",
                    cursor.sequence + 1, last.sequence, end));
    return end;
}

/// Finds the last event up to that sequence, and returns the position at which it ends. No message
/// spans two terms, so the search can go back one term at a time.
std::int64_t EventRelay::find_event(const archive::RecordingDescriptor& recording,
                                    std::uint64_t max_sequence) {
    constexpr int kFragmentLimit = 4096;
    const std::int64_t term_length = recording.term_buffer_length;
    std::int64_t event_end = recording.start_position;
    recorded_.reset();
    client::FragmentAssembler<> assembler([&](ConstBytes message, const client::Header& header) {
        const auto cursor = load<EventHeader>(take_event_record(message).data()).cursor;
        if (cursor.sequence > max_sequence) return;
        recorded_ = cursor;
        event_end = header.position();
    });
    for (std::int64_t end = recording.stop_position;
         !recorded_ && end > recording.start_position;) {
        const auto begin =
            std::max(recording.start_position, (end - 1) / term_length * term_length);
        const auto replay = archive_.replay(recording.recording_id, "aeron:ipc", kStreamId + 1,
                                            {.position = begin, .length = end - begin});
        await("replay the recording's last events", [&] {
            replay->poll(assembler, kFragmentLimit);
            return replay->image_count() > 0 && replay->image_at(0)->position() == end;
        });
        end = begin;
    }
    return event_end;
}

/// Only operators may add a consumer, so the relay asks only if it must. A recording from another
/// cluster must not leave a consumer behind, which would hold back events for ever.
void EventRelay::join() {
    const EventStatus status = cluster_.event_status();
    const auto known = std::ranges::find(status.consumers, options_.consumer, &EventConsumer::name);
    const auto start = recorded_ ? recorded_ : options_.resume_after;
    if (known == status.consumers.end()) {
        if (start) cluster_.read_events(start, 0);
        has_added_consumer_ = true;
        cluster_.add_consumer(options_.consumer);
    } else if (!start && !has_added_consumer_ && known->cursor.sequence > 0 &&
               status.oldest.sequence > 0 && !planted(Fault::relay_hides_gap)) {
        throw Error(fmt::format(
            "the relay's recording is empty, but consumer {} is at event {}, and the cluster has "
            "dropped the events up to {}. Check that the relay's volume is mounted. To begin a new "
            "recording without those events, pass --resume-after {}",
            options_.consumer, known->cursor.sequence, status.oldest.sequence,
            status.oldest.to_string()));
    }
    if (!recorded_) choose_start();
    has_joined_ = true;
}

void EventRelay::choose_start() {
    const EventCursor start =
        options_.resume_after ? *options_.resume_after : cluster_.event_status().oldest;
    recorded_ = start;
    if (start.sequence == 0) return;
    options_.on_warning(fmt::format("the new recording begins at event {}, and lacks all before it",
                                    start.sequence + 1));
}

void EventRelay::copy_batch() {
    if (!has_joined_) join();
    archive_.check_for_error_response();
    const auto batch = cluster_.read(
        {.kind = QueryKind::events, .after = recorded_, .max_bytes = kMaxEventBatchBytes});
    std::int64_t end = 0;
    for (ConstBytes rest = as_bytes(batch.reply); !rest.empty();) {
        const ConstBytes event = take_event_record(rest);
        await("accept an event", [&] { return (end = publication_->offer(event)) > 0; });
    }
    if (end > 0) {
        await("sync the events",
              [&] { return archive_.get_recording_position(recording_id_) >= end; });
        recorded_ = batch.cursor;
    }
    if (acknowledged_ == cursor()) return;
    cluster_.acknowledge(options_.consumer, cursor());
    acknowledged_ = cursor();
}

void EventRelay::await(std::string_view what, const std::function<bool()>& condition) {
    for (const std::int64_t begin_ns = clock_.nano_time(); !condition();) {
        archive_.check_for_error_response();
        if (clock_.nano_time() - begin_ns > kRelayTimeoutNs)
            throw Error(
                fmt::format("the archive did not {} within a minute: check its disk", what));
        idle_(cluster_.poll());
    }
}

}  // namespace tern::cluster
