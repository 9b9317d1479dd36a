// The archive tool's commands that read.

#include <fmt/format.h>

#include <algorithm>

#include "tern/archive/catalog_record.hpp"
#include "tern/memory/cnc_file.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/archive_tool/archive_text.hpp"
#include "tern/tools/archive_tool/archive_tool.hpp"
#include "tern/tools/archive_tool/archive_tool_commands.hpp"
#include "tern/tools/archive_tool/recording_dump.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/error_text.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {

using archive::CatalogEntry;
using archive::CatalogFile;
using archive::RecordingState;
using nlohmann::ordered_json;

namespace {

constexpr std::int64_t kNoStop = -1;

/// Of a data frame that is not a whole message.
std::string fragment_line(std::uint8_t flags) {
    std::string line = "Fragmented frame. ";
    if ((flags & wire::data_flags::kBegin) != 0) line += "BEGIN_FRAGMENT";
    if ((flags & wire::data_flags::kEnd) != 0) line += "END_FRAGMENT";
    return line;
}

std::string frame_text(const RecordingDump::Frame& frame) {
    const auto& header = frame.header;
    auto text = fmt::format("data at offset [{}] with length = {}\n",
                            std::int64_t{header.term_offset} + wire::kDataHeaderLength,
                            header.frame_length - wire::kDataHeaderLength);
    if (header.type == wire::kPadFrameType) return text + "PADDING FRAME";
    if (header.type != wire::kDataFrameType) {
        return text + fmt::format("Unexpected frame type {}", header.type);
    }
    constexpr auto kWhole = wire::data_flags::kUnfragmented;
    if ((header.flags & kWhole) != kWhole) text += fragment_line(header.flags) + "\n";
    return text + hex_dump(frame.payload);
}

std::string hex(ConstBytes bytes) {
    std::string text;
    text.reserve(2 * bytes.size());
    constexpr std::string_view kDigits = "0123456789abcdef";
    for (const std::byte b : bytes) {
        text.push_back(kDigits[std::to_integer<unsigned>(b >> 4)]);
        text.push_back(kDigits[std::to_integer<unsigned>(b & std::byte{15})]);
    }
    return text;
}

ordered_json frame_json(const RecordingDump::Frame& frame, std::int64_t recording_id) {
    const auto& header = frame.header;
    return {{"recording_id", recording_id},
            {"position", frame.position},
            {"frame_length", header.frame_length},
            {"type", header.type},
            {"flags", header.flags},
            {"term_id", header.term_id},
            {"term_offset", header.term_offset},
            {"session_id", header.session_id},
            {"stream_id", header.stream_id},
            {"reserved_value", header.reserved_value},
            {"payload", hex(frame.payload)}};
}

}  // namespace

void ArchiveTool::print_mark(const memory::ArchiveMarkFile& mark, const CatalogFile& catalog) {
    print(fmt::format("INFO: mark file exists: {}", mark.path()));
    print(time_line(mark, platform_.clock.epoch_ms()));
    print(header_line(mark));
    print(fmt::format("Catalog capacity in bytes: {}", catalog.capacity()));
    json_["mark"] = tools::to_json(mark);
    json_["catalog_capacity"] = catalog.capacity();
}

/// What can be read of a catalog that is damaged is shown before that is said.
void ArchiveTool::print_entries(const CatalogFile& catalog, bool all) {
    json_["recordings"] = ordered_json::array();
    for (const auto& entry : catalog.entries()) {
        if (!all && entry.state != RecordingState::valid) continue;
        auto line = descriptor_line(entry);
        if (all) line += fmt::format("|{}", archive::to_string(entry.state));
        print(line);
        json_["recordings"].push_back(tools::to_json(entry));
    }
    if (!catalog.damage().empty()) throw archive::CatalogError(catalog.damage());
}

int ArchiveTool::describe(Arguments arguments) {
    auto catalog = open_catalog(platform::Access::read_only);
    if (arguments.empty()) {
        print_mark(open_mark(), catalog);
        print_entries(catalog, false);
        return kExitSuccess;
    }
    const auto& entry = find_entry(catalog, parse_number(arguments.front(), "recordingId", 0));
    print(descriptor_line(entry));
    json_ = tools::to_json(entry);
    return kExitSuccess;
}

int ArchiveTool::describe_all(Arguments) {
    const auto catalog = open_catalog(platform::Access::read_only);
    print_mark(open_mark(), catalog);
    print_entries(catalog, true);
    return kExitSuccess;
}

int ArchiveTool::count_entries(Arguments) {
    const auto catalog = open_catalog(platform::Access::read_only);
    if (!catalog.damage().empty()) throw archive::CatalogError(catalog.damage());
    const auto count =
        std::ranges::count(catalog.entries(), RecordingState::valid, &CatalogEntry::state);
    print(fmt::format("{}", count));
    json_["entries"] = count;
    return kExitSuccess;
}

int ArchiveTool::max_entries(Arguments arguments) {
    constexpr std::string_view kMessage = "max-entries is deprecated please use capacity.";
    print(kMessage);
    json_["message"] = kMessage;
    if (arguments.empty()) return kExitSuccess;
    return fail("the catalog was not resized; use: capacity BYTES", kExitRefused);
}

int ArchiveTool::pid(Arguments) {
    const auto pid = open_mark().pid();
    print(fmt::format("{}", pid));
    json_["pid"] = pid;
    return kExitSuccess;
}

int ArchiveTool::errors(Arguments) {
    const auto mark = open_mark();
    print("Archive error log:");
    print(error_log_text(mark.error_log()));
    json_["logs"].push_back({{"log", mark.path()},
                             {"component", "ARCHIVE"},
                             {"errors", errors_json(mark.error_log())}});
    const auto directory = mark.fields().aeron_directory;
    print(fmt::format("\nAeron driver error log (directory: {}):", directory));
    const auto path = platform::join_path(directory, memory::kCncFileName);
    if (!platform_.storage.exists(path)) {
        return fail("missing file for cnc : " + path, kExitFailure);
    }
    const auto mapping = platform_.storage.open_mapped(path, platform::Access::read_only);
    const memory::CncFile cnc(mapping->bytes());
    print(error_log_text(cnc.error_log()));
    json_["logs"].push_back(
        {{"log", path}, {"component", "MEDIA_DRIVER"}, {"errors", errors_json(cnc.error_log())}});
    return kExitSuccess;
}

int ArchiveTool::dump(Arguments arguments) {
    const std::int64_t limit =
        arguments.empty() ? INT64_MAX : parse_number(arguments.front(), "fragment limit", 1);
    const auto catalog = open_catalog(platform::Access::read_only);
    print_mark(open_mark(), catalog);
    json_.clear();  // each line is an object of its own
    print(fmt::format("\nDumping up to {} fragments per recording", limit));
    int exit_code = kExitSuccess;
    for (const auto& entry : catalog.entries()) {
        if (entry.state != RecordingState::valid) continue;
        try {
            dump_recording(catalog, entry, limit);
        } catch (const NoAnswerError&) {
            throw;
        } catch (const Error& error) {
            print("");
            note(error.what());
            exit_code = kExitFailure;
        }
    }
    if (!catalog.damage().empty()) throw archive::CatalogError(catalog.damage());
    return exit_code;
}

void ArchiveTool::dump_recording(const CatalogFile& catalog, const CatalogEntry& entry,
                                 std::int64_t limit) {
    const std::int64_t stop = entry.summary.stop_position;
    const std::int64_t length = stop == kNoStop ? kNoStop : stop - entry.summary.start_position;
    if (options_.json) streams_.out(to_line({{"recording", tools::to_json(entry)}}) + "\n");
    print(
        fmt::format("\n\nRecording {}\n  channel: {}\n  streamId: {}\n  stream length: {}\n{}\n{}",
                    entry.id(), printable(entry.strings[0]), entry.summary.stream_id, length,
                    descriptor_header_line(entry, catalog.record(entry)), descriptor_line(entry)));
    if (length == 0) return print("Recording is empty");

    RecordingDump frames(platform_.storage, directory_.path(), entry.summary);
    for (std::int64_t left = limit; !frames.is_at_end();) {
        const auto beginning = fmt::format("\nFrame at position [{}] ", frames.position());
        const auto frame = frames.next();
        if (!frame) {
            if (!options_.json) streams_.out(beginning);
            return;
        }
        print(beginning + frame_text(*frame));
        if (options_.json) streams_.out(to_line(frame_json(*frame, entry.id())) + "\n");
        if (--left > 0) continue;
        if (stop != kNoStop) {
            print(fmt::format("{} bytes of (from {}) remaining in recording id {}",
                              stop - frames.position(), length, entry.id()));
        }
        left = limit;
        if (options_.json ||
            !ask(fmt::format("Specified frame limit {} reached. Continue? (y/n)", limit))) {
            return;
        }
    }
}

}  // namespace tern::tools
