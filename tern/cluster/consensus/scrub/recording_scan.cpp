#include "tern/cluster/consensus/scrub/recording_scan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tern/archive/checksum.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/archive_refusal.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/wire/cluster_snapshot_messages.hpp"

namespace tern::cluster {
namespace {

constexpr int kScanFragmentLimit = 1024;
constexpr std::int64_t kScanBytesPerPoll = 64 * 1024;

}  // namespace

RecordingScan::RecordingScan(const ReplicaState& replica, const Spec& spec, std::uint64_t digest)
    : replica_(replica), spec_(spec), digest_(digest), progress_ns_(replica.now_ns()) {
    describe();
}

RecordingScan::~RecordingScan() {
    if (request_id_ != -1) replica_.archive->abandon(request_id_);
}

void RecordingScan::describe() {
    request_id_ =
        replica_.archive->list_recording(spec_.recording_id, [this](const auto& recording) {
            spec_.from = std::max(spec_.from, recording.start_position);
            if (recording.stop_position != kNullPosition) {
                spec_.to = std::min(spec_.to, recording.stop_position);
            }
        });
}

void RecordingScan::begin_replay() {
    const auto outcome = replica_.archive->take_outcome(request_id_);
    if (!outcome) return;
    request_id_ = -1;
    if (is_unknown_recording(*outcome) || (outcome->ok() && outcome->relevant_id != 1)) {
        throw MissingRecording(spec_.recording_id);
    }
    if (!outcome->ok()) {
        throw archive_refusal(fmt::format("cannot find recording {}", spec_.recording_id),
                              *outcome);
    }
    if (spec_.to == INT64_MAX) {  // The archive is still closing a snapshot that was just taken.
        describe();
    } else if (spec_.from >= spec_.to) {
        is_done_ = true;
    } else {
        replay_.emplace(*replica_.aeron, *replica_.archive,
                        ArchiveReplay::Spec{.recording_id = spec_.recording_id,
                                            .position = spec_.from,
                                            .length = spec_.to - spec_.from,
                                            .channel = replica_.ctx.replay_channel,
                                            .stream_id = replica_.ctx.replay_stream_id});
    }
}

std::int64_t RecordingScan::poll() {
    std::int64_t bytes = 0;
    if (!replay_) {
        begin_replay();
    } else if (replay_->poll()) {
        auto& image = replay_->image();
        const auto before = image.position();
        image.bounded_poll(
            [this](ConstBytes payload, const client::Header& header) {
                if (spec_.digest == Digest::service) digest_service(payload, header);
                if (spec_.digest == Digest::module) digest_module(payload, header);
            },
            before + kScanBytesPerPoll, kScanFragmentLimit);
        bytes = image.position() - before;
        spec_.from = image.position();
        is_done_ = image.position() >= spec_.to;
    }
    if (bytes > 0) progress_ns_ = replica_.now_ns();
    // A replay that meets damage ends early, and the archive's report may come a little later.
    if (!is_done_ && replica_.now_ns() - progress_ns_ > replica_.ctx.archive.message_timeout_ns) {
        throw TimeoutError(
            fmt::format("the replay of recording {} has stalled", spec_.recording_id));
    }
    return bytes;
}

/// The container's own messages, up to its END marker, differ between members.
void RecordingScan::digest_service(ConstBytes payload, const client::Header& header) {
    if (is_past_markers_) {
        digest_ = archive::extend_digest(digest_, payload);
    } else if ((header.flags() & wire::data_flags::kBegin) != 0) {
        const auto marker = wire::decode<wire::cluster::SnapshotMarker>(payload);
        is_past_markers_ = marker && marker->mark == wire::cluster::SnapshotMark::end;
    }
}

/// What the services have asked of the module: their timers, in any order, and their messages that
/// are not yet in the log, without the headers, which hold local times.
void RecordingScan::digest_module(ConstBytes payload, const client::Header& header) {
    if (planted(Fault::module_snapshot_not_compared)) return;
    if ((header.flags() & wire::data_flags::kBegin) != 0) {
        message_digest_.reset();
        if (const auto timer = wire::decode<wire::cluster::Timer>(payload)) {
            const std::array fields{timer->correlation_id, timer->deadline};
            digest_ += archive::extend_digest(0, std::as_bytes(std::span(fields)));
        } else if (is_session_message(payload)) {
            message_digest_ = 0;
            payload = payload.subspan(kSessionHeaderLength);
        }
    }
    if (!message_digest_) return;
    message_digest_ = archive::extend_digest(*message_digest_, payload);
    if ((header.flags() & wire::data_flags::kEnd) != 0) digest_ += *message_digest_;
}

}  // namespace tern::cluster
