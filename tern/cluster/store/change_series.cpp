#include "tern/cluster/store/change_series.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/store/canonical_pages.hpp"
#include "tern/cluster/store/page_patch.hpp"

namespace tern::cluster {
namespace {

constexpr std::int64_t kSeriesCacheLength = 4 << 20;

StorePlace place_of_series(StorePlace place) {
    place.cache_length = std::min(place.cache_length, kSeriesCacheLength);
    return place;
}

bool apply_patches(ConstBytes patches, std::uint32_t page_count, WorkingFile& file) {
    for (PackedReader reader(patches, "a change entry"); !reader.rest().empty();) {
        const PagePatch patch = PagePatch::read(reader);
        reader.require(patch.number < page_count, "a page lies beyond the store's end");
        // A page that is replaced need not be read.
        if (patch.replaces_page) file.write(patch.number * WorkingFile::kPageLength, StorePage{});
        StorePage& page = file.edit(patch.number);
        if (patch.number == 0) clear_own_counters(page);
        if (!patch.apply(page)) return false;
    }
    return true;
}

}  // namespace

ChangeSeries::ChangeSeries(StorePlace place) : waiting_(place_of_series(std::move(place))) {}

void ChangeSeries::clear() {
    waiting_.truncate(0);
    if (std::ssize(outcomes_) > kSeriesCacheLength) std::string().swap(outcomes_);
    outcomes_.clear();
}

void ChangeSeries::add(const ChangeEntry& entry) {
    if (std::exchange(leadership_term_id_, entry.leadership_term_id) != entry.leadership_term_id &&
        !planted(Fault::unfinished_changes_kept))
        clear();
    outcomes_ += as_text(entry.outcomes);
    if (entry.has(ChangeEntry::kEndsSeries)) return;
    const auto length = static_cast<std::uint32_t>(entry.patches.size());
    waiting_.write(waiting_.size(), std::as_bytes(std::span(&length, 1)));
    waiting_.write(waiting_.size(), entry.patches);
}

bool ChangeSeries::finish(const ChangeEntry& last, WorkingFile& file) {
    bool is_equal = true;
    std::vector<std::byte> patches;
    for (std::int64_t offset = 0; offset < waiting_.size() && is_equal;) {
        std::uint32_t length = 0;
        waiting_.read(offset, std::as_writable_bytes(std::span(&length, 1)));
        offset += std::int64_t{sizeof length};
        patches.resize(length);
        waiting_.read(std::exchange(offset, offset + length), patches);
        is_equal = apply_patches(patches, last.page_count, file);
    }
    clear();
    if (!is_equal || !apply_patches(last.patches, last.page_count, file)) return false;
    // A store never shrinks, so one that was longer than the leader's now ends with zeros.
    const std::int64_t length = last.page_count * WorkingFile::kPageLength;
    for (std::int64_t offset = length;
         last.has(ChangeEntry::kReplacesStore) && offset < file.size();
         offset += WorkingFile::kPageLength)
        file.write(offset, StorePage{});
    file.grow(std::max(file.size(), length));
    return true;
}

}  // namespace tern::cluster
