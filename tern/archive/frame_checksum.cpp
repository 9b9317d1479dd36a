#include "tern/archive/frame_checksum.hpp"

#include <isa-l/crc.h>

#include <algorithm>
#include <cstring>
#include <span>

#include "tern/archive/frame_layout.hpp"

namespace tern::archive {
namespace {

constexpr std::uint32_t kCrcSeed = 0xFFFF'FFFFU;

std::uint32_t update_crc32c(std::uint32_t crc, ConstBytes bytes) noexcept {
    if (bytes.empty()) return crc;
    // The library takes a mutable pointer, but only reads.
    auto* data = reinterpret_cast<unsigned char*>(const_cast<std::byte*>(bytes.data()));
    return crc32_iscsi(data, static_cast<int>(bytes.size()), crc);
}

#ifdef __x86_64__
/// Up to this length, two calls into the library cost more than the computation itself.
constexpr std::size_t kShortPayloadLength = 256;

[[gnu::target("sse4.2")]] std::uint32_t short_frame_crc(const std::byte* header,
                                                        ConstBytes payload) noexcept {
    const auto word = [](const std::byte* at) { return load<std::uint64_t>(at); };
    std::uint64_t crc = __builtin_ia32_crc32di(kCrcSeed, word(header));
    crc = __builtin_ia32_crc32di(crc, load<std::uint32_t>(header + 8));  // without the session id
    crc = __builtin_ia32_crc32di(crc, word(header + 16));
    crc = __builtin_ia32_crc32di(crc, word(header + 24));
    for (std::size_t i = 0; i < payload.size(); i += sizeof(std::uint64_t)) {
        crc = __builtin_ia32_crc32di(crc, word(payload.data() + i));
    }
    return static_cast<std::uint32_t>(crc);
}
#endif

/// The CRC-32C of the header, with a session id of zero, followed by the payload.
std::int32_t whole_frame_crc(const std::byte* header, ConstBytes payload) noexcept {
#ifdef __x86_64__
    if (payload.size() <= kShortPayloadLength && __builtin_cpu_supports("sse4.2")) {
        return static_cast<std::int32_t>(~short_frame_crc(header, payload));
    }
#endif
    auto blank = load<wire::DataHeader>(header);
    blank.session_id = 0;
    const std::uint32_t crc = update_crc32c(kCrcSeed, std::as_bytes(std::span(&blank, 1)));
    return static_cast<std::int32_t>(~update_crc32c(crc, payload));
}

std::int32_t checksum_at(FrameChecksum kind, const std::byte* header, ConstBytes payload) noexcept {
    if (kind == FrameChecksum::whole_frame) return whole_frame_crc(header, payload);
    return compute_checksum(
        kind == FrameChecksum::payload_crc32 ? Checksum::crc32 : Checksum::crc32c, payload);
}

/// Only the last fragment of a message is shorter than the MTU.
bool are_flags_ordinary(const wire::DataHeader& header,
                        const RecordingSummary& recording) noexcept {
    return header.version == wire::kFrameVersion &&
           (header.flags & ~wire::data_flags::kUnfragmented) == 0 &&
           ((header.flags & wire::data_flags::kEnd) != 0 ||
            header.frame_length == recording.mtu_length);
}

}  // namespace

bool copy_with_checksums(FrameChecksum kind, ConstBytes frames, Bytes copy) noexcept {
    std::memcpy(copy.data(), frames.data(), frames.size());
    const bool is_header_only = std::ssize(frames) == wire::kDataHeaderLength;
    for (Bytes rest = copy.first(frames.size()); !rest.empty();) {
        const auto length = is_header_only ? std::int64_t{wire::kDataHeaderLength}
                                           : aligned_frame_length(load<std::int32_t>(rest.data()));
        if (length < wire::kDataHeaderLength || length > std::ssize(rest)) return false;
        const Bytes frame = rest.first(static_cast<std::size_t>(length));
        const auto checksum =
            checksum_at(kind, frame.data(), frame.subspan(wire::kDataHeaderLength));
        const bool is_marked = kind == FrameChecksum::whole_frame && frame.data() == copy.data();
        store(frame.data() + kChecksumOffset, is_marked ? ~checksum : checksum);
        rest = rest.subspan(frame.size());
    }
    return true;
}

std::int32_t frame_checksum(FrameChecksum kind, const wire::DataHeader& header,
                            ConstBytes payload) noexcept {
    return checksum_at(kind, reinterpret_cast<const std::byte*>(&header), payload);
}

bool has_checksum(FrameChecksum kind, const wire::DataHeader& header, ConstBytes payload) noexcept {
    const bool is_padding = header.type == wire::kPadFrameType;
    if (kind != FrameChecksum::whole_frame) {
        return !is_padding && frame_checksum(kind, header, payload) == header.session_id;
    }
    const auto computed = frame_checksum(kind, header, is_padding ? ConstBytes{} : payload);
    return header.session_id == computed || header.session_id == ~computed;
}

bool begins_write(const wire::DataHeader& header, ConstBytes payload) noexcept {
    return header.session_id == ~frame_checksum(FrameChecksum::whole_frame, header, payload);
}

bool header_fits(const wire::DataHeader& header, const RecordingSummary& recording,
                 std::int64_t position) noexcept {
    const SegmentGeometry geometry = recording.geometry();
    return header.frame_length >= wire::kDataHeaderLength &&
           (header.type == wire::kDataFrameType || header.type == wire::kPadFrameType) &&
           header.term_offset == geometry.term_offset(position) &&
           header.term_id == geometry.term_id(position) &&
           header.stream_id == recording.stream_id &&
           header.term_offset + aligned_frame_length(header.frame_length) <= geometry.term_length;
}

std::int64_t checked_payload_length(FrameChecksum kind, const wire::DataHeader& header,
                                    const RecordingSummary& recording) noexcept {
    const bool may_be_data =
        header.type == wire::kDataFrameType ||
        (kind != FrameChecksum::whole_frame && header.frame_length <= recording.mtu_length);
    return may_be_data ? aligned_frame_length(header.frame_length) - wire::kDataHeaderLength : 0;
}

std::string_view to_string(FrameFault fault) noexcept {
    switch (fault) {
        case FrameFault::header:
            return "has an invalid header";
        case FrameFault::flags:
            return "has an invalid version or invalid flags";
        case FrameFault::checksum:
            break;
    }
    return "does not match its checksum";
}

std::optional<FrameFault> check_contents(const RecordingMode& mode, const wire::DataHeader& header,
                                         ConstBytes payload,
                                         const RecordingSummary& recording) noexcept {
    if (header.type == wire::kPadFrameType && mode.checksum != FrameChecksum::whole_frame) {
        // Such padding keeps its session id. If it has a checksum instead, it was a data frame.
        const bool was_data =
            !payload.empty() && frame_checksum(mode.checksum, header, payload) == header.session_id;
        return was_data ? std::optional(FrameFault::header) : std::nullopt;
    }
    if (!has_checksum(mode.checksum, header, payload) &&
        !has_checksum(FrameChecksum::payload_crc32c, header, payload) &&
        !has_checksum(FrameChecksum::payload_crc32, header, payload)) {
        return FrameFault::checksum;
    }
    if (mode.has_ordinary_flags && !are_flags_ordinary(header, recording)) return FrameFault::flags;
    return std::nullopt;
}

}  // namespace tern::archive
