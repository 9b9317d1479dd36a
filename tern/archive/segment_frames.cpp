#include "tern/archive/segment_frames.hpp"

#include <algorithm>
#include <cstring>
#include <span>

#include "tern/archive/frame_layout.hpp"
#include "tern/archive/known_zeros.hpp"

namespace tern::archive {
namespace {

/// Twice the largest MTU.
constexpr std::size_t kFramesBufferLength = 128 * 1024;

void flip_bit(Bytes bytes, std::size_t bit) {
    bytes[bit / 8] ^= static_cast<std::byte>(1U << (bit % 8));
}

/// Calls `is_repaired` with each bit flipped in turn, and leaves the bit flipped if it says so.
template <typename Predicate>
bool try_each_bit(Bytes bytes, const Predicate& is_repaired) {
    for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
        flip_bit(bytes, bit);
        if (is_repaired()) return true;
        flip_bit(bytes, bit);
    }
    return false;
}

bool are_zeros(ConstBytes bytes) {
    return bytes.empty() || (bytes.front() == std::byte{0} &&
                             std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

}  // namespace

SegmentFrames::SegmentFrames(platform::File& file, const RecordingSummary& recording,
                             std::int64_t base)
    : recording_(recording), base_(base), buffer_(kFramesBufferLength), window_(file, buffer_) {}

std::int64_t SegmentFrames::begin() const noexcept {
    return std::max(base_, recording_.start_position);
}

std::int64_t SegmentFrames::end() const noexcept { return base_ + recording_.segment_file_length; }

wire::DataHeader SegmentFrames::header(std::int64_t position) {
    const ConstBytes bytes = window_.at(position - base_, wire::kDataHeaderLength);
    return std::ssize(bytes) == wire::kDataHeaderLength ? read_frame_header(bytes)
                                                        : wire::DataHeader{};
}

std::optional<ConstBytes> SegmentFrames::payload(std::int64_t position,
                                                 const wire::DataHeader& header,
                                                 FrameChecksum kind) {
    const std::int64_t length = checked_payload_length(kind, header, recording_);
    if (length > std::ssize(buffer_)) return std::nullopt;
    const ConstBytes bytes = window_.at(position - base_ + wire::kDataHeaderLength, length);
    if (std::ssize(bytes) < length) return std::nullopt;
    return bytes;
}

bool SegmentFrames::verifies(std::int64_t position, const wire::DataHeader& header,
                             FrameChecksum kind) {
    if (!header_fits(header, recording_, position)) return false;
    const auto bytes = payload(position, header, kind);
    return bytes && has_checksum(kind, header, *bytes);
}

bool SegmentFrames::has_checksum_at(std::int64_t position, FrameChecksum kind) {
    return verifies(position, header(position), kind);
}

std::optional<FrameFault> SegmentFrames::check(std::int64_t position, const RecordingMode& mode) {
    const wire::DataHeader frame = header(position);
    if (!header_fits(frame, recording_, position)) return FrameFault::header;
    const auto bytes = payload(position, frame, mode.checksum);
    if (!bytes) return FrameFault::header;
    return check_contents(mode, frame, *bytes, recording_);
}

std::optional<std::int64_t> SegmentFrames::length_without_flipped_bit(std::int64_t position,
                                                                      FrameChecksum kind) {
    wire::DataHeader frame = header(position);
    if (try_each_bit(std::as_writable_bytes(std::span(&frame, 1)),
                     [&] { return verifies(position, frame, kind); })) {
        return aligned_frame_length(frame.frame_length);
    }
    if (!header_fits(frame, recording_, position)) return std::nullopt;
    const auto stored = payload(position, frame, kind);
    if (!stored) return std::nullopt;
    std::vector<std::byte> bytes(stored->begin(), stored->end());
    if (!try_each_bit(bytes, [&] { return has_checksum(kind, frame, bytes); })) return std::nullopt;
    return aligned_frame_length(frame.frame_length);
}

/// Returns the first aligned position in [from, to) whose 32 bytes are not all zeros, or `to`.
std::int64_t SegmentFrames::skip_zeros(std::int64_t from, std::int64_t to) {
    while (from < to) {
        const ConstBytes page = window_.at(from - base_, std::min(kPageLength, to - from));
        if (std::ssize(page) < wire::kFrameAlignment) break;
        if (!are_zeros(page.first(wire::kFrameAlignment))) return from;
        from += are_zeros(page) ? kPageLength : wire::kFrameAlignment;
    }
    return to;
}

std::int64_t SegmentFrames::next_header(std::int64_t from) {
    for (auto at = skip_zeros(from, end()); at < end();
         at = skip_zeros(at + wire::kFrameAlignment, end())) {
        if (header_fits(header(at), recording_, at)) return at;
    }
    return end();
}

std::int64_t SegmentFrames::end_of_bytes(std::int64_t from, std::int64_t to) {
    for (auto at = skip_zeros(from, to); at < to; at = skip_zeros(from, to)) {
        from = at + wire::kFrameAlignment;
    }
    return from;
}

bool SegmentFrames::is_frame_boundary(std::int64_t position) {
    auto at = std::max(begin(), position - recording_.geometry().term_offset(position));
    while (at < position) {
        const wire::DataHeader frame = header(at);
        if (!header_fits(frame, recording_, at)) return false;
        at += aligned_frame_length(frame.frame_length);
    }
    return at == position;
}

}  // namespace tern::archive
