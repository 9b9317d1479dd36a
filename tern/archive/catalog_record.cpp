#include "tern/archive/catalog_record.hpp"

#include "tern/archive/catalog_layout.hpp"
#include "tern/base/atomic.hpp"
#include "tern/base/math.hpp"
#include "tern/logbuffer/position.hpp"

namespace tern::archive {
namespace layout = catalog_layout;

std::string_view to_string(RecordingState state) noexcept {
    switch (state) {
        case RecordingState::invalid:
            return "INVALID";
        case RecordingState::valid:
            return "VALID";
        case RecordingState::deleted:
            return "DELETED";
    }
    return "UNKNOWN";
}

std::int64_t stored_record_length(const std::byte* record, std::int32_t alignment) {
    const std::int64_t length = load<std::int32_t>(record + layout::kRecordLength);
    return align_up(length + layout::kRecordHeaderLength, std::int64_t{alignment});
}

std::array<std::string_view, 3> record_strings(const std::byte* record) {
    std::array<std::string_view, 3> strings;
    const std::byte* at = record + layout::kStrings;
    for (auto& string : strings) {
        const auto length = load<std::uint32_t>(at);
        string = {reinterpret_cast<const char*>(at + layout::kStringHeaderLength), length};
        at += layout::kStringHeaderLength + length;
    }
    return strings;
}

RecordingSummary record_summary(const std::byte* record) {
    RecordingSummary s;
    s.recording_id = load<std::int64_t>(record + layout::kRecordingId);
    s.start_timestamp_ms = load<std::int64_t>(record + layout::kStartTimestamp);
    s.stop_timestamp_ms = load<std::int64_t>(record + layout::kStopTimestamp);
    s.start_position = load<std::int64_t>(record + layout::kStartPosition);
    s.stop_position = load<std::int64_t>(record + layout::kStopPosition);
    s.initial_term_id = load<std::int32_t>(record + layout::kInitialTermId);
    s.segment_file_length = load<std::int32_t>(record + layout::kSegmentFileLength);
    s.term_buffer_length = load<std::int32_t>(record + layout::kTermBufferLength);
    s.mtu_length = load<std::int32_t>(record + layout::kMtuLength);
    s.session_id = load<std::int32_t>(record + layout::kSessionId);
    s.stream_id = load<std::int32_t>(record + layout::kStreamId);
    return s;
}

std::int32_t record_stamp(const std::byte* record) {
    return compute_checksum(Checksum::crc32c,
                            {record + layout::kControlSessionId, record + layout::kStrings});
}

bool has_record_checksum(const std::byte* record) {
    return load<std::int32_t>(record + layout::kRecordChecksum) != 0;
}

bool matches_record_checksum(const std::byte* record) {
    const auto length = load<std::uint32_t>(record + layout::kRecordLength);
    const ConstBytes body{record + layout::kRecordHeaderLength, length};
    const auto stored = load<std::int32_t>(record + layout::kRecordChecksum);
    return stored != 0 && (stored == compute_checksum(Checksum::crc32c, body) ||
                           stored == compute_checksum(Checksum::crc32, body));
}

std::optional<std::vector<std::byte>> without_flipped_bit(const std::byte* record, Checksum kind) {
    constexpr std::int32_t kMaxSearchedLength = 2048;  // The search takes quadratic time.
    const auto length = load<std::int32_t>(record + layout::kRecordLength);
    const auto expected = load<std::int32_t>(record + layout::kRecordChecksum);
    if (expected == 0 || length > kMaxSearchedLength ||
        length < layout::kMinRecordLength - layout::kRecordHeaderLength) {
        return std::nullopt;
    }
    std::vector copy(record, record + layout::kRecordHeaderLength + length);
    const auto body = Bytes(copy).subspan(layout::kRecordHeaderLength);
    if (compute_checksum(kind, body) == expected) return std::nullopt;
    for (auto& byte : body) {
        for (int bit = 0; bit < 8; ++bit) {
            byte ^= std::byte{1} << bit;
            if (compute_checksum(kind, body) == expected) return copy;
            byte ^= std::byte{1} << bit;
        }
    }
    return std::nullopt;
}

std::string_view check_strings(const std::byte* record, std::int64_t length) {
    std::int64_t at = layout::kStrings;
    for (int i = 0; i < 3; ++i) {
        if (at + layout::kStringHeaderLength > length) return "string header";
        at += layout::kStringHeaderLength + std::int64_t{load<std::uint32_t>(record + at)};
        if (at > length) return "string length";
    }
    return {};
}

std::string_view check_geometry(const RecordingSummary& s) {
    if (!logbuffer::is_term_length(s.term_buffer_length)) return "termBufferLength";
    if (!is_power_of_two(s.segment_file_length) || s.segment_file_length < s.term_buffer_length ||
        s.segment_file_length > kMaxSegmentFileLength) {
        return "segmentFileLength";
    }
    if (s.start_position < 0) return "startPosition";
    if (s.stop_position != kNullValue && s.stop_position < s.start_position) return "stopPosition";
    if (s.stop_position > INT64_MAX - kMaxSegmentFileLength) return "stopPosition";
    return {};
}

std::optional<std::int64_t> find_hidden_record(ConstBytes file, std::int64_t from, std::int64_t to,
                                               std::int64_t after_id, std::int32_t alignment) {
    const std::int64_t capacity = std::ssize(file);
    for (auto offset = from + alignment;
         offset < to && offset + layout::kMinRecordLength <= capacity; offset += alignment) {
        const std::byte* at = file.data() + offset;
        if (load<std::int32_t>(at + layout::kRecordLength) <= 0) continue;
        const std::int64_t length = stored_record_length(at, alignment);
        const auto state = load<std::int32_t>(at + layout::kRecordState);
        const RecordingSummary summary = record_summary(at);
        if (length >= layout::kMinRecordLength && offset + length <= capacity && state >= 0 &&
            state <= 2 && summary.recording_id > after_id && check_strings(at, length).empty() &&
            check_geometry(summary).empty()) {
            return offset;
        }
    }
    return std::nullopt;
}

}  // namespace tern::archive
