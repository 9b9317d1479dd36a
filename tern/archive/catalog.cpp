#include "tern/archive/catalog.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <map>

#include "tern/archive/catalog_layout.hpp"
#include "tern/archive/catalog_record.hpp"
#include "tern/archive/catalog_recovery.hpp"
#include "tern/base/assert.hpp"
#include "tern/base/atomic.hpp"
#include "tern/base/math.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/base/replaceable_file.hpp"

namespace tern::archive {
namespace layout = catalog_layout;
namespace {

constexpr std::string_view kReplacementSuffix = ".replacement";

/// A next recording id that is further than this beyond the last record is damaged. Only compaction
/// leaves wide gaps, and a cluster member's archive keeps its latest snapshots through that.
constexpr std::int64_t kMaxIdGap = std::int64_t{1} << 32;
constexpr std::int64_t kMaxIdGapOfMember = std::int64_t{1} << 16;

std::int64_t record_length(const RecordingDescriptor& descriptor, std::int32_t alignment) {
    const std::size_t texts = descriptor.stripped_channel.size() +
                              descriptor.original_channel.size() +
                              descriptor.source_identity.size();
    return align_up(layout::kMinRecordLength + static_cast<std::int64_t>(texts),
                    std::int64_t{alignment});
}

/// Upstream's strings are ASCII, too. Without zeros none can be taken for a record by the next
/// start, whatever a client calls its channel.
std::byte printable(char c) { return static_cast<std::byte>(c >= ' ' && c <= '~' ? c : '?'); }

}  // namespace

Catalog::Catalog(CatalogOptions options, platform::Platform platform)
    : options_(std::move(options)),
      platform_(platform),
      path_(platform::join_path(options_.archive_directory, kCatalogFileName)),
      checksums_(platform_.storage, options_.archive_directory) {
    open_file();
    // Names of files that a killed archive had not synced: what is found is told to last.
    if (options_.file_sync_level > 0) {
        platform_.storage.sync_directory(options_.archive_directory);
    }
    sync();  // A killed archive may have left a change that is visible, but not yet on the disk.
    build_index();
    find_orphans();
    refresh_checksum_ranges();
    recover();
}

Catalog::~Catalog() {
    try {
        close();
    } catch (const std::exception&) {
        // Only the sync can fail; the owner that cares has called close() itself.
        mapping_.reset();
    }
}

void Catalog::close() {
    if (!mapping_) return;
    const auto mapping = std::move(mapping_);
    mapping->sync();
}

// ---- Opening -----------------------------------------------------------------------------------

std::string Catalog::replacement_path() const { return path_ + std::string(kReplacementSuffix); }

void Catalog::open_file() {
    platform_.storage.remove(replacement_path());  // of one that did not come to its rename
    if (platform_.storage.exists(path_)) {
        try {
            reserve(options_.capacity);
        } catch (const platform::StorageError& error) {
            if (error.error_number() != ENOSPC) throw;
            notes_.push_back(fmt::format(
                "{}; recordings can be purged, but new ones cannot be started", error.what()));
        }
        map();
        read_header();
    } else {
        create_file(options_.capacity);
    }
}

/// Blocks are reserved, so that a full disk is an error here and not a fault on a later store.
void Catalog::create_file(std::int64_t capacity) {
    mapping_ = platform_.storage.create_mapped(
        path_, std::max(capacity, layout::kHeaderLength),
        {.exclusive = false, .sparse = false, .visibility = platform::Visibility::shared});
    std::byte* header = mapping_->bytes().data();
    alignment_ = layout::kRecordAlignment;
    store(header + layout::kLength, static_cast<std::int32_t>(layout::kHeaderLength));
    store(header + layout::kNextRecordingId, std::int64_t{0});
    store(header + layout::kAlignment, alignment_);
    is_reserved_ = true;
    // Last: a file without a version is one whose creation was cut short.
    store_release(header + layout::kVersion, layout::kStorageVersion);
    sync();
}

/// Blocks for all of the file, and at least that size. Where it throws, the file is mapped as it
/// was before.
void Catalog::reserve(std::int64_t least_capacity) {
    const auto file = platform_.storage.open(path_, platform::Access::read_write);
    const std::int64_t size = file->size();
    file->allocate(std::max(size, least_capacity));
    is_reserved_ = true;
    if (size < least_capacity && options_.file_sync_level > 0) file->sync(true);
}

void Catalog::map() {
    mapping_ = platform_.storage.open_mapped(path_, platform::Access::read_write);
}

void Catalog::read_header() {
    const ConstBytes bytes = mapping_->bytes();
    if (std::ssize(bytes) < layout::kHeaderLength) {
        throw Replaceable<CatalogError>(
            path_, fmt::format("catalog {} is shorter than its header", path_));
    }
    const auto version = load<std::int32_t>(bytes.data() + layout::kVersion);
    const auto alignment = load<std::int32_t>(bytes.data() + layout::kAlignment);
    const bool has_records =
        std::ranges::any_of(bytes.subspan(static_cast<std::size_t>(layout::kHeaderLength)),
                            [](std::byte b) { return b != std::byte{0}; });
    if (!has_records && (version == 0 || alignment == 0)) {
        notes_.push_back(
            fmt::format("catalog {} was not completely initialised and has been recreated", path_));
        mapping_.reset();
        create_file(std::max(options_.capacity, std::ssize(bytes)));
        return;
    }
    if ((version >> 16) != layout::kStorageVersionMajor) {
        const auto message =
            fmt::format("incompatible catalog file version {}.{}.{}, archive software is 3.1.0: {}",
                        version >> 16, (version >> 8) & 0xFF, version & 0xFF, path_);
        // An old catalog can be migrated. It has neither an alignment nor checksum ranges.
        const bool is_old = (version >> 16) < layout::kStorageVersionMajor && has_records &&
                            alignment == 0 && checksums_.is_empty() && checksums_.damage().empty();
        if (is_old) throw CatalogError(message);
        throw Replaceable<CatalogError>(path_, message);
    }
    if (!is_power_of_two(alignment) || alignment < 8 || alignment > layout::kMaxRecordAlignment) {
        throw Replaceable<CatalogError>(
            path_, fmt::format("catalog {}: invalid alignment {} at offset {}", path_, alignment,
                               layout::kAlignment));
    }
    alignment_ = alignment;
    next_recording_id_ = load<std::int64_t>(bytes.data() + layout::kNextRecordingId);
}

/// Segment files of recordings that the catalog does not know are left alone, and their ids not
/// given out again: a new recording must not be written over what may be all that is left of one.
/// Those of a recording whose purge was cut short are removed.
void Catalog::find_orphans() {
    std::int64_t count = 0;
    std::int64_t last_id = kNullValue;
    for (const auto& name : platform_.storage.list(options_.archive_directory)) {
        const auto parsed = parse_segment_file_name(name);
        if (!parsed || contains(parsed->recording_id)) continue;
        if (std::ranges::binary_search(purged_, parsed->recording_id)) {
            platform_.storage.remove(platform::join_path(options_.archive_directory, name));
            notes_.push_back(fmt::format("{}: deleted because its recording was purged", name));
        } else if (!parsed->deleted) {
            ++count;
            last_id = std::max(last_id, parsed->recording_id);
        }
    }
    if (count == 0) return;
    notes_.push_back(fmt::format(
        "{} segment files in {} belong to recordings that are not in the catalog (up to id {})",
        count, options_.archive_directory, last_id));
    if (last_id < INT64_MAX) next_recording_id_ = std::max(next_recording_id_, last_id + 1);
}

/// A checksum that merely differs proves nothing, because Aeron changes records without renewing
/// it. One that a single flipped bit explains does.
void Catalog::correct_record(std::int64_t offset) {
    if (!options_.frame_checksums || planted(Fault::catalog_record_trusted)) return;
    std::byte* at = mapping_->bytes().data() + offset;
    const auto corrected = without_flipped_bit(at, record_checksum_kind());
    if (!corrected) return;
    // A purge of segments can change the start position by one bit, too.
    const auto before = record_summary(corrected->data());
    if (before.start_position < record_summary(at).start_position &&
        check_geometry(before).empty()) {
        const auto first = before.geometry().segment_base(before.start_position);
        const auto name = segment_file_name(before.recording_id, first);
        if (!platform_.storage.exists(platform::join_path(options_.archive_directory, name)))
            return;
    }
    std::ranges::copy(*corrected, at);
    sync();
    notes_.push_back(
        fmt::format("WARNING: catalog {}: corrected a flipped bit in the record of recording {}. "
                    "Check the disk",
                    path_, before.recording_id));
}

void Catalog::build_index() {
    const ConstBytes bytes = mapping_->bytes();
    const std::int64_t capacity = std::ssize(bytes);
    std::int64_t offset = layout::kHeaderLength;
    std::vector<std::int64_t> not_purged;
    const auto refuse = [&](std::string_view field) {
        throw Replaceable<CatalogError>(
            path_,
            fmt::format("catalog {}: record at offset {}: bad {}; nothing was changed: restore the "
                        "file from a copy",
                        path_, offset, field));
    };
    while (offset + layout::kRecordHeaderLength <= capacity) {
        const std::byte* at = bytes.data() + offset;
        if (load<std::int32_t>(at + layout::kRecordLength) <= 0) break;
        const std::int64_t length = stored_record_length(at, alignment_);
        if (length < layout::kMinRecordLength || offset + length > capacity) refuse("length");
        correct_record(offset);
        const auto state = load<std::int32_t>(at + layout::kRecordState);
        if (state < 0 || state > 2) refuse("state");
        const RecordingSummary summary = record_summary(at);
        if (summary.recording_id < 0) refuse("recordingId (negative)");
        if (summary.recording_id <= last_id_in_file_) refuse("recordingId (not ascending)");
        if (const auto bad = check_strings(at, length); !bad.empty()) refuse(bad);
        if (find_hidden_record(bytes, offset, offset + length, summary.recording_id, alignment_)) {
            refuse("length (it overlaps another record)");
        }
        if (static_cast<RecordingState>(state) == RecordingState::valid) {
            if (const auto bad = check_geometry(summary); !bad.empty()) refuse(bad);
            index_.push_back({summary.recording_id, offset});
        } else if (static_cast<RecordingState>(state) == RecordingState::deleted) {
            purged_.push_back(summary.recording_id);
        }
        if (static_cast<RecordingState>(state) != RecordingState::deleted) {
            not_purged.push_back(summary.recording_id);
        }
        last_id_in_file_ = summary.recording_id;
        offset += length;
    }
    if (find_hidden_record(bytes, offset, capacity, last_id_in_file_, alignment_)) {
        refuse("length (a record follows)");
    }
    end_offset_ = offset;
    checksums_.retain(not_purged);
    const auto trailing = bytes.subspan(static_cast<std::size_t>(std::min(offset, capacity)));
    const auto odd = std::ranges::find_if(trailing, [](std::byte b) { return b != std::byte{0}; });
    if (odd != trailing.end()) {
        trailing_bytes_ = true;
        notes_.push_back(
            fmt::format("catalog {}: unexpected bytes at offset {}, after the last record", path_,
                        offset + (odd - trailing.begin())));
    }
    const auto max_gap = options_.is_replicated ? kMaxIdGapOfMember : kMaxIdGap;
    if (next_recording_id_ <= last_id_in_file_ || next_recording_id_ - max_gap > last_id_in_file_) {
        if (next_recording_id_ != 0) {
            notes_.push_back(fmt::format("catalog {}: next recording id {} set to {}", path_,
                                         next_recording_id_, last_id_in_file_ + 1));
        }
        next_recording_id_ = last_id_in_file_ + 1;
    }
}

/// Reading a recording takes long, so one without an entry is read only if its record shows that it
/// has checksums, and only by an archive that has lost its ranges or is a cluster member's.
void Catalog::refresh_checksum_ranges() {
    const bool is_damaged = !checksums_.damage().empty();
    if (is_damaged) notes_.push_back(checksums_.damage() + "; it is rebuilt from the recordings");
    for (const auto& [id, offset] : index_) {
        const std::byte* at = mapping_->bytes().data() + offset;
        const bool is_wanted = (is_damaged || options_.frame_checksums) &&
                               !checksums_.contains(id) && has_record_checksum(at);
        if (is_wanted || checksums_.is_outdated(id, record_stamp(at))) {
            notes_.push_back(checksums_.rebuild(record_summary(at), record_stamp(at),
                                                matches_record_checksum(at)));
        }
        if (is_wanted && is_damaged && options_.is_replicated) require_checksums(at);
    }
    save_checksum_ranges();
}

/// Without the stored ranges, a badly damaged frame looks like one that never had a checksum.
void Catalog::require_checksums(const std::byte* at) {
    if (planted(Fault::doubtful_frame_trusted)) return;
    const RecordingSummary recording = record_summary(at);
    ChecksumEntry entry{record_stamp(at), checksums_.ranges(recording.recording_id)};
    const auto end = recording.is_live() ? ChecksumRange::kOpen : recording.stop_position;
    for (auto from = recording.start_position; from < end;) {
        const auto to = std::min(entry.ranges.next_boundary(from), end);
        if (entry.ranges.find(from) == nullptr) entry.ranges.assign({from, to, recording_mode()});
        from = to;
    }
    checksums_.update(recording.recording_id, std::move(entry));
}

void Catalog::recover() {
    const bool anything = std::ranges::any_of(index_, [&](const IndexEntry& entry) {
        return record_summary(mapping_->bytes().data() + entry.offset).is_live();
    });
    if (!anything) return;

    std::map<std::int64_t, std::vector<std::int64_t>> segments;
    for (const auto& name : platform_.storage.list(options_.archive_directory)) {
        const auto parsed = parse_segment_file_name(name);
        if (parsed && !parsed->deleted) {
            segments[parsed->recording_id].push_back(parsed->base_position);
        }
    }
    std::vector<std::byte> buffer(static_cast<std::size_t>(options_.io_buffer_length));
    for (const auto& entry : index_) {
        std::byte* at = mapping_->bytes().data() + entry.offset;
        const RecordingSummary summary = record_summary(at);
        if (!summary.is_live()) continue;
        auto& files = segments[entry.recording_id];
        std::ranges::sort(files);
        auto recovered = recover_stop_position(platform_.storage, options_.archive_directory,
                                               summary, files, options_.record_checksum, buffer,
                                               checksums_.ranges(entry.recording_id));
        if (!recovered.note.empty()) notes_.push_back(std::move(recovered.note));
        recording_stopped(entry.recording_id, recovered.position, platform_.clock.epoch_ms());
    }
}

// ---- Lookups -----------------------------------------------------------------------------------

std::optional<std::size_t> Catalog::index_of(std::int64_t recording_id) const noexcept {
    const auto it = std::ranges::lower_bound(index_, recording_id, {}, &IndexEntry::recording_id);
    if (it == index_.end() || it->recording_id != recording_id) return std::nullopt;
    return static_cast<std::size_t>(it - index_.begin());
}

std::byte* Catalog::record(std::int64_t recording_id) {
    const auto index = index_of(recording_id);
    TERN_ASSERT(index.has_value(), "the recording is in the catalog");
    return mapping_->bytes().data() + index_[*index].offset;
}

const std::byte* Catalog::record(std::int64_t recording_id) const {
    const auto index = index_of(recording_id);
    return index ? mapping_->bytes().data() + index_[*index].offset : nullptr;
}

bool Catalog::contains(std::int64_t recording_id) const noexcept {
    return index_of(recording_id).has_value();
}

std::optional<RecordingSummary> Catalog::find(std::int64_t recording_id) const {
    const std::byte* at = record(recording_id);
    if (at == nullptr) return std::nullopt;
    return record_summary(at);
}

std::optional<RecordingDescriptor> Catalog::describe(std::int64_t recording_id) const {
    const std::byte* at = record(recording_id);
    if (at == nullptr) return std::nullopt;
    const RecordingSummary s = record_summary(at);
    const auto strings = record_strings(at);
    return RecordingDescriptor{s.recording_id,
                               s.start_timestamp_ms,
                               s.stop_timestamp_ms,
                               s.start_position,
                               s.stop_position,
                               s.initial_term_id,
                               s.segment_file_length,
                               s.term_buffer_length,
                               s.mtu_length,
                               s.session_id,
                               s.stream_id,
                               std::string(strings[0]),
                               std::string(strings[1]),
                               std::string(strings[2])};
}

std::string_view Catalog::stripped_channel(std::int64_t recording_id) const {
    const std::byte* at = record(recording_id);
    return at == nullptr ? std::string_view{} : record_strings(at)[0];
}

std::string_view Catalog::original_channel(std::int64_t recording_id) const {
    const std::byte* at = record(recording_id);
    return at == nullptr ? std::string_view{} : record_strings(at)[1];
}

ConstBytes Catalog::descriptor_bytes(std::int64_t recording_id) const {
    const std::byte* at = record(recording_id);
    if (at == nullptr) return {};
    return {at + layout::kRecordHeaderLength,
            static_cast<std::size_t>(load<std::int32_t>(at + layout::kRecordLength))};
}

std::optional<std::int64_t> Catalog::next_id(std::int64_t from) const noexcept {
    const auto it = std::ranges::lower_bound(index_, from, {}, &IndexEntry::recording_id);
    if (it == index_.end()) return std::nullopt;
    return it->recording_id;
}

std::int64_t Catalog::last_id() const noexcept {
    return index_.empty() ? kNullValue : index_.back().recording_id;
}

std::int64_t Catalog::find_last(std::int64_t min_id, std::int32_t session_id,
                                std::int32_t stream_id, std::string_view channel_fragment) const {
    for (auto it = index_.rbegin(); it != index_.rend() && it->recording_id >= min_id; ++it) {
        const std::byte* at = mapping_->bytes().data() + it->offset;
        if (load<std::int32_t>(at + layout::kSessionId) == session_id &&
            load<std::int32_t>(at + layout::kStreamId) == stream_id &&
            record_strings(at)[1].find(channel_fragment) != std::string_view::npos) {
            return it->recording_id;
        }
    }
    return kNullValue;
}

RecordingMode Catalog::recording_mode() const noexcept {
    const bool is_whole = options_.frame_checksums && options_.record_checksum == Checksum::none;
    return {.checksum =
                is_whole ? FrameChecksum::whole_frame : payload_checksum(options_.record_checksum),
            .is_synced = options_.are_segments_synced,
            .has_ordinary_flags = options_.frame_checksums && !is_whole};
}

// ---- Changes -----------------------------------------------------------------------------------

void Catalog::sync() {
    if (options_.file_sync_level > 0 && !planted(Fault::catalog_not_synced)) mapping_->sync();
}

Checksum Catalog::record_checksum_kind() const noexcept {
    const bool is_whole = recording_mode().checksum == FrameChecksum::whole_frame;
    return is_whole ? Checksum::crc32c : options_.record_checksum;
}

void Catalog::update_checksum(std::byte* at) {
    const auto length = static_cast<std::size_t>(load<std::int32_t>(at + layout::kRecordLength));
    store(at + layout::kRecordChecksum,
          compute_checksum(record_checksum_kind(), {at + layout::kRecordHeaderLength, length}));
}

void Catalog::update_checksum_ranges(const std::byte* at, const ChecksumRange& change) {
    const auto id = load<std::int64_t>(at + layout::kRecordingId);
    ChecksumEntry entry{record_stamp(at), checksums_.ranges(id)};
    entry.ranges.assign(change);
    checksums_.update(id, std::move(entry));
    save_checksum_ranges();
}

/// A failure loses nothing: the ranges stay in memory, and the next start sees outdated stamps.
void Catalog::save_checksum_ranges() {
    try {
        checksums_.save(options_.file_sync_level > 0);
    } catch (const platform::StorageError& error) {
        if (!options_.on_warning) return;
        options_.on_warning(fmt::format(
            "WARNING: {} was not saved, and the next change to the catalog tries again: {}",
            kChecksumFileName, error.what()));
    }
}

void Catalog::copy_checksum_ranges(std::int64_t from_id, std::int64_t to_id, std::int64_t start,
                                   std::int64_t stop) {
    ChecksumEntry entry{record_stamp(record(to_id)), checksums_.ranges(to_id)};
    entry.ranges.copy_from(checksums_.ranges(from_id), start, stop);
    checksums_.update(to_id, std::move(entry));
    save_checksum_ranges();
}

void Catalog::grow(std::int64_t required) {
    std::int64_t capacity = mapping_->size();
    if (!is_reserved_) reserve(capacity);
    if (required <= capacity) return;
    if (capacity >= kMaxCatalogCapacity) {
        throw CatalogError(
            fmt::format("catalog is full, max capacity reached: {}", kMaxCatalogCapacity));
    }
    if (required > kMaxCatalogCapacity) {
        throw CatalogError(fmt::format(
            "recording is too big: total recording length is {} bytes, available space is {} bytes",
            required - end_offset_, kMaxCatalogCapacity - end_offset_));
    }
    const std::int64_t before = capacity;
    while (capacity < required) capacity = std::min(capacity + capacity / 2, kMaxCatalogCapacity);
    mapping_->sync();
    reserve(capacity);
    map();
    if (options_.on_resize) options_.on_resize(before, capacity);
}

/// Keeps what an unfinished or lost write left behind the last record before it is overwritten.
void Catalog::save_trailing_bytes() {
    if (!trailing_bytes_) return;
    const auto trailing = mapping_->bytes().subspan(static_cast<std::size_t>(end_offset_));
    const auto path = fmt::format("{}.trailing-{}", path_, end_offset_);
    const auto file = platform_.storage.create(
        path, {.exclusive = false, .sparse = true, .visibility = platform::Visibility::shared});
    file->write_at(0, trailing);
    file->sync(true);
    std::ranges::fill(trailing, std::byte{0});
    trailing_bytes_ = false;
}

void Catalog::write_record(std::byte* at, const RecordingDescriptor& d, std::int64_t length) {
    store(at + layout::kRecordingId, d.recording_id);
    store(at + layout::kStartTimestamp, d.start_timestamp_ms);
    store(at + layout::kStopTimestamp, d.stop_timestamp_ms);
    store(at + layout::kStartPosition, d.start_position);
    store(at + layout::kStopPosition, d.stop_position);
    store(at + layout::kInitialTermId, d.initial_term_id);
    store(at + layout::kSegmentFileLength, d.segment_file_length);
    store(at + layout::kTermBufferLength, d.term_buffer_length);
    store(at + layout::kMtuLength, d.mtu_length);
    store(at + layout::kSessionId, d.session_id);
    store(at + layout::kStreamId, d.stream_id);
    std::byte* text = at + layout::kStrings;
    for (const std::string_view string :
         {std::string_view(d.stripped_channel), std::string_view(d.original_channel),
          std::string_view(d.source_identity)}) {
        store(text, static_cast<std::uint32_t>(string.size()));
        text = std::ranges::transform(string, text + layout::kStringHeaderLength, printable).out;
    }
    std::fill(text, at + length, std::byte{0});
}

std::int64_t Catalog::add_recording(const RecordingDescriptor& descriptor) {
    const std::int64_t length = record_length(descriptor, alignment_);
    grow(end_offset_ + length);
    save_trailing_bytes();

    RecordingDescriptor numbered = descriptor;
    numbered.recording_id = next_recording_id_;
    std::byte* file = mapping_->bytes().data();
    std::byte* at = file + end_offset_;
    // The id is given away first: a crash in between leaves a gap in the ids, nothing else.
    store(file + layout::kNextRecordingId, next_recording_id_ + 1);
    std::fill(at, at + layout::kStrings, std::byte{0});
    write_record(at, numbered, length);
    if (end_offset_ + length + layout::kRecordHeaderLength <= mapping_->size()) {
        store(at + length + layout::kRecordLength, std::int32_t{0});
    }
    sync();  // what its length is going to show is all there, whatever a power failure tears
    store(at + layout::kRecordLength,
          static_cast<std::int32_t>(length - layout::kRecordHeaderLength));
    update_checksum(at);
    store_release(at + layout::kRecordState, static_cast<std::int32_t>(RecordingState::valid));

    index_.push_back({numbered.recording_id, end_offset_});
    end_offset_ += length;
    last_id_in_file_ = numbered.recording_id;
    ++next_recording_id_;
    try {
        sync();
    } catch (...) {  // nobody will record it, nor end it
        store_release(at + layout::kRecordState,
                      static_cast<std::int32_t>(RecordingState::invalid));
        index_.pop_back();
        throw;
    }
    const auto end = numbered.stop_position == kNullValue ? ChecksumRange::kOpen : 0;
    update_checksum_ranges(at, {numbered.start_position, end, recording_mode()});
    return numbered.recording_id;
}

void Catalog::recording_stopped(std::int64_t recording_id, std::int64_t position,
                                std::int64_t timestamp_ms) {
    std::byte* at = record(recording_id);
    store(at + layout::kStopTimestamp, timestamp_ms);
    store_release(at + layout::kStopPosition, position);
    update_checksum(at);
    update_checksum_ranges(at, {position, ChecksumRange::kOpen, {}});
    sync();
}

void Catalog::set_start_position(std::int64_t recording_id, std::int64_t position) {
    std::byte* at = record(recording_id);
    store_release(at + layout::kStartPosition, position);
    update_checksum(at);
    update_checksum_ranges(at);  // detached segments keep their ranges, to be attached again
    sync();
}

void Catalog::set_stop_position(std::int64_t recording_id, std::int64_t position) {
    std::byte* at = record(recording_id);
    store_release(at + layout::kStopPosition, position);
    update_checksum(at);
    update_checksum_ranges(at, {position, ChecksumRange::kOpen, {}});
    sync();
}

void Catalog::extend_recording(std::int64_t recording_id, std::int64_t control_session_id,
                               std::int64_t correlation_id, std::int32_t session_id) {
    std::byte* at = record(recording_id);
    const auto position = load<std::int64_t>(at + layout::kStopPosition);
    store(at + layout::kControlSessionId, control_session_id);
    store(at + layout::kCorrelationId, correlation_id);
    store(at + layout::kStopTimestamp, std::int64_t{kNullValue});
    store(at + layout::kSessionId, session_id);
    store_release(at + layout::kStopPosition, std::int64_t{kNullValue});
    update_checksum(at);
    update_checksum_ranges(at, {position, ChecksumRange::kOpen, recording_mode()});
    sync();
}

void Catalog::set_state(std::int64_t recording_id, RecordingState state) {
    std::byte* at = record(recording_id);
    store_release(at + layout::kRecordState, static_cast<std::int32_t>(state));
    if (state != RecordingState::valid) {
        index_.erase(index_.begin() + static_cast<std::ptrdiff_t>(*index_of(recording_id)));
    }
    sync();
    if (state == RecordingState::deleted) checksums_.erase(recording_id);
    save_checksum_ranges();
}

/// A new file beside the old one, then renamed over it: no moment at which a crash loses records,
/// or leaves one half old and half new.
void Catalog::replace_recording(const RecordingDescriptor& descriptor) {
    const std::size_t position = *index_of(descriptor.recording_id);
    const std::int64_t offset = index_[position].offset;
    const std::int64_t old_length =
        stored_record_length(mapping_->bytes().data() + offset, alignment_);
    const std::int64_t length = std::max(record_length(descriptor, alignment_), old_length);
    const std::int64_t growth = length - old_length;
    grow(end_offset_ + growth);
    save_trailing_bytes();

    auto copy = write_replacement(descriptor, offset, old_length, length);
    const std::int32_t stamp = record_stamp(copy->bytes().data() + offset);
    copy->sync();
    platform_.storage.rename(copy->path(), path_);
    if (planted(Fault::replaced_catalog_lost)) return;
    mapping_ = std::move(copy);
    for (std::size_t i = position + 1; i < index_.size(); ++i) index_[i].offset += growth;
    end_offset_ += growth;
    checksums_.update(descriptor.recording_id, {stamp, checksums_.ranges(descriptor.recording_id)});
    save_checksum_ranges();
    if (options_.file_sync_level > 0) {
        platform_.storage.sync_directory(options_.archive_directory);
    }
}

/// All of the catalog in a file of its own, with this record of `length` in the place of the one at
/// `offset`.
std::unique_ptr<platform::Mapping> Catalog::write_replacement(const RecordingDescriptor& descriptor,
                                                              std::int64_t offset,
                                                              std::int64_t old_length,
                                                              std::int64_t length) {
    const ConstBytes old = mapping_->bytes();
    const auto at = [](std::int64_t n) { return static_cast<std::size_t>(n); };
    auto copy = platform_.storage.create_mapped(
        replacement_path(), std::ssize(old),
        {.exclusive = false, .sparse = false, .visibility = platform::Visibility::shared});
    const Bytes bytes = copy->bytes();
    std::ranges::copy(old.first(at(offset + layout::kStrings)), bytes.begin());
    std::byte* record = bytes.data() + offset;
    store(record + layout::kRecordLength,
          static_cast<std::int32_t>(length - layout::kRecordHeaderLength));
    write_record(record, descriptor, length);
    update_checksum(record);
    std::ranges::copy(old.subspan(at(offset + old_length), at(end_offset_ - offset - old_length)),
                      bytes.begin() + offset + length);
    return copy;
}

}  // namespace tern::archive
