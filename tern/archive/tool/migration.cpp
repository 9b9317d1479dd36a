#include "tern/archive/tool/migration.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <charconv>

#include "tern/archive/catalog_layout.hpp"
#include "tern/archive/catalog_record.hpp"
#include "tern/archive/tool/catalog_file.hpp"
#include "tern/base/atomic.hpp"
#include "tern/base/math.hpp"
#include "tern/base/version.hpp"

namespace tern::archive {
namespace layout = catalog_layout;
namespace {

constexpr std::string_view kUpdatedFileName = "archive.catalog.updated";

/// What the steps work on.
struct Site {
    platform::Platform platform;
    const ArchiveDirectory& directory;
    const std::function<void(std::string_view)>& say;
    const OnFiles& on_files;
};

void leave_guard(const Site& site, std::int32_t from, std::int32_t to) {
    const auto path =
        platform::join_path(site.directory.path(), fmt::format("migration-{}-to-{}.dat", from, to));
    auto& storage = site.platform.storage;
    if (storage.exists(path)) {
        throw Error(
            fmt::format("{} exists, so this migration step has run before. An interrupted step "
                        "cannot be repeated: restore the directory from its backup",
                        path));
    }
    storage.create(path, {})->sync(true);
    storage.sync_directory(site.directory.path());
}

/// Renames the recording's files to new positions, the highest first: none is in the way then.
void rename_segments(const Site& site, const CatalogEntry& entry,
                     const std::function<std::int64_t(std::int64_t)>& new_position) {
    auto& storage = site.platform.storage;
    const auto& path = site.directory.path();
    const auto files = site.directory.segment_files();
    const auto found = files.find(entry.id());
    if (found != files.end()) {
        const auto prefix = fmt::format("(recordingId={})", entry.id());
        if (!found->second.misnamed.empty()) {
            throw Error(fmt::format("{} ERR: malformed recording filename:{}", prefix,
                                    found->second.misnamed.front()));
        }
        const auto& bases = found->second.bases;
        std::int64_t done = 0;
        for (auto it = bases.rbegin(); it != bases.rend(); ++it) {
            const auto from = platform::join_path(path, segment_file_name(entry.id(), *it));
            const auto to =
                platform::join_path(path, segment_file_name(entry.id(), new_position(*it)));
            site.say(fmt::format("{} renaming {} -> {}", prefix, from, to));
            if (from != to) {
                if (storage.exists(to)) {
                    throw Error(fmt::format("{} ERR: could not rename filename: {} -> {}", prefix,
                                            from, to));
                }
                storage.rename(from, to);
            }
            site.on_files(++done, std::ssize(bases));
        }
        storage.sync_directory(path);
    }
    site.say(fmt::format("(recordingId={}) OK", entry.id()));
}

void name_by_position(const Site& site, const CatalogEntry& entry) {
    const RecordingSummary& recording = entry.summary;
    const std::int64_t length = recording.segment_file_length;
    const std::int64_t base = recording.start_position & ~(length - 1);
    site.say(fmt::format("(recordingId={}) segmentBasePosition={} segmentLength={}({})", entry.id(),
                         base, length, std::countr_zero(static_cast<std::uint64_t>(length))));
    rename_segments(site, entry, [&](std::int64_t index) { return base + index * length; });
}

void name_by_stream_position(const Site& site, const CatalogEntry& entry) {
    const RecordingSummary& recording = entry.summary;
    const std::int64_t term_base = recording.geometry().start_term_base();
    if (term_base == 0 || recording.term_buffer_length == recording.segment_file_length) {
        site.say(fmt::format("(recordingId={}) OK - skipped.", entry.id()));
        return;
    }
    site.say(fmt::format("(recordingId={}) startTermBasePosition={})", entry.id(), term_base));
    rename_segments(site, entry, [&](std::int64_t position) { return term_base + position; });
}

void rename_step(const Site& site, std::int32_t version,
                 void (*rename)(const Site&, const CatalogEntry&)) {
    CatalogFile catalog(site.platform.storage, site.directory.path(), platform::Access::read_write,
                        CatalogFile::Versions::any);
    for (const auto& entry : catalog.entries()) {
        if (entry.state == RecordingState::invalid) continue;
        if (const auto field = check_geometry(entry.summary); !field.empty()) {
            throw Error(fmt::format("(recordingId={}) ERR: bad {}", entry.id(), field));
        }
        rename(site, entry);
    }
    catalog.set_version(version);
    catalog.sync();
}

void rewrite_catalog(const Site& site, std::int32_t version) {
    std::vector<std::byte> updated(static_cast<std::size_t>(layout::kHeaderLength));
    {
        const CatalogFile catalog(site.platform.storage, site.directory.path(),
                                  platform::Access::read_write, CatalogFile::Versions::any);
        store(updated.data() + layout::kVersion, version);
        store(updated.data() + layout::kLength, static_cast<std::int32_t>(layout::kHeaderLength));
        store(updated.data() + layout::kNextRecordingId, catalog.next_recording_id());
        store(updated.data() + layout::kAlignment, layout::kRecordAlignment);
        for (const auto& entry : catalog.entries()) {
            std::int64_t length = layout::kMinRecordLength;
            for (const auto text : entry.strings) length += std::ssize(text);
            length = align_up(length, std::int64_t{layout::kRecordAlignment});
            const auto record = catalog.record(entry).first(static_cast<std::size_t>(length));
            const auto at = updated.size();
            updated.insert(updated.end(), record.begin(), record.end());
            store(updated.data() + at + layout::kRecordLength,
                  static_cast<std::int32_t>(length - layout::kRecordHeaderLength));
        }
    }
    replace_catalog(site.platform.storage, site.directory.path(), kUpdatedFileName, updated);
}

struct Step {
    std::int32_t version;
    void (*run)(const Site& site, std::int32_t version);
};

constexpr std::array kSteps{
    Step{pack_version(1, 0, 0),
         [](const Site& site, std::int32_t v) { rename_step(site, v, name_by_position); }},
    Step{pack_version(2, 0, 0),
         [](const Site& site, std::int32_t v) { rename_step(site, v, name_by_stream_position); }},
    Step{pack_version(3, 0, 0), rewrite_catalog},
};

}  // namespace

std::string full_version(std::int32_t version) {
    return fmt::format("{}(Major {} Minor {} Patch {})", version, (version >> 16) & 0xFF,
                       (version >> 8) & 0xFF, version & 0xFF);
}

Migration migrate(platform::Platform platform, const ArchiveDirectory& directory,
                  std::int64_t mark_timeout_ns, const std::function<void(std::string_view)>& say,
                  const OnFiles& on_files) {
    Migration migration;
    migration.mark_version = directory.open_mark(mark_timeout_ns).version();
    migration.catalog_version = CatalogFile(platform.storage, directory.path(),
                                            platform::Access::read_only, CatalogFile::Versions::any)
                                    .version();
    say(fmt::format("MarkFile version={}", full_version(migration.mark_version)));
    say(fmt::format("Catalog version={}", full_version(migration.catalog_version)));
    say(fmt::format("Latest version={}", full_version(memory::kArchiveStorageVersion)));
    const Site site{platform, directory, say, on_files};
    std::int32_t from = migration.mark_version;
    for (const Step& step : kSteps) {
        if (step.version <= migration.mark_version) continue;
        say(fmt::format("Migration step to {}", full_version(step.version)));
        leave_guard(site, from, step.version);
        step.run(site, step.version);
        memory::ArchiveMarkFile::write_version(platform.storage, directory.mark_path(),
                                               step.version);
        from = step.version;
        migration.steps.push_back(step.version);
    }
    return migration;
}

}  // namespace tern::archive
