#include "tern/archive/outlying_segments.hpp"

#include <utility>

#include "tern/archive/segment_file.hpp"

namespace tern::archive {
namespace {

/// A longer range is looked up in the directory, because a damaged stop position in the catalog can
/// imply billions of segments.
constexpr std::int64_t kMaxComputedNames = 65'536;

bool holds(const RecordingSummary& recording, const SegmentFileName& file) {
    const auto geometry = recording.geometry();
    return !file.deleted && file.base_position >= geometry.segment_base(recording.start_position) &&
           file.base_position <= geometry.segment_base(recording.stop_position);
}

}  // namespace

OutlyingSegments::OutlyingSegments(platform::Storage& storage, std::string archive_directory,
                                   const Catalog& catalog)
    : storage_(storage), directory_(std::move(archive_directory)) {
    for (const auto& name : storage_.list(directory_)) {
        const auto file = parse_segment_file_name(name);
        if (!file) continue;
        const auto recording = catalog.find(file->recording_id);
        if (recording && !holds(*recording, *file)) add(file->recording_id, name);
    }
}

void OutlyingSegments::detach(const RecordingSummary& recording, std::int64_t new_start) {
    const auto first = recording.geometry().segment_base(recording.start_position);
    for (const auto& name : names_between(recording, first, new_start - 1)) {
        add(recording.recording_id, name);
    }
}

std::vector<std::string> OutlyingSegments::names_between(const RecordingSummary& recording,
                                                         std::int64_t first,
                                                         std::int64_t last) const {
    const auto id = recording.recording_id;
    const std::int64_t length = recording.segment_file_length;
    std::vector<std::string> names;
    if ((last - first) / length < kMaxComputedNames) {
        for (std::int64_t offset = 0; offset <= last - first; offset += length)
            names.push_back(segment_file_name(id, first + offset));
        return names;
    }
    for (const auto base : list_segments(storage_, directory_, id)) {
        if (base >= first && base <= last) names.push_back(segment_file_name(id, base));
    }
    return names;
}

void OutlyingSegments::add(std::int64_t recording_id, const std::string& name) {
    names_[recording_id].insert(name);
}

void OutlyingSegments::remove(std::int64_t recording_id, const std::string& name) {
    const auto it = names_.find(recording_id);
    if (it == names_.end()) return;
    it->second.erase(name);
    if (it->second.empty()) names_.erase(it);
}

bool OutlyingSegments::is_there(const std::string& name) const {
    return storage_.exists(platform::join_path(directory_, name));
}

void OutlyingSegments::add_run(Names& names, const RecordingSummary& recording, std::int64_t base,
                               std::int64_t step) const {
    for (; base >= 0; base += step) {
        auto name = segment_file_name(recording.recording_id, base);
        if (!is_there(name)) return;
        names.insert(std::move(name));
    }
}

/// Of what was noted the files that are there still.
OutlyingSegments::Names OutlyingSegments::noted(std::int64_t recording_id) const {
    const auto it = names_.find(recording_id);
    if (it == names_.end()) return {};
    Names names = it->second;
    std::erase_if(names, [&](const std::string& name) { return !is_there(name); });
    return names;
}

OutlyingSegments::Names OutlyingSegments::outlying(const RecordingSummary& recording) const {
    Names names = noted(recording.recording_id);
    const std::int64_t length = recording.segment_file_length;
    const auto first = recording.geometry().segment_base(recording.start_position);
    add_run(names, recording, first - length, -length);
    return names;
}

std::vector<std::string> OutlyingSegments::all_files(const RecordingSummary& recording) const {
    auto names = outlying(recording);
    const std::int64_t length = recording.segment_file_length;
    const auto first = recording.geometry().segment_base(recording.start_position);
    const auto last = recording.geometry().segment_base(recording.stop_position);
    for (auto& name : names_between(recording, first, last)) {
        if (is_there(name)) names.insert(std::move(name));
    }
    add_run(names, recording, last + length, length);
    return {names.begin(), names.end()};
}

std::vector<std::string> OutlyingSegments::detached_files(const RecordingSummary& recording) const {
    auto names = outlying(recording);
    const auto first = recording.geometry().segment_base(recording.start_position);
    std::erase_if(names, [&](const std::string& name) {
        return parse_segment_file_name(name)->base_position >= first;
    });
    return {names.begin(), names.end()};
}

std::vector<std::string> OutlyingSegments::files_behind(const RecordingSummary& recording) const {
    const auto last = recording.geometry().segment_base(recording.stop_position);
    Names names = noted(recording.recording_id);
    std::erase_if(names, [&](const std::string& name) {
        const auto file = parse_segment_file_name(name);
        return file->deleted || file->base_position <= last;
    });
    const std::int64_t length = recording.segment_file_length;
    add_run(names, recording, last + length, length);
    return {names.begin(), names.end()};
}

}  // namespace tern::archive
