#pragma once
// The objects of a bucket: their names, and those that describe the others (BKT-2). Pure.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tern/archive/recording_descriptor.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/store/checkpoint/store_directory.hpp"

namespace tern::node::bucket {

/// An object of frames or pages ends after it has reached this length.
inline constexpr std::size_t kObjectLength = 4 << 20;

/// The bucket's latest manifest says what it holds.
struct Manifest {
    std::int64_t number = 0;
    std::string index;
    std::uint64_t writer = 0;  ///< random, and the same while one process runs
    std::int64_t time_ms = 0;
    std::int64_t log_end = 0;
    bool is_behind = false;  ///< The writer has much more to upload.
    /// The last frame that begins a message, by which another writer recognises the log.
    std::int64_t tail_position = -1;
    std::uint64_t tail_digest = 0;

    bool operator==(const Manifest&) const = default;
};

/// Consecutive objects of the log, whose names end with `id`.
struct LogRun {
    std::uint64_t id = 0;
    std::int64_t from = 0;
    std::int64_t to = 0;  ///< For the last run, the manifest has it.
};

struct SnapshotSummary {
    std::int64_t position = 0;
    std::uint64_t id = 0;
    std::int64_t time_ms = 0;
    std::int64_t bytes = 0;
    /// It has all pages of its stores. Otherwise it has those that differ from the previous one's.
    bool is_full = true;
};

/// What changes seldom. Many manifests share one index.
struct Index {
    std::string identity;  ///< It is empty if the cluster has none.
    archive::RecordingDescriptor log;
    bool has_origin = false;  ///< The log can be replayed from position 0, without a snapshot.
    std::int64_t start_ms = 0;
    std::vector<LogRun> runs{};
    std::vector<SnapshotSummary> snapshots{};  ///< the oldest first

    [[nodiscard]] std::int64_t start() const { return runs.empty() ? 0 : runs.front().from; }
    /// How far the log continues from this position without a gap.
    [[nodiscard]] std::int64_t end_of_range(std::int64_t position) const;
    /// The snapshots whose pages make up the one with this index, the oldest first.
    [[nodiscard]] std::span<const SnapshotSummary> chain_of(std::size_t snapshot) const;
    void remove_before(const SnapshotSummary& snapshot);
};

struct SnapshotContents {
    struct Part {
        cluster::RecordingLogEntry entry;
        archive::RecordingDescriptor recording;
        std::int64_t object_count = 0;
    };
    struct Store {
        std::int32_t service_id = 0;
        cluster::Checkpoint checkpoint;
        std::int64_t object_count = 0;
    };

    std::vector<Part> parts;  ///< the consensus module's first
    std::vector<Store> stores;
};

struct LogObject {
    std::int64_t from = 0;
    std::int64_t to = 0;
    std::uint64_t run = 0;
};

inline constexpr std::string_view kManifestFolder = "manifests/";
inline constexpr std::string_view kIndexFolder = "index/";
inline constexpr std::string_view kLogFolder = "log/";
inline constexpr std::string_view kSnapshotFolder = "snapshots/";

/// The names in a folder begin with a number, and sort by it.
[[nodiscard]] std::string numbered_name(std::string_view folder, std::int64_t number);
[[nodiscard]] std::optional<std::int64_t> number_in_name(std::string_view name);
[[nodiscard]] std::string name_of(const LogObject& object);
[[nodiscard]] std::optional<LogObject> parse_log_name(std::string_view name);
[[nodiscard]] std::string contents_name(const SnapshotSummary& snapshot);
[[nodiscard]] std::string part_name(const SnapshotSummary& snapshot, std::size_t part,
                                    std::int64_t number);
[[nodiscard]] std::string pages_name(const SnapshotSummary& snapshot, std::int32_t service_id,
                                     std::int64_t number);

// These exist for Manifest, Index and SnapshotContents.
template <typename Document>
[[nodiscard]] std::string encode_document(const Document& document);
/// Throws Error.
template <typename Document>
[[nodiscard]] Document decode_document(std::string_view text);

}  // namespace tern::node::bucket
