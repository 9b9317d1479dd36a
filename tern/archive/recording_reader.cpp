#include "tern/archive/recording_reader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>

#include "tern/archive/frame_layout.hpp"
#include "tern/archive/segment_frames.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/logbuffer/term_reader.hpp"
#include "tern/wire/udp_frames.hpp"

namespace tern::archive {
namespace {

/// Far more than the largest MTU.
constexpr std::int64_t kLongestSeparateRead = 16 * 1024 * 1024;

/// Whatever ends a read, what it has written and not delivered is zeros again.
struct Leftovers {
    Bytes written;  // but for the head
    std::size_t kept = 0;
    ~Leftovers() {
        std::ranges::fill(written.subspan(std::max(kept, RecordingReader::kHeadLength)),
                          std::byte{0});
    }
};

}  // namespace

RecordingReader::RecordingReader(platform::Storage& storage, std::string archive_directory,
                                 const RecordingSummary& recording, std::int64_t position,
                                 Checksum checksum, ChecksumRanges ranges)
    : storage_(storage),
      archive_directory_(std::move(archive_directory)),
      recording_(recording),
      geometry_(recording.geometry()),
      position_(position),
      checksum_(checksum),
      ranges_(std::move(ranges)) {}

std::int64_t RecordingReader::segment_base() const noexcept {
    return geometry_.segment_base(position_);
}

std::string RecordingReader::segment_name() const {
    return segment_file_name(recording_.recording_id, segment_base());
}

bool RecordingReader::segment_exists() const {
    return storage_.exists(platform::join_path(archive_directory_, segment_name()));
}

bool RecordingReader::open() {
    file_.reset();
    if (!segment_exists()) return false;
    file_ = storage_.open(platform::join_path(archive_directory_, segment_name()),
                          platform::Access::read_only);
    open_base_ = segment_base();
    return true;
}

bool RecordingReader::is_at_frame() {
    std::array<std::byte, wire::kDataHeaderLength> header{};
    if (file_->read_at(position_ - open_base_, header) < header.size()) return false;
    const wire::DataHeader frame = read_frame_header(header);
    if (frame.term_offset == geometry_.term_offset(position_) &&
        frame.term_id == geometry_.term_id(position_) && frame.stream_id == recording_.stream_id) {
        return true;
    }
    return is_checksummed() &&
           SegmentFrames(*file_, recording_, open_base_).is_frame_boundary(position_);
}

std::string RecordingReader::describe_position(std::int64_t frame_offset) const {
    return fmt::format(
        "{} (segmentFilePosition={}, segmentOffset={}, termOffset={}, "
        "frameOffset={})",
        position_ + frame_offset, segment_base(), position_ - segment_base(),
        geometry_.term_offset(position_), frame_offset);
}

std::string RecordingReader::unexpected_end(std::int64_t frame_offset) const {
    return "unexpected end of recording at position=" + describe_position(frame_offset);
}

std::string RecordingReader::check_frame(ConstBytes frame, std::int64_t frame_offset) const {
    if (planted(Fault::replay_checksum_ignored)) return {};
    const auto computed = compute_checksum(checksum_, frame.subspan(wire::kDataHeaderLength));
    const auto recorded = load<std::int32_t>(frame.data() + kChecksumOffset);
    return recorded == computed ? std::string{}
                                : describe_mismatch(frame_offset, recorded, computed);
}

std::string RecordingReader::describe_mismatch(std::int64_t frame_offset, std::int32_t recorded,
                                               std::int32_t computed) const {
    return fmt::format(
        "CRC checksum mismatch at position={}: recorded checksum={}, computed checksum={}",
        describe_position(frame_offset), recorded, computed);
}

std::string RecordingReader::describe_fault(FrameFault fault, std::int64_t frame_offset) const {
    return fmt::format("{}: the frame {}", unexpected_end(frame_offset), to_string(fault));
}

std::optional<std::string> RecordingReader::verify(const Found& found, std::int64_t offset,
                                                   const RecordingMode& mode) {
    if (planted(Fault::replay_checksum_ignored)) return std::nullopt;
    const std::int64_t position = position_ + offset;
    auto header = load<wire::DataHeader>(found.bytes.data() + offset);
    if (offset == 0) store(reinterpret_cast<std::byte*>(&header), found.head);
    if (!header_fits(header, recording_, position)) {
        return describe_fault(FrameFault::header, offset);
    }
    const std::int64_t begin = offset + wire::kDataHeaderLength;
    const std::int64_t length = checked_payload_length(mode.checksum, header, recording_);
    ConstBytes payload;
    if (begin + length <= found.length) {
        payload = {found.bytes.data() + begin, static_cast<std::size_t>(length)};
    } else {
        // A damaged length must not pass for a frame that reaches beyond the replay's end.
        if (length > kLongestSeparateRead) return describe_fault(FrameFault::header, offset);
        payload_.resize(static_cast<std::size_t>(length));
        if (file_->read_at(position_ - open_base_ + begin, payload_) < payload_.size()) {
            return unexpected_end(offset);
        }
        payload = payload_;
    }
    const auto fault = check_contents(mode, header, payload, recording_);
    if (fault == FrameFault::checksum) {
        return describe_mismatch(offset, header.session_id,
                                 frame_checksum(mode.checksum, header, payload));
    }
    if (fault) return describe_fault(*fault, offset);
    if (mode.has_ordinary_flags && header.type == wire::kDataFrameType) {
        if (position == message_end_ && (header.flags & wire::data_flags::kBegin) == 0) {
            return describe_fault(FrameFault::flags, offset);
        }
        const bool is_delivered = begin + length <= found.length;
        if (is_delivered && (header.flags & wire::data_flags::kEnd) != 0) {
            message_end_ = position_ + begin + length;
        }
    }
    return std::nullopt;
}

std::expected<RecordingReader::Block, std::string> RecordingReader::read(Bytes buffer,
                                                                         std::int64_t stop,
                                                                         std::int64_t limit,
                                                                         std::int32_t session_id,
                                                                         std::int32_t stream_id) {
    if ((!file_ || open_base_ != segment_base()) && !open()) {
        return std::unexpected("recording segment not found");
    }
    const std::int64_t term_remainder = geometry_.term_length - geometry_.term_offset(position_);
    const std::int64_t wanted = std::min({stop - position_, std::ssize(buffer), term_remainder,
                                          ranges_.next_boundary(position_) - position_});
    if (wanted < wire::kDataHeaderLength) return Block{};

    const Bytes into = buffer.first(static_cast<std::size_t>(wanted));
    Leftovers leftovers{into};
    std::array<std::byte, kHeadLength> head{};
    const auto available = static_cast<std::int64_t>(
        file_->read_split_at(position_ - open_base_, head, into.subspan(kHeadLength)));
    auto block = take_frames({into, load<std::int64_t>(head.data()), available}, stop, limit,
                             {session_id, stream_id});
    if (block) leftovers.kept = block->frames.size();
    return block;
}

/// Most frames are as long as the one before: where the next one begins need not be waited for.
std::int64_t RecordingReader::take_like(std::int32_t frame_length, std::byte* frames,
                                        std::int64_t room, Identity identity) noexcept {
    const std::int64_t aligned = aligned_frame_length(frame_length);
    std::int64_t taken = 0;
    for (; taken + aligned <= room; taken += aligned) {
        prefetch_to_read(frames + taken + logbuffer::kBytesAhead);
        const auto next = load<wire::FrameHeader>(frames + taken);
        if (next.frame_length != frame_length || next.type != wire::kDataFrameType) break;
        store(frames + taken + offsetof(wire::DataHeader, session_id), identity);
    }
    return taken;
}

std::expected<RecordingReader::Block, std::string> RecordingReader::take_frames(
    const Found& found, std::int64_t stop, std::int64_t limit, const Identity& identity) {
    const std::int64_t term_remainder = geometry_.term_length - geometry_.term_offset(position_);
    const std::int64_t wanted = std::ssize(found.bytes);
    const auto block = [&](std::int64_t length, std::int32_t padding_length = 0) {
        return Block{found.bytes.first(static_cast<std::size_t>(length)), found.head,
                     padding_length};
    };
    const std::int64_t end = std::min({wanted, found.length, limit - position_});
    const ChecksumRange* const range = ranges_.find(position_);
    std::int64_t offset = 0;
    while (offset < wanted && position_ + offset < limit) {
        if (position_ + offset + wire::kDataHeaderLength > stop) break;
        if (offset + wire::kDataHeaderLength > found.length)
            return std::unexpected(unexpected_end(offset));
        std::byte* const at = found.bytes.data() + offset;
        prefetch_to_read(at + logbuffer::kBytesAhead);
        const auto frame = offset == 0 ? std::bit_cast<wire::FrameHeader>(found.head)
                                       : load<wire::FrameHeader>(at);
        const std::int64_t aligned = aligned_frame_length(frame.frame_length);
        if (frame.frame_length < wire::kDataHeaderLength || offset + aligned > term_remainder ||
            (frame.type != wire::kDataFrameType && frame.type != wire::kPadFrameType)) {
            return std::unexpected(unexpected_end(offset));
        }
        if (range != nullptr) {
            if (auto error = verify(found, offset, range->mode)) {
                return std::unexpected(std::move(*error));
            }
        }
        if (position_ + offset + aligned > stop) break;
        if (frame.type == wire::kPadFrameType) return block(offset, frame.frame_length);
        if (offset + aligned > wanted) {
            if (offset == 0) return std::unexpected(unexpected_end(offset));
            break;
        }
        if (offset + aligned > found.length) return std::unexpected(unexpected_end(offset));
        if (range == nullptr && checksum_ != Checksum::none) {
            const ConstBytes whole{at, static_cast<std::size_t>(aligned)};
            if (auto error = check_frame(whole, offset); !error.empty()) {
                return std::unexpected(std::move(error));
            }
        }
        store(at + offsetof(wire::DataHeader, session_id), identity);
        offset += aligned;
        if (range == nullptr && checksum_ == Checksum::none)
            offset +=
                take_like(frame.frame_length, found.bytes.data() + offset, end - offset, identity);
    }
    return block(offset);
}

}  // namespace tern::archive
