#include "tern/archive/recording_writer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <utility>

#include "tern/archive/frame_checksum.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/base/assert.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::archive {

RecordingWriter::RecordingWriter(RecordingWriterOptions options, platform::Storage& storage)
    : options_(std::move(options)),
      storage_(storage),
      segment_base_(options_.geometry.segment_base(options_.position)),
      position_(options_.position) {}

std::string RecordingWriter::path_of(std::int64_t base) const {
    return platform::join_path(options_.archive_directory,
                               segment_file_name(options_.recording_id, base));
}

void RecordingWriter::prepare_extension(const RecordingWriterOptions& options,
                                        const std::vector<std::string>& left_behind,
                                        platform::Storage& storage) {
    for (const auto& path : left_behind) storage.remove(path);
    // Also the name of the last one may not have been synced, if it was made in vain.
    if (options.sync_directory) {
        storage.sync_directory(options.archive_directory);
    }
    KnownZeros(storage, options.archive_directory, options.recording_id,
               options.file_sync_level > 0)
        .begin(options.position, options.session_id);
    const auto last = options.geometry.segment_base(options.position);
    const auto path = platform::join_path(options.archive_directory,
                                          segment_file_name(options.recording_id, last));
    if (!storage.exists(path) || planted(Fault::stale_tail_left)) return;
    const auto file = storage.open(path, platform::Access::read_write);
    file->truncate(options.position - last);
    file->truncate(options.geometry.segment_length);
    if (options.file_sync_level > 0) file->sync(true);
}

void RecordingWriter::open() {
    zeros_.emplace(storage_, options_.archive_directory, options_.recording_id,
                   options_.file_sync_level > 0);
    if (!options_.extending) zeros_->begin(position_, options_.session_id);
    const std::string path = path_of(segment_base_);
    if (!options_.extending || !storage_.exists(path)) {
        create_segment(false);
        return;
    }
    file_ = storage_.open(path, platform::Access::read_write);
}

void RecordingWriter::create_segment(bool exclusive) {
    const std::string path = path_of(segment_base_);
    if (exclusive && storage_.exists(path)) {
        throw WriterError("segment file already exists: " + path, EEXIST);
    }
    file_ = storage_.create(
        path, {.exclusive = exclusive, .sparse = true, .visibility = platform::Visibility::shared});
    file_->truncate(options_.geometry.segment_length);
    prefill_ = {};
    if (options_.file_sync_level > 0) {
        file_->sync(true);
        const bool is_skipped = planted(Fault::new_segment_not_in_directory);
        if (options_.sync_directory && !is_skipped)
            storage_.sync_directory(options_.archive_directory);
    }
}

/// The buffer grows on demand, because many recordings never see a block of the maximum length.
Bytes RecordingWriter::space_to_copy(ConstBytes frames) {
    TERN_ASSERT(std::ssize(frames) <= options_.max_block_length, "a block is within its limit");
    if (copy_.size() < frames.size()) copy_ = std::vector<std::byte>(std::bit_ceil(frames.size()));
    return Bytes(copy_).first(frames.size());
}

ConstBytes RecordingWriter::with_checksums(ConstBytes frames) {
    if (planted(Fault::record_checksum_missing)) return frames;
    const auto copy = space_to_copy(frames);
    if (!copy_with_checksums(options_.checksum, frames, copy)) throw_taken_back();
    return copy;
}

void RecordingWriter::throw_taken_back() const {
    throw WriterError(fmt::format(
        "the log buffer was overwritten or cleared while it was being recorded, at position={}",
        position_));
}

/// Whoever writes over a log that was taken back begins at the front: the first header tells of
/// the whole block.
void RecordingWriter::check_place(ConstBytes frames) const {
    const auto header = read_frame_header(frames);
    const auto& geometry = options_.geometry;
    if (header.frame_length <= 0 || header.term_id != geometry.term_id(position_) ||
        header.term_offset != geometry.term_offset(position_)) {
        throw_taken_back();
    }
}

/// `bytes` are what is to be written of the frames.
void RecordingWriter::write(ConstBytes frames, ConstBytes bytes,
                            platform::DirectAppender* appender) {
    check_place(frames);
    try {
        const std::int64_t offset = position_ - segment_base_;
        if (appender == nullptr || !appender->write(offset, bytes)) file_->write_at(offset, bytes);
        check_place(frames);
    } catch (const Error&) {
        cut_back();
        throw;
    }
}

std::int32_t RecordingWriter::write_data(ConstBytes frames) {
    const ConstBytes bytes =
        options_.checksum == FrameChecksum::none ? frames : with_checksums(frames);
    if (planted(Fault::position_told_before_sync)) file_->sync(false);  // of the one before
    // Before the write, which finds out whether the log was still the same afterwards.
    const bool has_zeros = have_unit_of_zeros(bytes, position_ - segment_base_, kPageLength);
    write(frames, bytes);
    advance(std::ssize(frames), has_zeros);
    return static_cast<std::int32_t>(frames.size());
}

/// A disk that is full takes a part of a block, and with it a part of a frame: upstream's tools
/// take a file that ends in one for damaged.
void RecordingWriter::cut_back() noexcept {
    try {
        file_->truncate(position_ - segment_base_);
        file_->truncate(options_.geometry.segment_length);
    } catch (const platform::StorageError&) {
        // The disk has failed, and that is being told.
    }
}

std::int32_t RecordingWriter::write_padding(ConstBytes header, std::int32_t aligned_length) {
    const ConstBytes bytes = header.first(wire::kDataHeaderLength);
    write(header, options_.checksum == FrameChecksum::whole_frame ? with_checksums(bytes) : bytes);
    advance(aligned_length, false);
    return wire::kDataHeaderLength;
}

void RecordingWriter::stage(ConstBytes frames) {
    check_place(frames);
    const bool is_padding = read_frame_header(frames).type == wire::kPadFrameType;
    const ConstBytes bytes = is_padding ? frames.first(wire::kDataHeaderLength) : frames;
    if (is_padding ? options_.checksum == FrameChecksum::whole_frame
                   : options_.checksum != FrameChecksum::none) {
        staged_ = with_checksums(bytes);
    } else {
        const auto copy = space_to_copy(bytes);
        std::ranges::copy(bytes, copy.begin());
        staged_ = copy;
    }
    check_place(frames);
    staged_length_ = std::ssize(frames);
}

platform::DirectAppender* RecordingWriter::find_appender() {
    if (!std::exchange(has_sought_appender_, true))
        appender_ = file_->make_appender(options_.file_sync_level > 1);
    return appender_.get();
}

std::int32_t RecordingWriter::write_staged(bool may_be_direct) {
    // With this fault, each block is synced only when the next one is written.
    if (planted(Fault::position_told_before_sync)) file_->sync(false);
    // After a direct write, an ordinary one would first have to read its first page from the disk.
    const bool is_long = std::ssize(staged_) >= SegmentPrefill::kLargeWrite;
    auto* const appender = may_be_direct && (is_long || appender_) ? find_appender() : nullptr;
    write(staged_, staged_, appender);
    const std::int64_t offset = position_ - segment_base_;
    if (appender != nullptr && is_long) {
        prefill_.reserve(*appender, staged_length_, offset + staged_length_,
                         options_.geometry.segment_length);
    }
    advance(staged_length_, have_unit_of_zeros(staged_, offset, kPageLength));
    return static_cast<std::int32_t>(staged_.size());
}

bool RecordingWriter::start_direct() {
    const std::int64_t offset = position_ - segment_base_;
    const std::int64_t end = offset + staged_length_;
    const bool is_padding = staged_length_ != std::ssize(staged_);
    if (is_padding || staged_length_ > platform::DirectAppender::kMaxLength ||
        !prefill_.covers(end) || end == options_.geometry.segment_length ||
        have_unit_of_zeros(staged_, offset, kPageLength))
        return false;
    return find_appender() != nullptr && appender_->start(offset, staged_);
}

std::int32_t RecordingWriter::finish_direct() {
    try {
        appender_->finish();
    } catch (const Error&) {
        cut_back();
        throw;
    }
    prefill_.count(staged_length_);
    position_ += staged_length_;
    return static_cast<std::int32_t>(staged_length_);
}

void RecordingWriter::advance(std::int64_t length, bool has_page_of_zeros) {
    const std::int64_t next = position_ + length;
    const bool is_late = planted(Fault::position_told_before_sync) ||
                         (planted(Fault::long_direct_write_not_synced) && appender_ &&
                          length >= SegmentPrefill::kLargeWrite);
    if (options_.file_sync_level > 0 && !planted(Fault::recording_not_synced) && !is_late) {
        prefill_.after_write(*file_, length, next - segment_base_,
                             options_.geometry.segment_length);
        file_->sync(options_.file_sync_level > 1);
    }
    if (has_page_of_zeros && !planted(Fault::zeros_not_written_down)) zeros_->advance(next);
    const std::int64_t late = planted(Fault::segment_ends_late) ? wire::kFrameAlignment : 0;
    if (next - segment_base_ >= options_.geometry.segment_length + late) {
        appender_.reset();
        has_sought_appender_ = false;
        file_.reset();
        segment_base_ = next;
        create_segment(true);
    }
    position_ = next;
}

}  // namespace tern::archive
