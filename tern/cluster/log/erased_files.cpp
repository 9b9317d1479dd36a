#include "tern/cluster/log/erased_files.hpp"

#include <algorithm>

#include "tern/archive/tool/catalog_file.hpp"
#include "tern/cluster/log/earlier_copies.hpp"
#include "tern/cluster/store/checkpoint/store_directory.hpp"
#include "tern/cluster/tool/cluster_directory.hpp"
#include "tern/memory/distinct_error_log.hpp"

namespace tern::cluster {
namespace {

/// The archive confirms a deletion before it has removed the files.
bool has_segments_before(platform::Storage& storage, const std::string& directory,
                         std::int64_t log_id, std::int64_t position) {
    const archive::CatalogFile catalog(storage, directory, platform::Access::read_only);
    return std::ranges::any_of(storage.list(directory), [&](const std::string& name) {
        const auto segment = archive::parse_segment_file_name(name);
        if (!segment) return false;
        const auto entry =
            std::ranges::find(catalog.entries(), segment->recording_id, &archive::CatalogEntry::id);
        if (entry == catalog.entries().end()) return false;
        if (entry->state == archive::RecordingState::deleted) return true;
        const std::int64_t start = entry->summary.start_position;
        return entry->id() == log_id &&
               (start < position ||
                segment->base_position < entry->summary.geometry().segment_base(start));
    });
}

}  // namespace

bool holds_data_before(platform::Storage& storage, const MemberDirectories& directories,
                       std::int64_t position) {
    const RecordingLog index(storage, directories.cluster, RecordingLog::Open::read_only, 0);
    const auto is_old_snapshot = [&](const RecordingLogEntry& entry) {
        return entry.type == RecordingLogEntry::Type::snapshot && entry.log_position < position;
    };
    const auto has_old_pack = [&](const StoreDirectory& store) {
        const auto packs = store.list(StoreFile::pack);
        return !packs.empty() && packs.front().position < position;
    };
    const RecordingLogEntry* const term = index.find_last_term();
    return term == nullptr || std::ranges::any_of(index.entries(), is_old_snapshot) ||
           std::ranges::any_of(StoreDirectory::all(storage, directories.cluster), has_old_pack) ||
           !earlier_copies(storage, directories.cluster).empty() ||
           (!directories.archive.empty() &&
            has_segments_before(storage, directories.archive, term->recording_id, position));
}

void erase_error_logs(platform::Storage& storage, const std::string& cluster_directory) {
    const ClusterDirectory directory(storage, cluster_directory);
    std::vector<std::string> marks = directory.service_mark_paths();
    marks.push_back(directory.module_mark_path());
    for (const std::string& path : marks) {
        const auto offset = static_cast<std::size_t>(directory.open_mark(path).header_length());
        const auto mapping = storage.open_mapped(path, platform::Access::read_write);
        memory::erase_error_texts(
            mapping->bytes().subspan(std::min(offset, mapping->bytes().size())));
        mapping->sync();
        const std::string parent = path.substr(0, path.rfind('/'));
        for (const std::string& name : storage.list(parent)) {
            if (name.ends_with("-error.log")) storage.remove(platform::join_path(parent, name));
        }
        storage.sync_directory(parent);
    }
}

}  // namespace tern::cluster
