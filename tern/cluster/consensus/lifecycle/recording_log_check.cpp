#include "tern/cluster/consensus/lifecycle/recording_log_check.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tern/cluster/archive_refusal.hpp"

namespace tern::cluster {

int RecordingLogCheck::poll() {
    if (!is_under_way_) return 0;
    if (request_id_) {
        const auto outcome = core_.archive->take_outcome(*request_id_);
        if (!outcome) return 0;
        request_id_.reset();
        take(*outcome);
    }
    if (unchecked_.empty()) {
        finish();
    } else {
        request_id_ = core_.archive->get_start_position(unchecked_.back());
    }
    return 1;
}

void RecordingLogCheck::begin() {
    cancel();
    is_under_way_ = true;
    for (const auto& entry : core_.files.recording_log().entries()) {
        if (entry.is_valid_snapshot()) unchecked_.push_back(entry.recording_id);
    }
}

void RecordingLogCheck::cancel() noexcept {
    if (request_id_) core_.archive->abandon(*request_id_);
    request_id_.reset();
    unchecked_.clear();
    missing_.clear();
    is_under_way_ = false;
}

/// An archive that does not answer says nothing of the recording.
void RecordingLogCheck::take(const archive::Outcome& outcome) {
    if (is_unknown_recording(outcome)) missing_.push_back(unchecked_.back());
    unchecked_.pop_back();
}

void RecordingLogCheck::finish() {
    is_under_way_ = false;
    if (missing_.empty()) return;
    core_.files.recording_log().invalidate_snapshots(missing_);
    core_.errors.event(
        fmt::format("snapshot recordings {} are missing from the archive; their entries in "
                    "recording.log were invalidated",
                    fmt::join(missing_, ", ")));
    missing_.clear();
}

}  // namespace tern::cluster
