#include "tern/tools/samples/record.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "tern/base/duration.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/json.hpp"
#include "tern/wire/archive_messages.hpp"

namespace tern::tools {
namespace {

using Signal = wire::archive::RecordingSignal;

constexpr std::int64_t kStopPatienceNs = 5 * kNanosPerSecond;

archive::SourceLocation source_of(const RecordOptions& options) {
    const bool is_local = options.source.empty() ? options.channel.starts_with("aeron:ipc") ||
                                                       options.channel.starts_with("aeron-spy:")
                                                 : options.source == "local";
    return is_local ? archive::SourceLocation::local : archive::SourceLocation::remote;
}

}  // namespace

StreamRecorder::StreamRecorder(const RecordOptions& options)
    : options_(options), session_(options.archive, [this](const archive::RecordingSignal& signal) {
          on_signal(signal);
      }) {}

void StreamRecorder::run() {
    start();
    try {
        follow();
    } catch (const std::exception&) {
        // The archive would keep the subscription, and refuse the next one to the same stream.
        try_stop();
        throw;
    }
    stop();
}

void StreamRecorder::follow() {
    SampleSession& sample = session_.sample();
    looked_at_ns_ = sample.now_ns();
    while (sample.is_running() && !(options_.until_end && has_ended())) {
        const int work = session_.poll();
        look(sample.now_ns());
        sample.idle(work);
    }
    sample.check_driver();
}

void StreamRecorder::start() {
    auto& archive = session_.archive();
    const auto source = source_of(options_);
    subscription_id_ =
        options_.extend < 0
            ? archive.start_recording(options_.channel, options_.stream, source)
            : archive.extend_recording(options_.extend, options_.channel, options_.stream, source);
    session_.sample().note("Recording {} on stream id {}; waiting for a publisher...",
                           options_.channel, options_.stream);
}

/// Every recording that begins is told of, and what it has recorded before it began is its start.
void StreamRecorder::on_signal(const archive::RecordingSignal& signal) {
    const auto kind = static_cast<Signal>(signal.signal);
    if (kind == Signal::start || kind == Signal::extend) {
        const auto [at, is_new] = recordings_.try_emplace(signal.recording_id);
        if (is_new) {
            at->second.start = at->second.told_position = signal.position;
            at->second.position = signal.position;
            tell_begin(signal.recording_id, at->second);
        }
        at->second.is_live = true;
    } else if (kind == Signal::stop) {
        const auto at = recordings_.find(signal.recording_id);
        if (at == recordings_.end()) return;
        at->second.position = signal.position;
        at->second.is_live = false;
        session_.sample().note("Recording {} ended at position {}", signal.recording_id,
                               group_thousands(signal.position));
    }
}

void StreamRecorder::tell_begin(std::int64_t id, const Recording& recording) {
    session_.sample().note("Recording {} started at position {}", id,
                           group_thousands(recording.start));
    if (options_.archive.sample.json) {
        session_.sample().tell(
            "{}",
            to_line({{"type", "begin"}, {"recording_id", id}, {"position", recording.start}}));
    }
}

bool StreamRecorder::has_ended() const {
    return std::ranges::any_of(recordings_,
                               [](const auto& entry) { return !entry.second.is_live; });
}

/// Once a second.
void StreamRecorder::look(std::int64_t now_ns) {
    const std::int64_t elapsed_ns = now_ns - looked_at_ns_;
    if (elapsed_ns < kNanosPerSecond) return;
    looked_at_ns_ = now_ns;
    for (auto& [id, recording] : recordings_) {
        if (!recording.is_live) continue;
        const auto position = session_.archive().get_recording_position(id);
        if (position >= 0) recording.position = position;
    }
    tell_positions(static_cast<double>(elapsed_ns) / static_cast<double>(kNanosPerSecond));
}

void StreamRecorder::tell_positions(double elapsed_s) {
    for (auto& [id, recording] : recordings_) {
        if (!recording.is_live && recording.position == recording.told_position) continue;
        const double rate =
            static_cast<double>(recording.position - recording.told_position) / elapsed_s;
        recording.told_position = recording.position;
        if (options_.archive.sample.json) {
            session_.sample().tell("{}", to_line({{"type", "position"},
                                                  {"recording_id", id},
                                                  {"position", recording.position},
                                                  {"bytes_per_s", rate}}));
        } else {
            session_.sample().tell("Recording {}: position {}, {} bytes/sec", id,
                                   group_thousands(recording.position),
                                   group_thousands(static_cast<std::int64_t>(rate)));
        }
    }
}

void StreamRecorder::try_stop() noexcept {
    try {
        session_.archive().try_stop_recording(subscription_id_);
    } catch (const std::exception&) {  // what went wrong before is what there is to tell
    }
}

void StreamRecorder::stop() {
    auto& archive = session_.archive();
    archive.stop_recording(subscription_id_);
    SampleSession& sample = session_.sample();
    const std::int64_t deadline_ns = sample.now_ns() + kStopPatienceNs;
    for (auto& [id, recording] : recordings_) {
        std::int64_t position = -1;
        while ((position = archive.get_stop_position(id)) < 0) {
            if (sample.now_ns() > deadline_ns) {
                throw TimeoutError(
                    fmt::format("timed out waiting for the archive to stop recording {}", id));
            }
            sample.idle(session_.poll());
        }
        recording.position = position;
    }
}

std::string StreamRecorder::summary_text() const {
    if (recordings_.empty()) return "Nothing was recorded: no publisher connected";
    std::string text;
    for (const auto& [id, recording] : recordings_) {
        text += fmt::format(
            "{}Recorded {} bytes in recording {}, positions {} to {}; `tern replay {}` replays it",
            text.empty() ? "" : "\n", group_thousands(recording.position - recording.start), id,
            group_thousands(recording.start), group_thousands(recording.position), id);
    }
    return text;
}

nlohmann::ordered_json StreamRecorder::summary_json() const {
    auto list = nlohmann::ordered_json::array();
    for (const auto& [id, recording] : recordings_) {
        list.push_back({{"recording_id", id},
                        {"start_position", recording.start},
                        {"stop_position", recording.position},
                        {"bytes", recording.position - recording.start}});
    }
    return {{"type", "summary"}, {"recordings", std::move(list)}};
}

}  // namespace tern::tools
