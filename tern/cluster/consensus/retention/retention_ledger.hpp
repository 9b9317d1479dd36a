#pragma once
// What must be erased, and which backups exist (ERA-1). Members merge their ledgers in any order
// and get the same result. A backup's ledger lists only itself. Pure.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/cluster/backup/backup_record.hpp"

namespace tern::cluster {

struct RetentionPoints {
    std::int64_t erase_before = 0;
    /// The latest snapshot that a leader has placed in a new segment, and when it did so.
    std::int64_t cut_position = 0;
    std::int64_t cut_ms = 0;

    bool operator==(const RetentionPoints&) const = default;
};

class RetentionLedger {
  public:
    static constexpr std::size_t kMaxBackups = 16;

    [[nodiscard]] const RetentionPoints& points() const noexcept { return points_; }
    /// The owner itself has nothing from before this position. It is never merged.
    [[nodiscard]] std::int64_t erased_before() const noexcept { return erased_before_; }
    [[nodiscard]] bool is_erasing() const noexcept { return erased_before_ < points_.erase_before; }
    /// They include the forgotten ones.
    [[nodiscard]] std::span<const BackupRecord> records() const noexcept { return records_; }
    [[nodiscard]] std::vector<BackupRecord> backups() const;
    [[nodiscard]] const BackupRecord* find(std::uint64_t id) const noexcept;
    /// It rises with each change that a restart must not lose. Positions do not count.
    [[nodiscard]] std::int64_t version() const noexcept { return version_; }

    void merge(const RetentionPoints& points);
    /// Returns whether the record is newer than the known one, and the ledger has room for it.
    bool merge(const BackupRecord& record);
    /// The same for a backup's own report, which is always newer.
    bool report(BackupRecord record);
    /// Returns false if no backup has this name.
    bool forget(std::string_view name);
    void on_erased() noexcept;

    [[nodiscard]] std::string encode() const;
    /// Damaged bytes give an empty ledger. Throws Error if a later release has written them.
    [[nodiscard]] static RetentionLedger decode(ConstBytes bytes);

  private:
    RetentionPoints points_;
    std::int64_t erased_before_ = 0;
    std::vector<BackupRecord> records_;
    std::int64_t version_ = 0;
};

}  // namespace tern::cluster
