#include "tern/cluster/store/store_records.hpp"

#include <fmt/format.h>

#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/store/database.hpp"

namespace tern::cluster {
namespace {

/// A client cannot make another record begin like this.
constexpr std::string_view kStoreMark{"\0TERN SQL STORE\0\xFF\x01\xFE\x02\xFD\x03\xFC\x84", 24};
constexpr std::uint64_t kFormatWithPages = 1;
constexpr std::uint64_t kFormatWithCheckpoint = 2;

}  // namespace

std::string StoreHeader::encode() const {
    std::string record(kStoreMark);
    append_packed(record, checkpoint_id ? kFormatWithCheckpoint : kFormatWithPages);
    append_packed(record, checkpoint_id.value_or(static_cast<std::uint64_t>(page_count)));
    append_packed(record, schema_hash);
    return record;
}

bool StoreHeader::begins(ConstBytes record) noexcept {
    return as_text(record).starts_with(kStoreMark);
}

bool StoreRecords::take(ConstBytes record, FunctionRef<void(ConstBytes)> on_pages) {
    PackedReader reader(record, "the snapshot's store");
    if (unread_pages_ > 0) {
        const std::int64_t count = std::ssize(record) / Database::kPageLength;
        reader.require(count <= unread_pages_ && std::ssize(record) % Database::kPageLength == 0,
                       "a record is not a part of its pages");
        unread_pages_ -= count;
        on_pages(record);
        return true;
    }
    if (header_ || !StoreHeader::begins(record)) return false;
    reader.bytes(kStoreMark.size());
    const auto format = reader.value<std::uint64_t>();
    if (format != kFormatWithPages && format != kFormatWithCheckpoint) {
        throw Error(fmt::format(
            "the snapshot's store has format {}, which needs a later release of Tern", format));
    }
    const auto word = reader.value<std::uint64_t>();
    header_ = {reader.value<std::uint64_t>()};
    if (format == kFormatWithCheckpoint) {
        header_->checkpoint_id = word;
        return true;
    }
    reader.require(word <= INT32_MAX, "its size is invalid");
    unread_pages_ = header_->page_count = static_cast<std::int64_t>(word);
    return true;
}

std::optional<StoreHeader> StoreRecords::finish() const {
    if (unread_pages_ > 0) throw Error("the snapshot ends inside its store");
    return header_;
}

}  // namespace tern::cluster
