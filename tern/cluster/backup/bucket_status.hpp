#pragma once
// tern-bucket.dat: how far the upload to a bucket has come, for `tern health` and the metrics. It
// is never synced, and exists only in the cluster directory of a process that has a bucket (BKT-6).
//
// Errors: StorageError. Thread safety: none.

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "tern/cluster/checked_record.hpp"
#include "tern/platform/storage.hpp"

namespace tern::cluster {

struct BucketStatus {
    static constexpr std::string_view kFileName = "tern-bucket.dat";

    std::int32_t checksum = 0;
    std::int32_t version = 1;
    std::int64_t position = 0;          ///< The bucket has the log up to here.
    std::int64_t uploaded_ms = 0;       ///< the time of its latest manifest, or 0
    std::int64_t waiting_since_ms = 0;  ///< when the oldest data that it lacks was committed, or 0
    std::array<char, 480> padded_problem{};

    bool operator==(const BucketStatus&) const = default;

    /// It is empty unless the latest attempt has failed.
    [[nodiscard]] std::string_view problem() const noexcept {
        const std::string_view all(padded_problem.data(), padded_problem.size());
        return all.substr(0, all.find('\0'));
    }
    [[nodiscard]] std::int64_t lag_ms(std::int64_t now_ms) const noexcept {
        return waiting_since_ms <= 0 ? 0 : std::max<std::int64_t>(now_ms - waiting_since_ms, 0);
    }

    /// The file is changed in place, so a read may have to be repeated.
    [[nodiscard]] static std::optional<BucketStatus> read(platform::Storage& storage,
                                                          const std::string& cluster_directory) {
        const std::string path = platform::join_path(cluster_directory, kFileName);
        for (int attempt = 0; attempt < 3 && storage.exists(path); ++attempt) {
            BucketStatus status;
            storage.open(path, platform::Access::read_only)
                ->read_at(0, std::as_writable_bytes(std::span(&status, 1)));
            if (status.checksum == record_checksum(status) && status.version == 1) return status;
        }
        return std::nullopt;
    }
};

}  // namespace tern::cluster
