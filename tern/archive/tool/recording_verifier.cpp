#include "tern/archive/tool/recording_verifier.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "tern/archive/catalog_record.hpp"
#include "tern/base/math.hpp"
#include "tern/wire/data_header.hpp"

namespace tern::archive {
namespace {

constexpr std::size_t kBufferLength = 1024 * 1024;
constexpr std::int64_t kNoStop = -1;

bool is_frame_aligned(std::int64_t position) { return position % wire::kFrameAlignment == 0; }

std::optional<std::string> check_positions(const RecordingSummary& recording) {
    const std::int64_t start = recording.start_position;
    const std::int64_t stop = recording.stop_position;
    if (start < 0) return fmt::format("Negative startPosition={}", start);
    if (!is_frame_aligned(start)) return fmt::format("Non-aligned startPosition={}", start);
    if (stop == kNoStop) return std::nullopt;
    if (stop < start) {
        return fmt::format("Invariant violation stopPosition={} is before startPosition={}", stop,
                           start);
    }
    if (!is_frame_aligned(stop)) return fmt::format("Non-aligned stopPosition={}", stop);
    return std::nullopt;
}

/// The segments of the recording as it is, without those before its start and strays.
std::vector<std::int64_t> own_segments(const RecordingSummary& recording,
                                       const std::vector<std::int64_t>& bases) {
    const SegmentGeometry geometry = recording.geometry();
    std::vector<std::int64_t> own;
    for (const std::int64_t base : bases) {
        if (base >= geometry.start_term_base() && geometry.segment_base(base) == base) {
            own.push_back(base);
        }
    }
    return own;
}

std::string lost_note(const RecordingSummary& recording, std::int64_t end) {
    return fmt::format("positions {} to {} are lost: the recording now stops at {}", end,
                       recording.stop_position, end);
}

std::string cut_note(const RecordingTail& tail, const std::string& path) {
    const auto why = [&]() -> std::string_view {
        if (!tail.suspect) return "the file ends inside it";
        switch (tail.suspect->torn_by) {
            case TornBy::checksum:
                return "its checksum does not match, and a part of it is all zeros";
            case TornBy::zeros:
                return "a page of it was never written";
            case TornBy::unknown:
                return "a page of it is all zeros";
        }
        return "";
    };
    return fmt::format(
        "{}: the frame at position {} was only partly written ({}); the recording was truncated "
        "before it",
        path, tail.suspect ? tail.suspect->position : tail.end, why());
}

}  // namespace

RecordingVerifier::RecordingVerifier(platform::Platform platform, const ArchiveDirectory& directory,
                                     CatalogFile& catalog, VerifyOptions options, VerifyHooks hooks)
    : platform_(platform),
      directory_(directory),
      catalog_(catalog),
      options_(options),
      hooks_(std::move(hooks)),
      files_(directory.segment_files()),
      checksums_(platform.storage, directory.path()),
      buffer_(kBufferLength) {}

const RecordingFiles& RecordingVerifier::files_of(const CatalogEntry& entry) const {
    static const RecordingFiles kNoFiles;
    const auto found = files_.find(entry.id());
    return found == files_.end() ? kNoFiles : found->second;
}

std::string RecordingVerifier::path_of(const CatalogEntry& entry, std::int64_t base) const {
    return platform::join_path(directory_.path(), segment_file_name(entry.id(), base));
}

std::int64_t RecordingVerifier::work(const CatalogEntry& entry) const {
    if (entry.state == RecordingState::deleted) return 0;
    const auto count = std::ssize(files_of(entry).bases);
    return (options_.all_segments ? count : std::min<std::int64_t>(count, 1)) *
           entry.summary.segment_file_length;
}

VerifyReport RecordingVerifier::verify(CatalogEntry& entry) {
    const auto prefix = fmt::format("(recordingId={}", entry.id());
    VerifyReport report;
    if (entry.state == RecordingState::deleted) {
        report.result = VerifyResult::skipped;
        report.line = fmt::format("{}) skipping: {}", prefix, to_string(entry.state));
        return report;
    }
    Fault fault;
    try {
        fault = check(entry, report);
    } catch (const platform::StorageError& error) {
        if (error.error_number() != EIO) throw;
        fault = fmt::format(") ERR: {}", error.what());
    }
    hooks_.before_change();
    if (fault) {
        catalog_.set_state(entry, RecordingState::invalid);
        report.result = VerifyResult::invalid;
        report.line = prefix + *fault;
    } else {
        if (entry.state == RecordingState::invalid && !files_of(entry).empty()) {
            catalog_.set_state(entry, RecordingState::valid);
        }
        report.line = prefix + ") OK";
    }
    catalog_.sync();
    return report;
}

RecordingVerifier::Fault RecordingVerifier::check(CatalogEntry& entry, VerifyReport& report) {
    const auto error = [](const std::string& text) { return ") ERR: " + text; };
    if (const auto fault = check_positions(entry.summary)) return error(*fault);
    if (const auto field = check_geometry(entry.summary); !field.empty()) {
        return error(fmt::format("the recording has an invalid {}", field));
    }
    leave_out_truncated(entry, report);
    if (auto fault = check_files(entry)) return fault;

    refresh_checksum_ranges(entry, report);

    const auto& bases = files_of(entry).bases;
    // Which I/O length the archive had is not known, but no block goes beyond its term.
    RecordingTail tail =
        inspect_tail(platform_.storage, directory_.path(), entry.summary, bases, options_.checksum,
                     entry.summary.term_buffer_length, buffer_, checksums_.ranges(entry.id()));
    if (!tail.damage.empty()) {
        return fmt::format(", file={}) ERR: {}", tail.file->path(), tail.damage);
    }
    const std::int64_t stop = repair_tail(entry, tail, report);
    if (options_.checksum != Checksum::none) {
        const std::int32_t expected = catalog_.compute_checksum(entry, options_.checksum);
        if (expected != entry.checksum) {
            return error(fmt::format("invalid Catalog checksum: expected={}, actual={}", expected,
                                     entry.checksum));
        }
    }
    if (auto fault = check_segments(entry, tail)) return fault;
    if (tail.file && stop == tail.base + entry.summary.segment_file_length) {
        restore_segment(entry, stop, report);
    }
    if (stop != entry.summary.stop_position) change_stop(entry, stop, report);
    return std::nullopt;
}

void RecordingVerifier::refresh_checksum_ranges(const CatalogEntry& entry, VerifyReport& report) {
    const std::int32_t stamp = record_stamp(catalog_.record(entry).data());
    const bool is_damaged = !checksums_.damage().empty();
    if (is_damaged) report.notes.push_back(checksums_.damage());
    if (is_damaged || checksums_.is_outdated(entry.id(), stamp)) {
        (void)checksums_.rebuild(entry.summary, stamp,
                                 matches_record_checksum(catalog_.record(entry).data()));
    }
}

/// A truncation cuts the segment that the recording then ends in, and deletes those behind it: what
/// a crash has left of them has nothing before it.
void RecordingVerifier::leave_out_truncated(const CatalogEntry& entry, VerifyReport& report) {
    const std::int64_t stop = entry.summary.stop_position;
    if (stop == kNoStop || files_of(entry).bases.empty()) return;
    const std::int64_t last = entry.summary.geometry().segment_base(stop);
    auto& bases = files_.at(entry.id()).bases;
    const auto behind = std::ranges::upper_bound(bases, last);
    if (behind == bases.end() || !std::binary_search(bases.begin(), behind, last)) return;
    const auto file = platform_.storage.open(path_of(entry, last), platform::Access::read_only);
    std::array<std::byte, sizeof(std::int32_t)> frame_length{};
    (void)file->read_at(stop - last, frame_length);
    if (load<std::int32_t>(frame_length.data()) != 0) return;
    report.notes.push_back(
        fmt::format("{} segment files beyond the stop position {} are left over from a truncation "
                    "and are not part of the recording; delete them with delete-orphaned-segments",
                    bases.end() - behind, stop));
    bases.erase(behind, bases.end());
}

RecordingVerifier::Fault RecordingVerifier::check_files(const CatalogEntry& entry) const {
    const RecordingFiles& files = files_of(entry);
    if (!files.misnamed.empty()) {
        const auto& name = files.misnamed.front();
        return fmt::format(") ERR: {}: {}",
                           name.find("--") != std::string::npos
                               ? "negative position encoded in the file name"
                               : "no position in the file name",
                           name);
    }
    if (files.bases.empty()) return std::nullopt;
    const RecordingSummary& recording = entry.summary;
    const std::int64_t length = recording.segment_file_length;
    if (const std::int64_t last = files.bases.back() + length - 1;
        recording.start_position > last) {
        return fmt::format(
            ") ERR: Invariant violation: startPosition={} and/or stopPosition={} exceed max "
            "segment file position={}",
            recording.start_position, recording.stop_position, last);
    }
    std::int64_t expected = recording.geometry().start_term_base();
    const auto own = own_segments(recording, files.bases);
    for (const std::int64_t base : own) {
        if (base != expected) {
            return fmt::format(") ERR: missing segment file {}: positions {} to {} are lost",
                               segment_file_name(entry.id(), expected), expected, base);
        }
        expected = base + length;
        const auto path = path_of(entry, base);
        const std::int64_t size = platform_.storage.file_size(path);
        if (base != own.back() && size < length) {
            return fmt::format(
                ", file={}) ERR: the file has {} bytes of {}: positions {} to {} "
                "are lost",
                path, size, length, base + size, expected);
        }
    }
    return std::nullopt;
}

/// Returns where the recording ends.
std::int64_t RecordingVerifier::repair_tail(const CatalogEntry& entry, RecordingTail& tail,
                                            VerifyReport& report) {
    if (!tail.file) return entry.summary.start_position;
    if (tail.suspect || tail.file_ends) {
        const std::int64_t stop = entry.summary.stop_position;
        const bool is_behind_stop =
            tail.suspect && stop != kNoStop && tail.suspect->position >= stop;
        if (is_behind_stop) {
            tail.end = tail.suspect->position;  // not the recording's
        } else if (must_cut(tail)) {
            report.notes.push_back(cut_note(tail, tail.file->path()));
            if (tail.suspect) tail.end = tail.suspect->position;
            hooks_.before_change();
            cut_tail(entry.summary, tail);
        }
    }
    // The catalog's word must not outlive what it says.
    if (!tail.is_empty && tail.end != entry.summary.stop_position) tail.file->sync(true);
    return tail.end;
}

bool RecordingVerifier::must_cut(const RecordingTail& tail) const {
    if (!tail.suspect) return true;  // the file ends
    switch (tail.suspect->torn_by) {
        case TornBy::checksum:
        case TornBy::zeros:
            return true;
        case TornBy::unknown:
            break;
    }
    return hooks_.confirm_cut(tail.file->path());
}

RecordingVerifier::Fault RecordingVerifier::check_segments(const CatalogEntry& entry,
                                                           const RecordingTail& tail) {
    const auto& bases = files_of(entry).bases;
    if (bases.empty()) return std::nullopt;
    const auto own = own_segments(entry.summary, bases);
    for (const std::int64_t base : bases) {
        if (!options_.all_segments && base != (tail.file ? tail.base : bases.back())) continue;
        const bool is_own = std::ranges::binary_search(own, base);
        SegmentToCheck segment{.path = path_of(entry, base),
                               .base = base,
                               .is_followed = is_own && base != tail.base,
                               .checksum = options_.checksum,
                               .ranges = checksums_.ranges(entry.id())};
        RecordingSummary whole = entry.summary;
        whole.stop_position = tail.end;
        auto fault =
            check_recorded_checksums(platform_.storage, whole, segment.path, base, segment.ranges);
        if (!fault) {
            fault =
                check_segment(platform_.storage, entry.summary, segment, buffer_, hooks_.on_bytes);
        }
        if (fault) return fmt::format(", file={}) ERR: {}", segment.path, *fault);
    }
    return std::nullopt;
}

/// An archive makes the next segment as soon as one is full, and upstream's tool takes a recording
/// that ends there without it for damaged.
void RecordingVerifier::restore_segment(const CatalogEntry& entry, std::int64_t base,
                                        VerifyReport& report) {
    hooks_.before_change();
    create_empty_segment(platform_.storage, directory_.path(), entry.summary.recording_id, base,
                         entry.summary.segment_file_length);
    report.notes.push_back(
        fmt::format("{}: the file was missing and has been recreated empty", path_of(entry, base)));
}

void RecordingVerifier::change_stop(CatalogEntry& entry, std::int64_t stop, VerifyReport& report) {
    const std::int64_t before = entry.summary.stop_position;
    if (before != kNoStop && stop < before) {
        report.is_data_lost = true;
        report.notes.push_back(lost_note(entry.summary, stop));
    } else if (before != kNoStop) {
        report.notes.push_back(
            fmt::format("found frames beyond the stop position {}: the recording now stops at {}",
                        before, stop));
    }
    hooks_.before_change();
    catalog_.set_stop(entry, stop, platform_.clock.epoch_ms());
}

}  // namespace tern::archive
