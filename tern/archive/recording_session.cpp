#include "tern/archive/recording_session.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/archive/archive_events.hpp"
#include "tern/archive/error_codes.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/archive/recording_events.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/client/counter.hpp"
#include "tern/client/image.hpp"

namespace tern::archive {
namespace {

std::string_view name_of(RecordingSession::State state) {
    switch (state) {
        case RecordingSession::State::init:
            return "INIT";
        case RecordingSession::State::recording:
            return "RECORDING";
        case RecordingSession::State::inactive:
            return "INACTIVE";
        case RecordingSession::State::stopped:
            break;
    }
    return "STOPPED";
}

}  // namespace

RecordingSession::RecordingSession(Spec spec, std::shared_ptr<RecordedPosition> recorded,
                                   platform::Platform platform)
    : spec_(std::move(spec)),
      platform_(platform),
      writer_(spec_.writer, platform_.storage),
      recorded_(std::move(recorded)),
      reported_position_(spec_.writer.position),
      max_block_length_(
          std::min(spec_.writer.max_block_length, spec_.writer.geometry.term_length)) {}

void RecordingSession::enter(State next, std::string_view reason) {
    if (spec_.archive_events != nullptr) {
        spec_.archive_events->on_change(ArchiveEvent::recording_session_state_change,
                                        name_of(state_), name_of(next), reason, [&] {
                                            return fmt::format("recordingId={} position={}",
                                                               spec_.recording_id,
                                                               writer_.position());
                                        });
    }
    state_ = next;
}

int RecordingSession::do_work(IoStatistics& statistics) {
    if (worker_ && worker_->is_busy()) return 0;
    if (!write_) return step(statistics);
    if (writer_.is_writing_directly()) return 0;
    finish_direct_write();
    complete_write(statistics);
    return 1 + step(statistics);
}

int RecordingSession::step(IoStatistics& statistics) {
    if (stop_requested_.load(std::memory_order_acquire) && state_ < State::inactive) {
        enter(State::inactive, "stop requested");
    }
    switch (state_) {
        case State::init:
            return init();
        case State::recording:
            return record(statistics);
        case State::inactive:
            return deactivate();
        case State::stopped:
            return 0;
    }
    return 0;
}

int RecordingSession::init() {
    try {
        writer_.open();
        if (spec_.writes_in_background) {
            worker_ =
                platform_.storage.make_worker("archive-writer", [this] { write_in_background(); });
        }
    } catch (const std::exception& error) {
        fail(error);
        enter(State::stopped, error_);
        return 1;
    }
    if (spec_.events != nullptr) {
        spec_.events->started(spec_.recording_id, join_position(), spec_.image->session_id(),
                              spec_.image->stream_id(), spec_.original_channel,
                              spec_.image->source_identity());
    }
    enter(State::recording, "");
    return 1;
}

int RecordingSession::record(IoStatistics& statistics) {
    // Before the poll: bytes that arrive between the two are found by the next one.
    const bool ended = spec_.image->is_closed() || spec_.image->is_end_of_stream();
    std::int32_t length = 0;
    try {
        length = spec_.image->block_poll(
            [&](ConstBytes frames, std::int32_t, std::int32_t) {
                if (planted(Fault::position_told_before_write)) {
                    spec_.position_counter->set(writer_.position() + std::ssize(frames));
                }
                if (worker_) return start_write(frames);
                const auto before = platform_.clock.nano_time();
                const auto bytes = write_block(frames);
                statistics.add(bytes, platform_.clock.nano_time() - before);
            },
            max_block_length_);
    } catch (const std::exception& error) {
        if (planted(Fault::write_error_swallowed)) return 1;
        fail(error);
        enter(State::inactive, error_);
        return 1;
    }
    if (write_) return 1;
    if (length > 0) {
        publish_position();
    } else if (ended && !planted(Fault::recording_outlives_image)) {
        enter(State::inactive, "image ended");
    }
    report_progress();
    return length > 0 || ended ? 1 : 0;
}

void RecordingSession::start_write(ConstBytes frames) {
    writer_.stage(frames);
    if (planted(Fault::background_write_not_awaited)) {
        spec_.position_counter->set(writer_.position() + std::ssize(frames));
    }
    // A replay that follows the recording shares recorded_ with the conductor and this session. It
    // would have to read every directly written block from the disk.
    const bool is_followed = recorded_.use_count() > 2;
    write_ = Write{.may_be_direct = spec_.writes_directly && !is_followed};
    if (write_->may_be_direct && writer_.start_direct()) {
        write_->direct_since_ns = platform_.clock.nano_time();
        if (planted(Fault::direct_write_not_awaited))
            spec_.position_counter->set(writer_.position() + std::ssize(frames));
    } else {
        worker_->start();
    }
}

void RecordingSession::finish_direct_write() noexcept {
    if (!write_ || !write_->direct_since_ns) return;
    try {
        write_->bytes = writer_.finish_direct();
    } catch (const std::exception&) {
        write_->error = std::current_exception();
    }
    write_->duration_ns = platform_.clock.nano_time() - *std::exchange(write_->direct_since_ns, {});
}

void RecordingSession::write_in_background() noexcept {
    const auto before = platform_.clock.nano_time();
    try {
        write_->bytes = writer_.write_staged(write_->may_be_direct);
    } catch (const std::exception&) {
        write_->error = std::current_exception();
    }
    write_->duration_ns = platform_.clock.nano_time() - before;
}

void RecordingSession::complete_write(IoStatistics& statistics) {
    const Write write = *std::exchange(write_, std::nullopt);
    if (write.error) {
        if (planted(Fault::write_error_swallowed)) return;
        fail(write.error);
        return enter(State::inactive, error_);
    }
    statistics.add(write.bytes, write.duration_ns);
    publish_position();
    report_progress();
}

void RecordingSession::publish_position() {
    recorded_->advance(writer_.position());
    spec_.position_counter->set(writer_.position());
}

std::int32_t RecordingSession::write_block(ConstBytes frames) {
    const auto header = read_frame_header(frames);
    if (header.type == wire::kPadFrameType) {
        return writer_.write_padding(frames, static_cast<std::int32_t>(frames.size()));
    }
    return writer_.write_data(frames);
}

void RecordingSession::report_progress() {
    if (spec_.events == nullptr || writer_.position() <= reported_position_) return;
    if (spec_.events->progress(spec_.recording_id, join_position(), writer_.position())) {
        reported_position_ = writer_.position();
    }
}

int RecordingSession::deactivate() {
    worker_.reset();
    writer_.close();
    if (spec_.events != nullptr) {
        spec_.events->stopped(spec_.recording_id, join_position(), writer_.position());
    }
    enter(State::stopped, "");
    return 1;
}

void RecordingSession::finish() noexcept {
    worker_.reset();
    finish_direct_write();
    if (write_) recorded_->advance(writer_.position());
    if (write_ && write_->error) fail(write_->error);
    writer_.close();
    state_ = State::stopped;
}

void RecordingSession::fail(const std::exception_ptr& error) {
    try {
        std::rethrow_exception(error);
    } catch (const std::exception& thrown) {
        fail(thrown);
    }
}

void RecordingSession::fail(const std::exception& error) {
    error_code_ = error_code::of(error);
    error_ = error.what();
}

}  // namespace tern::archive
