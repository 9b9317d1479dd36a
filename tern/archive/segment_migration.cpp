#include "tern/archive/segment_migration.hpp"

#include <fmt/format.h>

#include <array>
#include <cstdio>

#include "tern/base/planted_fault.hpp"

namespace tern::archive {

std::string SegmentMigrator::path_of(std::int64_t recording_id, std::int64_t base) const {
    return platform::join_path(archive_directory_, segment_file_name(recording_id, base));
}

std::string SegmentMigrator::journal_path() const {
    return platform::join_path(archive_directory_, kMigrationFileName);
}

void SegmentMigrator::sync() {
    if (is_synced_) storage_.sync_directory(archive_directory_);
}

std::int64_t SegmentMigrator::migrate(const SegmentMigration& migration) {
    if (storage_.exists(journal_path())) {
        throw Error(fmt::format("another segment migration is unfinished: {}", journal_path()));
    }
    const auto geometry = catalog_.find(migration.from_id)->geometry();
    std::int64_t moved = 0;
    try {
        write_down(migration);
        moved = move(migration, geometry);
    } catch (...) {
        move_back(migration, geometry);
        forget();
        throw;
    }
    sync();
    tell(migration);
    forget();
    return moved;
}

/// One line; without its end it was never finished, and nothing was moved.
void SegmentMigrator::write_down(const SegmentMigration& migration) {
    const auto file = storage_.create(
        journal_path(),
        {.exclusive = false, .sparse = true, .visibility = platform::Visibility::shared});
    const auto text = fmt::format("from {} to {} start {} stop {}\n", migration.from_id,
                                  migration.to_id, migration.start, migration.stop);
    file->write_at(0, as_bytes(text));
    if (is_synced_) file->sync(true);
    sync();
}

std::optional<SegmentMigration> SegmentMigrator::read() const {
    const auto file = storage_.open(journal_path(), platform::Access::read_only);
    std::array<char, 128> text{};
    const auto length =
        file->read_at(0, std::as_writable_bytes(std::span(text).first(text.size() - 1)));
    if (length == 0 || text[length - 1] != '\n') return std::nullopt;
    SegmentMigration m;
    const int read = std::sscanf(text.data(), "from %ld to %ld start %ld stop %ld", &m.from_id,
                                 &m.to_id, &m.start, &m.stop);
    if (read != 4) return std::nullopt;
    return m;
}

std::int64_t SegmentMigrator::move(const SegmentMigration& migration,
                                   const SegmentGeometry& geometry) {
    std::int64_t moved = 0;
    for (auto base = geometry.segment_base(migration.start); base < migration.stop;
         base += geometry.segment_length) {
        if (!storage_.exists(path_of(migration.from_id, base))) continue;  // moved before a crash
        storage_.rename(path_of(migration.from_id, base), path_of(migration.to_id, base));
        ++moved;
    }
    return moved;
}

void SegmentMigrator::move_back(const SegmentMigration& migration,
                                const SegmentGeometry& geometry) {
    for (auto base = geometry.segment_base(migration.start); base < migration.stop;
         base += geometry.segment_length) {
        const auto target = path_of(migration.from_id, base);
        if (storage_.exists(target)) continue;
        storage_.rename(path_of(migration.to_id, base), target);
    }
}

/// To the catalog, the recording first that has got them: each of the two is right at any moment.
void SegmentMigrator::tell(const SegmentMigration& migration) {
    const auto to = *catalog_.find(migration.to_id);
    catalog_.copy_checksum_ranges(migration.from_id, migration.to_id, migration.start,
                                  migration.stop);
    if (migration.stop == to.start_position) {
        catalog_.set_start_position(migration.to_id, migration.start);
    } else if (migration.start == to.stop_position) {
        catalog_.set_stop_position(migration.to_id, migration.stop);
    }
    catalog_.set_stop_position(migration.from_id, migration.start);
    remove_empty_segment(migration);
}

/// The one that a recording leaves when it ends exactly at a segment's end.
void SegmentMigrator::remove_empty_segment(const SegmentMigration& migration) {
    if (migration.stop > migration.start) {
        storage_.remove(path_of(migration.from_id, migration.stop));
    }
}

void SegmentMigrator::forget() {
    storage_.remove(journal_path());
    sync();
}

std::optional<std::string> SegmentMigrator::finish() {
    if (!storage_.exists(journal_path())) return {};
    const auto migration = read();
    const auto from = migration ? catalog_.find(migration->from_id) : std::nullopt;
    if (migration && (!from || !catalog_.contains(migration->to_id))) {
        return fmt::format(
            "segments of recording {} were being moved to recording {}, and one of the two is not "
            "valid. Mark both valid with archive-tool and restart, or delete {} to leave the "
            "segments where they are",
            migration->from_id, migration->to_id, journal_path());
    }
    const bool fits = from && from->start_position == migration->start;
    const bool is_begun = fits && from->stop_position == migration->stop;
    const bool is_told = fits && from->stop_position == migration->start;
    if (is_told) remove_empty_segment(*migration);
    if (!is_begun || planted(Fault::migration_not_finished)) {
        forget();
        return {};
    }
    const auto moved = move(*migration, from->geometry());
    sync();
    tell(*migration);
    forget();
    return fmt::format(
        "finished an interrupted segment migration from recording {} to recording {}: moved {} "
        "more segments",
        migration->from_id, migration->to_id, moved);
}

}  // namespace tern::archive
