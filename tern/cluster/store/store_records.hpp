#pragma once
// The records of a store in a service's snapshot: a header, and perhaps its pages (STO-4). Pure.

#include <cstdint>
#include <optional>
#include <string>

#include "tern/base/bytes.hpp"
#include "tern/base/function_ref.hpp"

namespace tern::cluster {

struct StoreHeader {
    std::uint64_t schema_hash = 0;
    /// The pages either follow in the snapshot, or are in a checkpoint.
    std::int64_t page_count = 0;
    std::optional<std::uint64_t> checkpoint_id{};

    [[nodiscard]] std::string encode() const;
    [[nodiscard]] static bool begins(ConstBytes record) noexcept;
};

/// Its functions throw Error for records that are damaged, or of a later format.
class StoreRecords {
  public:
    /// Returns false if the record is not the store's.
    bool take(ConstBytes record, FunctionRef<void(ConstBytes)> on_pages);
    /// Call it at the end of the snapshot. Returns nothing if there was no store.
    [[nodiscard]] std::optional<StoreHeader> finish() const;
    [[nodiscard]] const std::optional<StoreHeader>& header() const noexcept { return header_; }

  private:
    std::optional<StoreHeader> header_;
    std::int64_t unread_pages_ = 0;
};

}  // namespace tern::cluster
