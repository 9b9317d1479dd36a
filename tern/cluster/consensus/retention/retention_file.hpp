#pragma once
// tern-retention.dat: the RetentionLedger of a member or a backup (ERA-1).
//
// Errors: StorageError. Thread safety: none.

#include <string>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/retention/retention_ledger.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::cluster {

class RetentionFile {
  public:
    RetentionFile(platform::Storage& storage, std::string directory)
        : storage_(storage),
          directory_(std::move(directory)),
          path_(platform::join_path(directory_, "tern-retention.dat")),
          ledger_(storage.exists(path_) ? RetentionLedger::decode(read_whole_file(storage, path_))
                                        : RetentionLedger{}) {}

    [[nodiscard]] RetentionLedger& ledger() noexcept { return ledger_; }
    [[nodiscard]] const RetentionLedger& ledger() const noexcept { return ledger_; }

    /// An old position only makes a member keep more, so positions are saved once a minute.
    void save(std::int64_t now_ns) {
        const bool is_urgent = ledger_.version() != saved_version_;
        if (!is_urgent && (ledger_.records().empty() || now_ns < next_save_ns_)) return;
        next_save_ns_ = now_ns + 60 * kNanosPerSecond;
        replace_whole_file(storage_, directory_, path_, as_bytes(ledger_.encode()));
        saved_version_ = ledger_.version();
    }

  private:
    platform::Storage& storage_;
    std::string directory_;
    std::string path_;
    RetentionLedger ledger_;
    std::int64_t saved_version_ = ledger_.version();
    std::int64_t next_save_ns_ = INT64_MIN;
};

}  // namespace tern::cluster
