#pragma once
// tern-backup.dat and tern-relay.dat: where a backup's or a relay's data has come from (CLF-22.8).
//
// Errors: StorageError. Thread safety: none.

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "tern/cluster/checked_record.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::cluster {

struct BackupOrigin {
    ClusterIdentity identity{};  ///< A single member, or one that runs Aeron, has none.
    std::int64_t member_id = -1;
    std::int64_t log_start_time_ms = 0;  ///< of that member's recording of the log

    bool operator==(const BackupOrigin&) const = default;

    [[nodiscard]] bool is_other_cluster(const BackupOrigin& other) const {
        return identity.is_set() && other.identity.is_set() && identity != other.identity;
    }
    [[nodiscard]] bool is_same_cluster(const BackupOrigin& other) const {
        return (identity.is_set() && identity == other.identity) ||
               (member_id == other.member_id && log_start_time_ms == other.log_start_time_ms);
    }
};

class BackupOriginFile {
  public:
    static constexpr std::string_view kName = "tern-backup.dat";

    /// Throws Error if a later release wrote the file.
    BackupOriginFile(platform::Storage& storage, const std::string& directory,
                     std::string_view name = kName)
        : storage_(storage), directory_(directory), path_(platform::join_path(directory, name)) {
        if (!storage_.exists(path_)) return;
        Record record;
        storage_.open(path_, platform::Access::read_only)
            ->read_at(0, std::as_writable_bytes(std::span(&record, 1)));
        if (record.checksum != record_checksum(record)) return;
        if (record.version != kVersion) {
            throw Error(
                fmt::format("{} has format version {}, but this release of Tern reads only version "
                            "{}. Run the release that wrote it",
                            path_, record.version, kVersion));
        }
        origin_ = record.origin;
    }

    /// If the file is missing or damaged, this matches no cluster and contradicts none.
    [[nodiscard]] const BackupOrigin& get() const { return origin_; }
    void save(BackupOrigin origin) {
        if (origin == origin_) return;
        replace_whole_file(storage_, directory_, path_,
                           record_bytes(with_checksum(Record{.origin = origin})));
        origin_ = origin;
    }

  private:
    static constexpr std::uint32_t kVersion = 1;
    struct Record {
        std::int32_t checksum = 0;
        std::uint32_t version = kVersion;
        BackupOrigin origin{};
    };

    platform::Storage& storage_;
    std::string directory_;
    std::string path_;
    BackupOrigin origin_;
};

}  // namespace tern::cluster
