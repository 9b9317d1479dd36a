#include "tern/archive/checksum_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/archive/checksum_survey.hpp"

namespace tern::archive {
namespace {

/// Enough for one range in each record of the largest catalog.
constexpr std::int64_t kMaxChecksumFileLength = 1024 * 1024 * 1024;

}  // namespace

ChecksumFile::ChecksumFile(platform::Storage& storage, std::string archive_directory)
    : storage_(storage), archive_directory_(std::move(archive_directory)) {
    if (!storage_.exists(path())) return;
    const auto file = storage_.open(path(), platform::Access::read_only);
    std::vector<std::byte> bytes(
        static_cast<std::size_t>(std::min(file->size(), kMaxChecksumFileLength)));
    bytes.resize(file->read_at(0, bytes));
    if (auto table = decode_checksum_table(bytes)) {
        table_ = std::move(*table);
    } else {
        damage_ = fmt::format("{} cannot be used, because {}", path(), table.error());
        is_changed_ = true;
    }
}

std::string ChecksumFile::path() const {
    return platform::join_path(archive_directory_, kChecksumFileName);
}

const ChecksumRanges& ChecksumFile::ranges(std::int64_t recording_id) const noexcept {
    static const ChecksumRanges kNoRanges;
    const auto found = table_.find(recording_id);
    return found == table_.end() ? kNoRanges : found->second.ranges;
}

bool ChecksumFile::is_outdated(std::int64_t recording_id, std::int32_t stamp) const noexcept {
    const auto found = table_.find(recording_id);
    return found != table_.end() && found->second.stamp != stamp;
}

std::string ChecksumFile::rebuild(const RecordingSummary& recording, std::int32_t stamp,
                                  bool record_matches_checksum) {
    const auto id = recording.recording_id;
    auto found = survey_checksums(storage_, archive_directory_, recording, ranges(id),
                                  record_matches_checksum);
    std::int64_t covered = 0;
    for (const auto& range : found.all()) covered += range.end - range.begin;
    table_[id] = {stamp, std::move(found)};
    is_changed_ = true;
    return fmt::format(
        "recording {}: {} had no current entry for it, so its frames were read; {} bytes of it "
        "have checksums",
        id, kChecksumFileName, covered);
}

void ChecksumFile::update(std::int64_t recording_id, ChecksumEntry entry) {
    if (entry.ranges.all().empty() && !contains(recording_id)) return;
    ChecksumEntry& stored = table_[recording_id];
    is_changed_ = is_changed_ || stored != entry;
    stored = std::move(entry);
}

void ChecksumFile::add_missing(const RecordingSummary& recording, std::int64_t base,
                               Checksum algorithm) {
    ChecksumRanges& known = table_.at(recording.recording_id).ranges;
    const auto end = std::min(base + recording.segment_file_length, recording.stop_position);
    for (auto at = std::max(base, recording.start_position); at < end;) {
        const auto next = std::min(known.next_boundary(at), end);
        if (known.find(at) == nullptr) {
            known.assign({at, next, {.checksum = payload_checksum(algorithm)}});
            is_changed_ = true;
        }
        at = next;
    }
}

void ChecksumFile::erase(std::int64_t recording_id) {
    if (table_.erase(recording_id) > 0) is_changed_ = true;
}

void ChecksumFile::retain(const std::vector<std::int64_t>& recording_ids) {
    const auto erased = std::erase_if(table_, [&](const auto& entry) {
        return !std::ranges::binary_search(recording_ids, entry.first);
    });
    if (erased > 0) is_changed_ = true;
}

void ChecksumFile::save(bool is_synced) {
    if (!is_changed_) return;
    const std::string replacement = path() + ".replacement";
    const auto file = storage_.create(replacement, {.exclusive = false});
    file->write_at(0, encode_checksum_table(table_));
    if (is_synced) file->sync(true);
    storage_.rename(replacement, path());
    if (is_synced) storage_.sync_directory(archive_directory_);
    is_changed_ = false;
}

}  // namespace tern::archive
