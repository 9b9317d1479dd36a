#include "tern/cluster/log/store_history.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/cluster/log/stored_store.hpp"
#include "tern/cluster/store/change_series.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::cluster {

StoreHistory::StoreHistory(const StoredLog& log, std::int32_t service_id, std::int64_t until,
                           const std::string& working_path, Progress progress)
    : log_(log),
      place_{.storage = &log.storage(), .path = working_path},
      pool_({log.storage(), log.directories().cluster, service_id}),
      file_(place_, [this](std::uint32_t number, StorePage& into) {
          checkpoint_ ? checkpoint_->read(number, into) : into.fill(std::byte{});
      }) {
    const auto snapshots = log.snapshots(service_id);
    const auto snapshot = std::ranges::find_if(
        snapshots, [&](const RecordingLogEntry& each) { return each.log_position <= until; });
    if (snapshot != snapshots.end()) load(*snapshot, progress);
    if (log.recording() && position_ >= log.start()) apply_changes(until, progress);
    if (file_.size() > 0) return;
    throw Error(fmt::format(
        "it has no store of service {}{}. The service must declare a schema. Unless its log "
        "carries the changes, take a snapshot with `tern cluster-tool DIR snapshot`. For a backup "
        "that has no snapshot yet, choose a position of its log with --until",
        service_id, until == INT64_MAX ? "" : fmt::format(" at or before position {}", until)));
}

void StoreHistory::load(const RecordingLogEntry& snapshot, Progress progress) {
    const auto recording =
        find_recording(log_.storage(), log_.directories().archive, snapshot.recording_id);
    if (const auto gap = recording.first_checksum_gap())
        throw Error(
            fmt::format("{} is damaged at position {}", recording.segment_path(*gap), *gap));
    StoredStore store([this](ConstBytes pages) { file_.write(file_.size(), pages); });
    StoredMessageReader reader(log_.storage(), recording, 0);
    while (const auto message = reader.next()) {
        store.take(message->bytes);
        progress("Reading the snapshot", reader.position(), recording.end);
    }
    position_ = snapshot.log_position;
    if (const auto checkpoint = store.checkpoint(pool_.directory()))
        file_.grow(checkpoint_.emplace(pool_, checkpoint->root).length());
}

void StoreHistory::apply_changes(std::int64_t until, Progress progress) {
    const std::int64_t begin = position_;
    const std::int64_t end =
        until == INT64_MAX ? std::min(log_.end(), log_.committed()) : log_.end();
    ChangeSeries series(place_);
    StoredLogReader reader(log_, begin + 1);
    while (const auto entry = reader.next(end)) {
        progress("Reading the log", entry->end - begin, end - begin);
        const auto changes = wire::decode<ChangeEntry>(entry->bytes);
        if (!changes) continue;
        if (changes->covered_position > until) return;
        series.add(*changes);
        if (!changes->has(ChangeEntry::kEndsSeries)) continue;
        if (!series.finish(*changes, file_)) {
            throw Error(fmt::format(
                "the changes at log position {} do not fit its pages. Export from another member",
                entry->end));
        }
        position_ = changes->covered_position;
        is_committed_ = entry->end <= log_.committed();
    }
}

}  // namespace tern::cluster
