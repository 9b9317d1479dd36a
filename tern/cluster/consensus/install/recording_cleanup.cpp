#include "tern/cluster/consensus/install/recording_cleanup.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/cluster/archive_refusal.hpp"

namespace tern::cluster {

bool RecordingCleanup::poll() {
    const auto& ids = standing_.state().disposable_recordings;
    if (ids.empty()) return true;
    const auto id = ids.front();
    if (request_id_ == -1) {
        const auto is_listed = [&](const RecordingLogEntry& entry) {
            return entry.recording_id == id && (entry.is_valid_term() || entry.is_valid_snapshot());
        };
        if (id == replica_.log_recording_id() ||
            std::ranges::any_of(replica_.files.recording_log().entries(), is_listed)) {
            drop_first();
        } else if (replica_.now_ns() >= retry_ns_) {
            request_id_ = replica_.archive->purge_recording(id);
        }
        return false;
    }
    const auto outcome = replica_.archive->take_outcome(request_id_);
    if (!outcome) return false;
    request_id_ = -1;
    const bool is_gone = outcome->ok() || is_unknown_recording(*outcome);
    if (!is_gone && ++attempts_ < kMaxAttempts) {  // It may still be recorded or replayed.
        retry_ns_ = replica_.now_ns() + replica_.ctx.election_timeout_ns;
        return false;
    }
    if (!is_gone) {
        replica_.errors.event(
            fmt::format("recording {} is no longer needed, but could not be deleted: {}. It only "
                        "takes up space, and can be deleted with `tern archive-tool`",
                        id, outcome->message));
    }
    drop_first();
    return false;
}

void RecordingCleanup::drop_first() {
    const auto& ids = standing_.state().disposable_recordings;
    standing_.set_disposable_recordings({ids.begin() + 1, ids.end()});
    attempts_ = 0;
}

void RecordingCleanup::cancel() {
    if (request_id_ != -1) replica_.archive->abandon(std::exchange(request_id_, -1));
}

}  // namespace tern::cluster
