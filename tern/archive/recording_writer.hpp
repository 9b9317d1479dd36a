#pragma once
// Writes the frames of one recording session into its segment files (ARF-9.3 of chapter 40,
// ARC-5.5 of chapter 41).
//
// Blocks come straight from an image's term buffer and are written as they are, unless they
// are staged or get checksums. `position()` moves once a block is in the file (and
// synced, as the level asks), never before: it is what the recording position counter may say. By
// then it is also written down which zeros are messages (known_zeros.hpp).
//
// The driver takes the log back from a client that it has given up, which hears of it later: a
// block counts only when its log is still what it was once it is written.
//
// Errors: platform::StorageError of the machine; WriterError for a segment that is already there,
// and for a log that was taken back. After an error the writer is of no further use but to be
// closed. Thread safety: none.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/archive/checksum_ranges.hpp"
#include "tern/archive/known_zeros.hpp"
#include "tern/archive/segment_file.hpp"
#include "tern/archive/segment_prefill.hpp"
#include "tern/base/bytes.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/storage.hpp"

namespace tern::archive {

class WriterError : public Error {
    using Error::Error;
};

struct RecordingWriterOptions {
    std::string archive_directory;
    std::int64_t recording_id = -1;
    std::int32_t session_id = 0;  ///< as the catalog has it while this is recorded
    SegmentGeometry geometry;
    std::int64_t position = 0;  ///< where the first block goes
    bool extending = false;     ///< the segment of `position` may hold frames before it
    int file_sync_level = 0;
    bool sync_directory = false;  ///< after creating a segment, when file_sync_level > 0
    FrameChecksum checksum = FrameChecksum::none;
    std::int32_t max_block_length = 0;
};

class RecordingWriter {
  public:
    RecordingWriter(RecordingWriterOptions options, platform::Storage& storage);

    /// Before the catalog tells that a recording is extended: what lies behind its end is cut off,
    /// whether it was truncated, or the end of a write that failed; and so are the segments that
    /// `left_behind` has the paths of (PendingDeletes). Were the archive to die while it extends,
    /// they would be taken for the end.
    static void prepare_extension(const RecordingWriterOptions& options,
                                  const std::vector<std::string>& left_behind,
                                  platform::Storage& storage);

    /// Creates the segment of the position, or opens it when extending.
    void open();
    [[nodiscard]] bool is_open() const noexcept { return file_ != nullptr; }

    /// A run of whole frames of one term, none of them padding. Returns bytes written.
    std::int32_t write_data(ConstBytes frames);
    /// A padding frame of `aligned_length`, of which only the header is written.
    std::int32_t write_padding(ConstBytes header, std::int32_t aligned_length);

    /// Copies a block of data frames, or one padding frame, so that its log buffer may be reused.
    /// It does not use the disk.
    void stage(ConstBytes frames);
    /// Writes the staged block, and returns the number of bytes written. With `may_be_direct`, it
    /// bypasses the page cache if the file system allows that.
    std::int32_t write_staged(bool may_be_direct = false);

    /// Starts a direct write of the staged block. It returns false if the block needs more than one
    /// write into prepared space, and so must be left to write_staged().
    [[nodiscard]] bool start_direct();
    [[nodiscard]] bool is_writing_directly() noexcept { return appender_ && appender_->is_busy(); }
    /// Waits for that write, and returns the number of bytes written.
    std::int32_t finish_direct();

    void close() noexcept {
        appender_.reset();
        file_.reset();
        zeros_.reset();
    }
    [[nodiscard]] std::int64_t position() const noexcept { return position_; }

  private:
    [[nodiscard]] std::string path_of(std::int64_t base) const;
    void create_segment(bool exclusive);
    void advance(std::int64_t length, bool has_page_of_zeros);
    void cut_back() noexcept;
    void write(ConstBytes frames, ConstBytes bytes, platform::DirectAppender* appender = nullptr);
    [[nodiscard]] platform::DirectAppender* find_appender();
    void check_place(ConstBytes frames) const;
    [[noreturn]] void throw_taken_back() const;
    Bytes space_to_copy(ConstBytes frames);
    ConstBytes with_checksums(ConstBytes frames);

    RecordingWriterOptions options_;
    platform::Storage& storage_;
    std::unique_ptr<platform::File> file_;
    std::unique_ptr<platform::DirectAppender> appender_;  // It writes to file_, and may be null.
    bool has_sought_appender_ = false;
    std::optional<KnownZeros> zeros_;
    std::int64_t segment_base_;
    std::int64_t position_;
    std::vector<std::byte> copy_;  // for checksums and staged blocks
    ConstBytes staged_;
    std::int64_t staged_length_ = 0;  // in the recording; padding is longer than its bytes
    SegmentPrefill prefill_;
};

}  // namespace tern::archive
