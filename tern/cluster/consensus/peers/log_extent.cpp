#include "tern/cluster/consensus/peers/log_extent.hpp"

#include <algorithm>
#include <utility>

#include "tern/cluster/consensus/recovery_plan_query.hpp"

namespace tern::cluster {

std::int64_t LogExtent::first_term_id() const {
    const auto entries = replica_.files.recording_log().entries();
    const auto first = std::ranges::find_if(entries, [](const RecordingLogEntry& entry) {
        return entry.is_valid_term() || entry.is_valid_snapshot();
    });
    return first == entries.end() ? -1 : first->leadership_term_id;
}

std::int64_t LogExtent::listed_start() const {
    const auto entries = replica_.files.recording_log().entries();
    const auto first = std::ranges::find_if(entries, &RecordingLogEntry::is_valid_term);
    return first == entries.end() ? extent_.start_position
                                  : std::max(extent_.start_position, first->term_base_log_position);
}

/// A failed request is not reported: whoever needs the recording meets the same failure.
void LogExtent::poll() {
    if (request_id_ != -1) {
        if (!replica_.archive->take_outcome(request_id_)) return;
        request_id_ = -1;
    }
    const auto recording_id = replica_.log_recording_id();
    const bool is_needed = is_wanted_ || extent_.recording_id != recording_id;
    if (!is_needed || recording_id == -1 || replica_.now_ns() < next_request_ns_) return;
    is_wanted_ = false;
    next_request_ns_ = replica_.now_ns() + replica_.ctx.election_status_interval_ns;
    request_id_ = replica_.archive->list_recording(recording_id, [this](const auto& descriptor) {
        extent_ = extent_of(descriptor);
        segment_length_ = descriptor.segment_file_length;
        start_time_ms_ = descriptor.start_timestamp_ms;
    });
}

void LogExtent::cancel() {
    if (request_id_ != -1) replica_.archive->abandon(std::exchange(request_id_, -1));
}

}  // namespace tern::cluster
