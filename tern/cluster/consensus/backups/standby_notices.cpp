#include "tern/cluster/consensus/backups/standby_notices.hpp"

#include <algorithm>
#include <utility>

#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::cluster {

void StandbyNotices::add(std::vector<RecordingLogEntry> rows, std::int64_t now_ns) {
    if (rows.empty()) return;
    if (waiting_.size() == kMaxWaiting) waiting_.erase(waiting_.begin());
    waiting_.push_back(
        {std::move(rows), now_ns + replica_.ctx.standby_snapshot_notification_delay_ns});
}

int StandbyNotices::poll(std::int64_t now_ns) {
    if (!is_accepting() || replica_.aeron == nullptr) return 0;
    if (received_.registration_id() == -1) {  // once: a refusal is reported, and that is that
        const auto cluster_id = replica_.ctx.cluster_id;
        received_.begin(
            *replica_.aeron,
            replica_.aeron->async_add_counter(
                memory::counter_type::kClusterStandbySnapshotCount,
                memory::i32_key(cluster_id).bytes(),
                cluster_counter_label("Cluster standby snapshots received", cluster_id)));
    }
    if (auto* received = received_.poll()) received->set(received_count_);
    const auto filed = std::erase_if(waiting_, [&](const Notice& notice) {
        const bool is_due = now_ns >= notice.due_ns &&
                            notice.rows.front().log_position <= replica_.commit_position().value();
        if (is_due) file(notice);
        return is_due;
    });
    return static_cast<int>(filed);
}

void StandbyNotices::file(const Notice& notice) {
    for (const auto& row : notice.rows) {
        replica_.files.recording_log().append_standby_snapshot(
            row.recording_id, row.leadership_term_id, row.term_base_log_position, row.log_position,
            row.timestamp, row.service_id, row.archive_endpoint);
    }
    ++received_count_;
}

}  // namespace tern::cluster
