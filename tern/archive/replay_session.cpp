#include "tern/archive/replay_session.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/archive/archive_events.hpp"
#include "tern/archive/damage_report.hpp"
#include "tern/archive/error_codes.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/client/exclusive_publication.hpp"
#include "tern/client/offer_result.hpp"
#include "tern/logbuffer/position.hpp"

namespace tern::archive {
namespace {

/// For a shorter block, the system call costs more than the page faults that it saves.
constexpr std::int64_t kMinPrefaultLength = 64 << 10;

/// Upstream's waits for its subscriber in INIT.
std::string_view name_of(ReplaySession::State state) {
    switch (state) {
        case ReplaySession::State::init:
        case ReplaySession::State::await_connected:
            return "INIT";
        case ReplaySession::State::replay:
            return "REPLAY";
        case ReplaySession::State::done:
            break;
    }
    return "DONE";
}

std::int64_t saturating_add(std::int64_t position, std::int64_t length) {
    return length > INT64_MAX - position ? INT64_MAX : position + length;
}

}  // namespace

ReplaySession::ReplaySession(Spec spec, platform::Platform platform)
    : spec_(std::move(spec)),
      platform_(platform),
      reader_(platform_.storage, spec_.archive_directory, spec_.recording, spec_.start_position,
              spec_.checksum, spec_.checksum_ranges),
      deadline_ns_(platform_.clock.nano_time() + spec_.connect_timeout_ns),
      limit_(saturating_add(spec_.start_position, spec_.length)),
      stop_(spec_.start_position),
      segment_base_(reader_.segment_base()) {}

void ReplaySession::enter(State next, std::string_view reason) {
    if (spec_.archive_events != nullptr) {
        spec_.archive_events->on_change(
            ArchiveEvent::replay_session_state_change, name_of(state_), name_of(next), reason, [&] {
                return fmt::format(
                    "replaySessionId={} replayId={} sessionId={} recordingId={} position={}",
                    spec_.replay_session_id, spec_.replay_session_id >> 32,
                    static_cast<std::int32_t>(spec_.replay_session_id),
                    spec_.recording.recording_id, reader_.position());
            });
    }
    state_ = next;
}

int ReplaySession::do_work(std::int32_t io_length, IoStatistics& statistics) {
    if (state_ == State::done) return 0;
    if (stop_requested_.load(std::memory_order_acquire)) {
        end(true, "replay aborted");
        return 1;
    }
    try {
        switch (state_) {
            case State::init:
                return init();
            case State::await_connected:
                return await_connected();
            case State::replay:
                return replay(io_length, statistics);
            case State::done:
                return 0;
        }
    } catch (const std::exception& error) {
        fail(error.what(), error_code::kGeneric);
        return 1;
    }
    return 0;
}

int ReplaySession::init() {
    if (!reader_.open()) {
        if (platform_.clock.nano_time() <= deadline_ns_) return 0;
        fail("recording segment file not created", error_code::kGeneric);
        return 1;
    }
    refresh_limits();
    const bool at_an_end =
        spec_.start_position == spec_.recording.start_position || spec_.start_position == stop_;
    if (!at_an_end && !reader_.is_at_frame()) {
        fail("replayPosition=" + reader_.describe_position() + " does not point to a valid frame",
             error_code::kInvalidPosition);
        return 1;
    }
    started_.store(true, std::memory_order_release);
    enter(State::await_connected, "");
    return 1;
}

int ReplaySession::await_connected() {
    if (spec_.publication->is_connected()) {
        enter(State::replay, "");
        return 1;
    }
    if (platform_.clock.nano_time() <= deadline_ns_) return 0;
    fail(fmt::format("no connection established for replayChannel={}, replayStreamId={}",
                     spec_.replay_channel, spec_.replay_stream_id),
         error_code::kGeneric);
    return 1;
}

/// What may be read, and whether more can ever come (ARC-6.3).
void ReplaySession::refresh_limits() {
    bool final = true;
    std::int64_t written = spec_.recording.stop_position;
    if (spec_.recorded) {
        final = spec_.recorded->ended();
        written = spec_.recorded->position();
    }
    stop_ = written;
    if (spec_.bound) {
        const ReplayBound bound = spec_.bound();
        stop_ = planted(Fault::replay_bound_ignored) ? written : std::min(written, bound.position);
        if (bound.gone) limit_ = std::min(limit_, bound.position);
        // A live recording may still have to come to a bound that is gone.
        final =
            bound.gone ? final || bound.position <= written : final && bound.position >= written;
    }
    stop_is_final_ = final;
    if (final) limit_ = std::min(limit_, stop_);
}

int ReplaySession::replay(std::int32_t io_length, IoStatistics& statistics) {
    if (!spec_.publication->is_connected()) {
        end(true, "publication is not connected");
        return 1;
    }
    // A bound is followed all the time: once its counter is freed, another may take the slot.
    if (!stop_is_final_ && (spec_.bound || reader_.position() >= stop_)) refresh_limits();
    if (reader_.position() >= limit_) {
        end(false, "limit reached");
        return 1;
    }
    if (reader_.position() >= stop_) return 0;
    Bytes space;  // in the log: what is read goes there at once
    const std::int64_t status = spec_.publication->begin_block(space);
    if (status < 0) return on_refused(status);

    if (spec_.file_io_max_length > 0) io_length = std::min(io_length, spec_.file_io_max_length);
    const auto most = static_cast<std::size_t>(io_length) & ~std::size_t{wire::kFrameAlignment - 1};
    const auto before = platform_.clock.nano_time();
    space = space.first(std::min(space.size(), most));
    const auto length = std::min(std::ssize(space), stop_ - reader_.position());
    const bool is_log_new =
        reader_.position() - spec_.start_position <
        std::int64_t{logbuffer::kPartitionCount} * spec_.recording.term_buffer_length;
    if (is_log_new && length >= kMinPrefaultLength) {
        spec_.publication->prefault(space.first(static_cast<std::size_t>(length)));
    }
    const auto block = reader_.read(space, stop_, limit_, spec_.publication->session_id(),
                                    spec_.publication->stream_id());
    if (!block) {
        fail(block.error(), error_code::kGeneric, advice_on(block.error()));
        return 1;
    }
    segment_base_.store(reader_.segment_base(), std::memory_order_release);
    if (block->empty()) {
        // The stop lies within a frame: the end, unless it has just moved.
        const std::int64_t before_stop = stop_;
        refresh_limits();
        if (stop_is_final_ && stop_ == before_stop) end(false, "limit reached");
        return 0;
    }
    statistics.add(std::ssize(block->frames), platform_.clock.nano_time() - before);
    return offer(*block);
}

int ReplaySession::on_refused(std::int64_t status) {
    if (status == client::kPublicationClosed || status == client::kNotConnected) {
        end(true, "stream closed before replay complete");
    }
    if (status == client::kMaxPositionExceeded) {
        fail("replay publication is at its maximum position", error_code::kGeneric);
    }
    return 0;
}

int ReplaySession::offer(const RecordingReader::Block& block) {
    auto& publication = *spec_.publication;
    if (!block.frames.empty()) {
        const auto length = std::ssize(block.frames);
        const auto result = publication.commit_block(block.head, static_cast<std::int32_t>(length));
        if (result < 0) return on_refused(result);
        reader_.advance(length);
    }
    if (block.padding_length > 0) {
        const auto aligned = aligned_frame_length(block.padding_length);
        const auto payload = static_cast<std::int32_t>(aligned) - wire::kDataHeaderLength;
        const auto result = publication.append_padding(payload);
        if (result < 0) {
            on_refused(result);
        } else {
            reader_.advance(aligned);
        }
    }
    if (state_ == State::replay && reader_.position() >= limit_) end(false, "limit reached");
    return 1;
}

void ReplaySession::end(bool revoke, std::string_view reason) {
    revoke_ = revoke || planted(Fault::finished_replay_revoked);
    enter(State::done, reason);
    reader_.close();
}

void ReplaySession::finish() noexcept {
    reader_.close();
    state_ = State::done;
}

std::string ReplaySession::advice_on(std::string_view read_error) const {
    const auto path = platform::join_path(spec_.archive_directory, reader_.segment_name());
    if (reader_.is_checksummed()) return damage_advice(path);
    if (!reports_damage(read_error)) return {};
    return std::string(kUncheckedFrameAdvice) + damage_advice(path);
}

/// Whoever asked it to stop may have cut off, meanwhile, what it was about to read: no failure
/// then.
void ReplaySession::fail(const std::string& text, std::int32_t code, std::string_view advice) {
    if (stop_requested_.load(std::memory_order_acquire)) return end(true, "replay aborted");
    error_ = fmt::format("{}, recordingId={}, replaySessionId={}, segmentFile={}{}", text,
                         spec_.recording.recording_id, spec_.replay_session_id,
                         reader_.segment_name(), advice);
    error_code_ = code;
    if (spec_.archive_events != nullptr) {
        spec_.archive_events->tell(ArchiveEvent::replay_session_error, [&] {
            return fmt::format("sessionId={} recordingId={} errorMessage={}",
                               spec_.replay_session_id, spec_.recording.recording_id, error_);
        });
    }
    end(true, text);
}

}  // namespace tern::archive
