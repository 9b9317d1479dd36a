#include "tern/archive/tool/catalog_file.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/archive/catalog_layout.hpp"
#include "tern/archive/catalog_record.hpp"
#include "tern/base/atomic.hpp"
#include "tern/base/math.hpp"

namespace tern::archive {
namespace layout = catalog_layout;
namespace {

/// Before 3.0 the header and every record had this length, and the alignment was not stored.
constexpr std::int32_t kLegacyAlignment = 1024;

}  // namespace

CatalogFile::CatalogFile(platform::Storage& storage, const std::string& archive_directory,
                         platform::Access access, Versions versions) {
    const auto path = platform::join_path(archive_directory, kCatalogFileName);
    if (!storage.exists(path)) throw CatalogError(fmt::format("catalog not found: {}", path));
    if (storage.file_size(path) < layout::kHeaderLength) {
        throw CatalogError(fmt::format("catalog {} is shorter than its header", path));
    }
    mapping_ = storage.open_mapped(path, access);
    check_header(versions);
    read_entries();
    if (access == platform::Access::read_write && !damage_.empty()) throw CatalogError(damage_);
}

void CatalogFile::check_header(Versions versions) {
    const std::int32_t found = version();
    if (versions == Versions::current && (found >> 16) != layout::kStorageVersionMajor) {
        throw CatalogError(
            fmt::format("incompatible catalog file version {}.{}.{}, archive software is 3.1.0: {}",
                        (found >> 16) & 0xFF, (found >> 8) & 0xFF, found & 0xFF, path()));
    }
    alignment_ = load<std::int32_t>(at(layout::kAlignment));
    first_offset_ = layout::kHeaderLength;
    if (alignment_ == 0) {
        alignment_ = kLegacyAlignment;
        first_offset_ = kLegacyAlignment;
    } else if (!is_power_of_two(alignment_) || alignment_ < 8 ||
               alignment_ > layout::kMaxRecordAlignment) {
        throw CatalogError(fmt::format("catalog {}: invalid alignment {} at offset {}", path(),
                                       alignment_, layout::kAlignment));
    }
}

void CatalogFile::read_entries() {
    const std::int64_t size = capacity();
    std::int64_t offset = first_offset_;
    while (offset + layout::kRecordHeaderLength <= size &&
           load<std::int32_t>(at(offset) + layout::kRecordLength) > 0) {
        const auto bad = read_entry(offset);
        if (!bad.empty()) {
            damage_ = fmt::format(
                "catalog {}: record at offset {}: bad {}; nothing was changed: "
                "restore the file from a copy",
                path(), offset, bad);
            return;
        }
        offset += entries_.back().length;
    }
    const std::int64_t last_id = entries_.empty() ? -1 : entries_.back().id();
    if (const auto hidden =
            find_hidden_record(mapping_->bytes(), offset, size, last_id, alignment_)) {
        damage_ = fmt::format(
            "catalog {}: record at offset {}: bad length (a record follows at {}); nothing was "
            "changed: restore the file from a copy",
            path(), offset, *hidden);
    }
}

/// Adds the entry there; or returns what is wrong with it.
std::string CatalogFile::read_entry(std::int64_t offset) {
    const std::byte* record = at(offset);
    const std::int64_t length = stored_record_length(record, alignment_);
    if (length < layout::kMinRecordLength || offset + length > capacity()) return "length";
    const auto state = load<std::int32_t>(record + layout::kRecordState);
    if (state < 0 || state > 2) return "state";
    const RecordingSummary summary = record_summary(record);
    if (summary.recording_id < 0) return "recordingId (negative)";
    if (!entries_.empty() && summary.recording_id <= entries_.back().id()) {
        return "recordingId (not ascending)";
    }
    if (const auto bad = check_strings(record, length); !bad.empty()) return std::string(bad);
    if (find_hidden_record(mapping_->bytes(), offset, offset + length, summary.recording_id,
                           alignment_)) {
        return "length (it overlaps another record)";
    }
    entries_.push_back(
        {.offset = offset,
         .length = length,
         .state = static_cast<RecordingState>(state),
         .checksum = load<std::int32_t>(record + layout::kRecordChecksum),
         .control_session_id = load<std::int64_t>(record + layout::kControlSessionId),
         .correlation_id = load<std::int64_t>(record + layout::kCorrelationId),
         .summary = summary,
         .strings = record_strings(record)});
    return {};
}

std::int32_t CatalogFile::version() const noexcept {
    return load<std::int32_t>(at(layout::kVersion));
}

std::int64_t CatalogFile::next_recording_id() const noexcept {
    const std::int64_t after_last = entries_.empty() ? 0 : entries_.back().id() + 1;
    return std::max(load<std::int64_t>(at(layout::kNextRecordingId)), after_last);
}

ConstBytes CatalogFile::record(const CatalogEntry& entry) const {
    return {at(entry.offset), static_cast<std::size_t>(entry.length)};
}

std::int32_t CatalogFile::compute_checksum(const CatalogEntry& entry, Checksum kind) const {
    const auto length =
        static_cast<std::size_t>(load<std::int32_t>(at(entry.offset) + layout::kRecordLength));
    return archive::compute_checksum(
        kind, record(entry).subspan(static_cast<std::size_t>(layout::kRecordHeaderLength), length));
}

/// Nothing in the file tells the algorithm, but the checksum itself does.
Checksum CatalogFile::checksum_kind(const CatalogEntry& entry) const {
    if (entry.checksum == 0) return Checksum::none;
    for (const Checksum kind : {Checksum::crc32c, Checksum::crc32}) {
        if (compute_checksum(entry, kind) == entry.checksum) return kind;
    }
    return Checksum::none;
}

void CatalogFile::set_state(CatalogEntry& entry, RecordingState state) {
    if (entry.state == state) return;
    is_changed_ = true;
    store_release(at(entry.offset) + layout::kRecordState, static_cast<std::int32_t>(state));
    entry.state = state;
}

void CatalogFile::set_stop(CatalogEntry& entry, std::int64_t position, std::int64_t timestamp_ms) {
    const Checksum kind = checksum_kind(entry);
    is_changed_ = true;
    std::byte* record = at(entry.offset);
    store(record + layout::kStopTimestamp, timestamp_ms);
    store_release(record + layout::kStopPosition, position);
    entry.summary.stop_timestamp_ms = timestamp_ms;
    entry.summary.stop_position = position;
    if (kind != Checksum::none) update_checksum(entry, kind);
}

void CatalogFile::update_checksum(CatalogEntry& entry, Checksum kind) {
    const std::int32_t checksum = compute_checksum(entry, kind);
    if (entry.checksum == checksum) return;
    is_changed_ = true;
    entry.checksum = checksum;
    store(at(entry.offset) + layout::kRecordChecksum, entry.checksum);
}

void CatalogFile::set_version(std::int32_t version) {
    is_changed_ = true;
    store_release(at(layout::kVersion), version);
}

void CatalogFile::sync() {
    if (!is_changed_) return;
    mapping_->sync();
    is_changed_ = false;
}

std::int64_t grow_catalog(platform::Storage& storage, const std::string& archive_directory,
                          std::int64_t capacity) {
    const auto path = platform::join_path(archive_directory, kCatalogFileName);
    const auto file = storage.open(path, platform::Access::read_write);
    if (file->size() < capacity) {
        file->allocate(capacity);
        file->sync(true);
    }
    return file->size();
}

void replace_catalog(platform::Storage& storage, const std::string& archive_directory,
                     std::string_view temporary_name, ConstBytes bytes) {
    const auto temporary = platform::join_path(archive_directory, temporary_name);
    try {
        // Not exclusive: the rest of a run that was killed is of no use.
        const auto file = storage.create(temporary, {.exclusive = false});
        file->write_at(0, bytes);
        file->sync(true);
    } catch (const platform::StorageError&) {  // a full disk, most likely
        (void)storage.remove(temporary);
        throw;
    }
    storage.rename(temporary, platform::join_path(archive_directory, kCatalogFileName));
    storage.sync_directory(archive_directory);
}

}  // namespace tern::archive
