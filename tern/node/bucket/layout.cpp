#include "tern/node/bucket/layout.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <nlohmann/json.hpp>

// NOLINTBEGIN(misc-use-internal-linkage): nlohmann::json finds them by their arguments' namespace.
namespace tern::archive {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RecordingDescriptor, start_position, initial_term_id,
                                   segment_file_length, term_buffer_length, mtu_length, session_id,
                                   stream_id, stripped_channel, original_channel, source_identity)
}

namespace tern::cluster {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RecordingLogEntry, leadership_term_id, term_base_log_position,
                                   log_position, timestamp, service_id)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Checkpoint, position, id, root)
}  // namespace tern::cluster

namespace tern::node::bucket {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Manifest, number, index, writer, time_ms, log_end, is_behind,
                                   tail_position, tail_digest)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LogRun, id, from, to)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SnapshotSummary, position, id, time_ms, bytes, is_full)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Index, identity, log, has_origin, start_ms, runs, snapshots)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SnapshotContents::Part, entry, recording, object_count)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SnapshotContents::Store, service_id, checkpoint, object_count)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SnapshotContents, parts, stores)
// NOLINTEND(misc-use-internal-linkage)

namespace {

constexpr int kBucketFormat = 1;
constexpr std::size_t kNameDigits = 19;

std::string snapshot_folder(const SnapshotSummary& snapshot) {
    return fmt::format("{}-{:016x}/", numbered_name(kSnapshotFolder, snapshot.position),
                       snapshot.id);
}

}  // namespace

std::int64_t Index::end_of_range(std::int64_t position) const {
    for (const LogRun& run : runs) {
        if (run.from <= position) position = std::max(position, run.to);
    }
    return position;
}

std::span<const SnapshotSummary> Index::chain_of(std::size_t snapshot) const {
    std::size_t first = snapshot;
    while (first > 0 && !snapshots[first].is_full) --first;
    return std::span(snapshots).subspan(first, snapshot - first + 1);
}

void Index::remove_before(const SnapshotSummary& snapshot) {
    const std::int64_t position = snapshot.position;
    has_origin = false;
    start_ms = snapshot.time_ms;
    std::erase_if(snapshots, [&](const SnapshotSummary& each) { return each.position < position; });
    while (runs.size() > 1 && runs[1].from <= position) runs.erase(runs.begin());
    runs.front().from = position;
}

std::string numbered_name(std::string_view folder, std::int64_t number) {
    return fmt::format("{}{:0{}}", folder, number, kNameDigits);
}

std::optional<std::int64_t> number_in_name(std::string_view name) {
    const std::string_view digits = name.substr(name.find('/') + 1, kNameDigits);
    std::int64_t number = -1;
    const auto* const end = std::from_chars(digits.begin(), digits.end(), number).ptr;
    return end - digits.begin() == kNameDigits && number >= 0 ? std::optional(number)
                                                              : std::nullopt;
}

std::string name_of(const LogObject& object) {
    return fmt::format("{}-{:0{}}-{:016x}", numbered_name(kLogFolder, object.from), object.to,
                       kNameDigits, object.run);
}

std::optional<LogObject> parse_log_name(std::string_view name) {
    if (name.size() != name_of({}).size()) return std::nullopt;
    LogObject object{number_in_name(name).value_or(0)};
    const auto* const dash =
        std::from_chars(name.begin() + kLogFolder.size() + kNameDigits + 1, name.end(), object.to)
            .ptr;
    if (dash != name.end()) std::from_chars(dash + 1, name.end(), object.run, 16);
    return name_of(object) == name && object.to > object.from ? std::optional(object)
                                                              : std::nullopt;
}

std::string contents_name(const SnapshotSummary& snapshot) {
    return snapshot_folder(snapshot) + "contents";
}

std::string part_name(const SnapshotSummary& snapshot, std::size_t part, std::int64_t number) {
    return fmt::format("{}part-{}-{:08}", snapshot_folder(snapshot), part, number);
}

std::string pages_name(const SnapshotSummary& snapshot, std::int32_t service_id,
                       std::int64_t number) {
    return fmt::format("{}pages-{}-{:08}", snapshot_folder(snapshot), service_id, number);
}

template <typename Document>
std::string encode_document(const Document& document) {
    nlohmann::json json = document;
    json["format"] = kBucketFormat;
    return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

template <typename Document>
Document decode_document(std::string_view text) try {
    const auto json = nlohmann::json::parse(text);
    if (json.at("format") != kBucketFormat)
        throw Error("a later release of Tern has written to the bucket. Run that release");
    return json.get<Document>();
} catch (const nlohmann::json::exception& error) {
    throw Error(fmt::format("the bucket has a description that cannot be read: {}", error.what()));
}

template std::string encode_document(const Manifest&);
template std::string encode_document(const Index&);
template std::string encode_document(const SnapshotContents&);
template Manifest decode_document(std::string_view);
template Index decode_document(std::string_view);
template SnapshotContents decode_document(std::string_view);

}  // namespace tern::node::bucket
