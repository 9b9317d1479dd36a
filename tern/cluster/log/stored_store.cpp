#include "tern/cluster/log/stored_store.hpp"

#include <fmt/format.h>

namespace tern::cluster {

/// A service that writes its own messages may begin one like records by chance.
void StoredStore::take(ConstBytes message) try {
    has_records_ = has_records_ || as_text(message).starts_with("TERNREC");
    if (has_records_ && !is_other_format_) records_.take(message);
} catch (const Error&) {
    if (has_store_mark_) throw;
    is_other_format_ = true;
}

void StoredStore::take_record(ConstBytes record) {
    has_store_mark_ = has_store_mark_ || StoreHeader::begins(record);
    store_.take(record, on_pages_);
}

bool StoredStore::exists() const {
    if (has_store_mark_ && !records_.is_complete()) throw Error("the snapshot is incomplete");
    return store_.finish().has_value();
}

std::optional<Checkpoint> StoredStore::checkpoint(const StoreDirectory& directory) const {
    if (!exists() || !store_.header()->checkpoint_id) return std::nullopt;
    if (const auto found = directory.find(*store_.header()->checkpoint_id)) return found;
    throw Error(fmt::format("{} lacks the snapshot's checkpoint", directory.path()));
}

}  // namespace tern::cluster
