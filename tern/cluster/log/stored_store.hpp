#pragma once
// Finds a service's store in the messages of its stored snapshot (STO-4).
//
// Errors: tern::Error. Thread safety: none.

#include <functional>
#include <optional>

#include "tern/cluster/service/snapshot_records.hpp"
#include "tern/cluster/store/checkpoint/store_directory.hpp"
#include "tern/cluster/store/store_records.hpp"

namespace tern::cluster {

class StoredStore {
  public:
    /// `on_pages` gets the pages of a store that lies in the snapshot itself.
    explicit StoredStore(std::function<void(ConstBytes)> on_pages = [](ConstBytes) {})
        : on_pages_(std::move(on_pages)) {}
    StoredStore(const StoredStore&) = delete;
    StoredStore& operator=(const StoredStore&) = delete;

    void take(ConstBytes message);
    // Call these two after the last message.
    [[nodiscard]] bool exists() const;
    /// Returns nothing unless the pages are in the directory. Throws if that lacks the checkpoint.
    [[nodiscard]] std::optional<Checkpoint> checkpoint(const StoreDirectory& directory) const;

  private:
    std::function<void(ConstBytes)> on_pages_;
    StoreRecords store_;
    SnapshotRecords records_{[this](ConstBytes record) { take_record(record); }};
    bool has_records_ = false;  // The container's own messages come first.
    bool has_store_mark_ = false;
    bool is_other_format_ = false;

    void take_record(ConstBytes record);
};

}  // namespace tern::cluster
