// The archive tool's commands that write.

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

#include "tern/archive/catalog_record.hpp"
#include "tern/archive/segment_file.hpp"
#include "tern/archive/tool/compaction.hpp"
#include "tern/archive/tool/migration.hpp"
#include "tern/tools/archive_tool/archive_tool.hpp"
#include "tern/tools/archive_tool/archive_tool_commands.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools {

using archive::CatalogEntry;
using archive::RecordingState;
using archive::VerifyResult;
using nlohmann::ordered_json;

int ArchiveTool::capacity(Arguments arguments) {
    std::int64_t bytes = open_catalog(platform::Access::read_only).capacity();
    if (!arguments.empty()) {
        const auto wanted = parse_number(arguments.front(), "capacity", 0);
        if (wanted > archive::kMaxCatalogCapacity) {
            throw ConfigurationError(fmt::format("capacity {}: a catalog has at most {} bytes",
                                                 wanted, archive::kMaxCatalogCapacity));
        }
        directory_.refuse_while_running();
        bytes = archive::grow_catalog(platform_.storage, directory_.path(), wanted);
    }
    print(fmt::format("{}", bytes));
    json_["catalog_capacity"] = bytes;
    return kExitSuccess;
}

// --- verify

int ArchiveTool::verify(Arguments words) {
    const auto arguments = parse_verify_arguments(words);
    auto catalog = open_catalog(platform::Access::read_write);
    archive::RecordingVerifier verifier(
        platform_, directory_, catalog, arguments.options,
        {.confirm_cut =
             [this](const std::string& path) {
                 return ask(fmt::format(
                     "The last frame in {} crosses a page boundary and has no usable checksum,\n"
                     "so a crash may have left it half written.\n\n"
                     "Discard that frame? Answering n keeps it. (y/n)",
                     platform_.storage.absolute(path)));
             },
         .before_change = [this] { directory_.refuse_while_running(); },
         .on_bytes = [this](std::int64_t bytes) { progress_.advance(bytes); }});
    json_["recordings"] = ordered_json::array();
    if (arguments.recording_id) {
        auto& entry = find_entry(catalog, *arguments.recording_id);
        progress_.begin("verify", verifier.work(entry), Progress::Unit::bytes);
        verify_recording(verifier, entry);
    } else {
        std::int64_t total = 0;
        for (const auto& entry : catalog.entries()) total += verifier.work(entry);
        progress_.begin("verify", total, Progress::Unit::bytes);
        for (auto& entry : catalog.entries()) verify_recording(verifier, entry);
    }
    progress_.end();
    json_["ok"] = exit_code_ == kExitSuccess;
    return exit_code_;
}

void ArchiveTool::verify_recording(archive::RecordingVerifier& verifier, CatalogEntry& entry) {
    const auto report = verifier.verify(entry);
    for (const auto& text : report.notes) {
        note(fmt::format("recording {}: {}", entry.id(), text));
    }
    print(report.line);
    streams_.flush();
    if (report.result == VerifyResult::invalid || report.is_data_lost) exit_code_ = kExitRefused;
    constexpr std::array kResults{"ok", "invalid", "skipped"};
    json_["recordings"].push_back({{"recording_id", entry.id()},
                                   {"result", kResults.at(static_cast<std::size_t>(report.result))},
                                   {"message", report.line},
                                   {"notes", report.notes},
                                   {"is_data_lost", report.is_data_lost},
                                   {"state", archive::to_string(entry.state)},
                                   {"start_position", entry.summary.start_position},
                                   {"stop_position", entry.summary.stop_position}});
}

// --- checksum

int ArchiveTool::checksum(Arguments words) {
    const auto arguments = parse_checksum_arguments(words);
    auto catalog = open_catalog(platform::Access::read_write);
    const auto files = directory_.segment_files();
    if (arguments.recording_id) (void)find_entry(catalog, *arguments.recording_id);

    struct Segment {
        CatalogEntry* entry;
        std::int64_t base;
    };
    std::vector<Segment> segments;
    std::int64_t total = 0;
    for (auto& entry : catalog.entries()) {
        if (arguments.recording_id && entry.id() != *arguments.recording_id) continue;
        const auto found = files.find(entry.id());
        if (found == files.end() || !archive::check_geometry(entry.summary).empty()) continue;
        std::span<const std::int64_t> bases = found->second.bases;
        if (!arguments.all_segments && !bases.empty()) bases = bases.last(1);
        for (const auto base : bases) segments.push_back({&entry, base});
        total += std::ssize(bases) * entry.summary.segment_file_length;
    }
    progress_.begin("checksum", total, Progress::Unit::bytes);
    json_["recordings"] = ordered_json::array();
    json_["errors"] = ordered_json::array();
    int exit_code = kExitSuccess;
    const auto complain = [&](const CatalogEntry& entry, const std::string& text) {
        auto line = fmt::format("(recordingId={}{}", entry.id(), text);
        print(line);
        json_["errors"].push_back(std::move(line));
        exit_code = kExitRefused;
    };
    for (auto& entry : catalog.entries()) {
        if (arguments.recording_id && entry.id() != *arguments.recording_id) continue;
        directory_.refuse_while_running();
        catalog.update_checksum(entry, arguments.checksum);
        if (const auto field = archive::check_geometry(entry.summary); !field.empty()) {
            complain(entry, fmt::format(") ERR: failed to compute checksums\nbad {}", field));
        }
        json_["recordings"].push_back({{"recording_id", entry.id()}, {"checksum", entry.checksum}});
    }
    catalog.sync();
    archive::ChecksumFile recorded(platform_.storage, directory_.path());
    const auto stamp_of = [&](const CatalogEntry& entry) {
        return archive::record_stamp(catalog.record(entry).data());
    };
    for (const auto& [entry, base] : segments) {
        directory_.refuse_while_running();
        const auto path =
            platform::join_path(directory_.path(), archive::segment_file_name(entry->id(), base));
        if (recorded.is_outdated(entry->id(), stamp_of(*entry))) {
            // The record has just been given a checksum, which therefore proves nothing.
            (void)recorded.rebuild(entry->summary, stamp_of(*entry), false);
        }
        // A new checksum over a damaged frame would hide the damage.
        auto fault = archive::check_recorded_checksums(platform_.storage, entry->summary, path,
                                                       base, recorded.ranges(entry->id()));
        if (!fault) {
            fault = archive::store_checksums(
                platform_.storage, entry->summary, path, base, arguments.checksum,
                [this](std::int64_t bytes) { progress_.advance(bytes); });
        }
        if (fault) complain(*entry, fmt::format(", file={}) ERR: {}", path, *fault));
        if (!fault && recorded.contains(entry->id())) {
            recorded.add_missing(entry->summary, base, arguments.checksum);
        }
    }
    if (recorded.damage().empty()) recorded.save(true);
    progress_.end();
    return exit_code;
}

// --- the catalog

int ArchiveTool::change_state(Arguments arguments, RecordingState from, RecordingState to) {
    const auto id = parse_number(arguments.front(), "recordingId", 0);
    auto catalog = open_catalog(platform::Access::read_write);
    auto& entry = find_entry(catalog, id);
    json_["recording_id"] = id;
    json_["state"] = archive::to_string(to);
    json_["is_changed"] = entry.state != to;
    if (entry.state == to) return kExitSuccess;
    if (entry.state != from) {
        throw Error(fmt::format("ERROR - (recordingId={}) state transition {} -> {} is not allowed",
                                id, archive::to_string(entry.state), archive::to_string(to)));
    }
    catalog.set_state(entry, to);
    catalog.sync();
    print(fmt::format("(recordingId={}) changed state to {}", id, archive::to_string(to)));
    return kExitSuccess;
}

int ArchiveTool::mark_valid(Arguments arguments) {
    return change_state(arguments, RecordingState::invalid, RecordingState::valid);
}

int ArchiveTool::mark_invalid(Arguments arguments) {
    return change_state(arguments, RecordingState::valid, RecordingState::invalid);
}

int ArchiveTool::compact(Arguments) {
    directory_.refuse_while_running();
    json_["is_done"] = false;
    if (!confirm("WARNING: compact permanently deletes every recording that is not valid, and its "
                 "segment files. To see which, run describe-all.")) {
        return kExitSuccess;
    }
    directory_.refuse_while_running();
    progress_.begin("compact", 0, Progress::Unit::files);
    const auto result = archive::compact(
        platform_.storage, directory_, [this](std::int64_t done, std::int64_t total) {
            if (done == 1) progress_.begin("compact", total, Progress::Unit::files);
            progress_.set(done);
        });
    progress_.end();
    print(fmt::format("Compaction result: deleted {} records and reclaimed {} bytes",
                      result.deleted_records, result.reclaimed_bytes));
    json_["is_done"] = true;
    json_["deleted_records"] = result.deleted_records;
    json_["reclaimed_bytes"] = result.reclaimed_bytes;
    json_["deleted_files"] = result.deleted_files;
    return kExitSuccess;
}

int ArchiveTool::delete_orphaned_segments(Arguments arguments) {
    std::optional<std::int64_t> id;
    if (!arguments.empty()) id = parse_number(arguments.front(), "recordingId", 0);
    directory_.refuse_while_running();
    json_["is_done"] = false;
    const auto warning = fmt::format(
        "WARNING: this permanently deletes the segment files that lie outside {}, including "
        "detached segments that could still be attached again.",
        id ? fmt::format("recording {}", *id) : "their recordings");
    if (!confirm(warning)) return kExitSuccess;
    auto catalog = open_catalog(platform::Access::read_write);
    if (id) (void)find_entry(catalog, *id);
    const auto names = archive::find_orphaned_segments(catalog, directory_.segment_files(), id);
    progress_.begin("delete", std::ssize(names), Progress::Unit::files);
    archive::delete_files(platform_.storage, directory_.path(), names,
                          [this](std::int64_t done, std::int64_t) { progress_.set(done); });
    progress_.end();
    json_["is_done"] = true;
    json_["deleted_files"] = names;
    return kExitSuccess;
}

int ArchiveTool::migrate(Arguments) {
    directory_.refuse_while_running();
    json_["is_done"] = false;
    if (!confirm("WARNING: migrate rewrites the archive's files in place, and older software may "
                 "not be able to read them afterwards. Copy the directory first.")) {
        return kExitSuccess;
    }
    directory_.refuse_while_running();
    const auto result = archive::migrate(
        platform_, directory_, options_.mark_timeout_ns,
        [this](std::string_view line) { print(line); },
        [this](std::int64_t done, std::int64_t total) {
            if (done == 1) progress_.begin("migrate", total, Progress::Unit::files);
            progress_.set(done);
        });
    json_["is_done"] = true;
    json_["mark_version"] = result.mark_version;
    json_["catalog_version"] = result.catalog_version;
    json_["steps"] = result.steps;
    return kExitSuccess;
}

}  // namespace tern::tools
