#include "tern/tools/archive_tool/archive_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "tern/archive/catalog_layout.hpp"
#include "tern/archive/catalog_record.hpp"
#include "tern/base/append_format.hpp"
#include "tern/observe/text.hpp"

namespace tern::tools {

using nlohmann::ordered_json;

namespace {

constexpr int kArchiveSchemaVersion = 13;
constexpr std::size_t kBytesPerRow = 16;
constexpr std::size_t kReservedOffset = 31;
constexpr int kFirstSchemaWithArchiveId = 2;
constexpr std::string_view kRuler =
    "+--------+-------------------------------------------------+----------------+";

std::int64_t archive_id(const memory::ArchiveMarkFile& mark) {
    return mark.written_schema_version() < kFirstSchemaWithArchiveId ? -1
                                                                     : mark.fields().archive_id;
}

}  // namespace

std::string time_line(const memory::ArchiveMarkFile& mark, std::int64_t now_ms) {
    return fmt::format("{} (start: {}, activity: {})", format_time(now_ms),
                       format_date_time(mark.start_timestamp_ms()),
                       format_date_time(mark.activity_timestamp_ms()));
}

std::string header_line(const memory::ArchiveMarkFile& mark) {
    const auto fields = mark.fields();
    return fmt::format(
        "[MarkFileHeader](sbeTemplateId={}|sbeSchemaId=100|sbeSchemaVersion={}|sbeBlockLength={}):"
        "version={}|activityTimestamp={}|startTimestamp={}|pid={}|controlStreamId={}|"
        "localControlStreamId={}|eventsStreamId={}|headerLength={}|errorBufferLength={}|"
        "archiveId={}|controlChannel='{}'|localControlChannel='{}'|eventsChannel='{}'|"
        "aeronDirectory='{}'",
        memory::kMarkTemplateId,
        acting_version(mark.written_schema_version(), memory::kMarkSchemaVersion),
        acting_version(mark.written_block_length(), memory::kMarkBlockLength), mark.version(),
        mark.activity_timestamp_ms(), mark.start_timestamp_ms(), mark.pid(),
        fields.control_stream_id, fields.local_control_stream_id, fields.events_stream_id,
        mark.header_length(), mark.error_log_length(), archive_id(mark),
        printable(fields.control_channel), printable(fields.local_control_channel),
        printable(fields.events_channel), printable(fields.aeron_directory));
}

ordered_json to_json(const memory::ArchiveMarkFile& mark) {
    const auto fields = mark.fields();
    return {{"mark_file", mark.path()},
            {"version", mark.version()},
            {"activity_timestamp_ms", mark.activity_timestamp_ms()},
            {"start_timestamp_ms", mark.start_timestamp_ms()},
            {"pid", mark.pid()},
            {"archive_id", archive_id(mark)},
            {"control_stream_id", fields.control_stream_id},
            {"local_control_stream_id", fields.local_control_stream_id},
            {"events_stream_id", fields.events_stream_id},
            {"control_channel", fields.control_channel},
            {"local_control_channel", fields.local_control_channel},
            {"events_channel", fields.events_channel},
            {"aeron_directory", fields.aeron_directory}};
}

std::string descriptor_line(const archive::CatalogEntry& entry) {
    const auto& s = entry.summary;
    return fmt::format(
        "[RecordingDescriptor](sbeTemplateId=22|sbeSchemaId=101|sbeSchemaVersion={}|"
        "sbeBlockLength=80):controlSessionId={}|correlationId={}|recordingId={}|startTimestamp={}|"
        "stopTimestamp={}|startPosition={}|stopPosition={}|initialTermId={}|segmentFileLength={}|"
        "termBufferLength={}|mtuLength={}|sessionId={}|streamId={}|strippedChannel='{}'|"
        "originalChannel='{}'|sourceIdentity='{}'",
        kArchiveSchemaVersion, entry.control_session_id, entry.correlation_id, s.recording_id,
        s.start_timestamp_ms, s.stop_timestamp_ms, s.start_position, s.stop_position,
        s.initial_term_id, s.segment_file_length, s.term_buffer_length, s.mtu_length, s.session_id,
        s.stream_id, printable(entry.strings[0]), printable(entry.strings[1]),
        printable(entry.strings[2]));
}

std::string descriptor_header_line(const archive::CatalogEntry& entry, ConstBytes record) {
    return fmt::format(
        "[RecordingDescriptorHeader](sbeTemplateId=21|sbeSchemaId=101|sbeSchemaVersion={}|"
        "sbeBlockLength=32):length={}|state={}|checksum={}|reserved={}",
        kArchiveSchemaVersion,
        load<std::int32_t>(record.data() + archive::catalog_layout::kRecordLength),
        archive::to_string(entry.state), entry.checksum,
        static_cast<int>(load<std::int8_t>(record.data() + kReservedOffset)));
}

ordered_json to_json(const archive::CatalogEntry& entry) {
    const auto& s = entry.summary;
    return {{"recording_id", s.recording_id},
            {"state", archive::to_string(entry.state)},
            {"control_session_id", entry.control_session_id},
            {"correlation_id", entry.correlation_id},
            {"start_timestamp_ms", s.start_timestamp_ms},
            {"stop_timestamp_ms", s.stop_timestamp_ms},
            {"start_position", s.start_position},
            {"stop_position", s.stop_position},
            {"initial_term_id", s.initial_term_id},
            {"segment_file_length", s.segment_file_length},
            {"term_buffer_length", s.term_buffer_length},
            {"mtu_length", s.mtu_length},
            {"session_id", s.session_id},
            {"stream_id", s.stream_id},
            {"stripped_channel", entry.strings[0]},
            {"original_channel", entry.strings[1]},
            {"source_identity", entry.strings[2]},
            {"checksum", entry.checksum}};
}

std::string hex_dump(ConstBytes bytes) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    if (bytes.empty()) return {};
    std::string text = fmt::format(
        "         +-------------------------------------------------+\n"
        "         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |\n{}\n",
        kRuler);
    for (std::size_t row = 0; row < bytes.size(); row += kBytesPerRow) {
        const auto part = bytes.subspan(row, std::min(kBytesPerRow, bytes.size() - row));
        append_format(text, "|{:08x}|", row);
        for (const std::byte b : part) {  // by hand: a dump is long, and formatting takes its time
            const auto value = std::to_integer<std::size_t>(b);
            const std::array text_of_byte{' ', kDigits[value >> 4], kDigits[value & 0xf]};
            text.append(text_of_byte.data(), text_of_byte.size());
        }
        append_format(text, "{:{}} |", "", 3 * (kBytesPerRow - part.size()));
        for (const std::byte b : part) {
            const auto c = std::to_integer<char>(b);
            text.push_back(c > 0x1f && c < 0x7f ? c : '.');
        }
        append_format(text, "{:{}}|\n", "", kBytesPerRow - part.size());
    }
    return text.append(kRuler);
}

}  // namespace tern::tools
