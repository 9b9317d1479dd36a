#include "tern/cluster/store/working_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/word_hash.hpp"

namespace tern::cluster {
namespace {

std::uint32_t page_checksum(ConstBytes page) {
    return std::max(static_cast<std::uint32_t>(mix_bytes(0, page)), 1U);
}

/// Calls `action(page, offset in the page, part of bytes)` for each page in the range.
template <typename Span, typename Action>
void for_each_page_part(std::int64_t offset, Span bytes, const Action& action) {
    constexpr std::size_t kLength = WorkingFile::kPageLength;
    for (auto at = static_cast<std::size_t>(offset); !bytes.empty();) {
        const std::size_t length = std::min(bytes.size(), kLength - (at % kLength));
        action(at / kLength, at % kLength, bytes.first(length));
        bytes = bytes.subspan(length);
        at += length;
    }
}

}  // namespace

void WorkingFile::read(std::int64_t offset, Bytes into) {
    for_each_page_part(offset, into, [&](std::size_t page, std::size_t skipped, Bytes part) {
        if (page < pages_.size() && pages_[page].slot != kNone) {
            std::memcpy(part.data(), slots_[pages_[page].slot].bytes->data() + skipped,
                        part.size());
        } else if (part.size() == kPageLength) {
            read_uncached(page, part);
        } else {
            Page whole;
            read_uncached(page, whole);
            std::memcpy(part.data(), whole.data() + skipped, part.size());
        }
    });
}

void WorkingFile::write(std::int64_t offset, ConstBytes from) {
    for_each_page_part(offset, from, [&](std::size_t page, std::size_t skipped, ConstBytes part) {
        std::memcpy(cache(page, part.size() < kPageLength).data() + skipped, part.data(),
                    part.size());
    });
    size_ = std::max(size_, offset + std::ssize(from));
}

void WorkingFile::truncate(std::int64_t size) {
    if (size >= size_) return;
    const auto count = static_cast<std::size_t>((size + kPageLength - 1) / kPageLength);
    if (const auto kept = static_cast<std::size_t>(size % kPageLength); kept != 0)
        std::ranges::fill(Bytes(cache(count - 1, true)).subspan(kept), std::byte{});
    bool is_on_disk = false;
    for (; pages_.size() > count; pages_.pop_back()) {
        if (const std::uint32_t slot = pages_.back().slot; slot != kNone) {
            std::swap(slots_[slot], slots_.back());
            if (slots_[slot].page != kNone) pages_[slots_[slot].page].slot = slot;
            slots_.pop_back();
        }
        is_on_disk = is_on_disk || pages_.back().checksum != 0;
    }
    if (is_on_disk) file_->truncate(static_cast<std::int64_t>(count) * kPageLength);
    size_ = size;
}

/// SQLite has a cache of its own for the pages that it reads.
void WorkingFile::read_uncached(std::size_t page, Bytes into) {
    if (page >= pages_.size() || pages_[page].checksum == 0) {
        std::ranges::fill(into, std::byte{});
        return;
    }
    const std::size_t length = file_->read_at(static_cast<std::int64_t>(page) * kPageLength, into);
    if ((length == into.size() && page_checksum(into) == pages_[page].checksum) ||
        planted(Fault::store_pages_unchecked))
        return;
    throw AgentTermination::curable(
        fmt::format("the member must restart: page {} of the store's working file {} is damaged. "
                    "The restart rebuilds that file from a snapshot and the log. Check the disk",
                    page, place_.path));
}

WorkingFile::Page& WorkingFile::cache(std::size_t page, bool needs_content) {
    if (page >= pages_.size()) pages_.resize(page + 1);
    PageState& state = pages_[page];
    if (state.slot == kNone) {
        const std::size_t index = free_slot();
        if (needs_content) read_uncached(page, *slots_[index].bytes);
        slots_[index].page = static_cast<std::uint32_t>(page);
        state.slot = static_cast<std::uint32_t>(index);
    } else {
        slots_[state.slot].is_recent = true;
    }
    return *slots_[state.slot].bytes;
}

/// The clock algorithm: a page that was written again since the hand last passed it stays.
std::size_t WorkingFile::free_slot() {
    const auto room = place_.cache_length - (std::ssize(pages_) * std::int64_t{sizeof(PageState)});
    const auto limit =
        std::max(static_cast<std::size_t>(std::max(room / kPageLength, 0L)), kMinSlots);
    if (place_.storage == nullptr || slots_.size() < limit) {
        slots_.push_back({std::make_unique_for_overwrite<Page>()});
        return slots_.size() - 1;
    }
    for (; slots_.size() > limit; slots_.pop_back()) write_back(slots_.back());
    do {
        hand_ = (hand_ + 1) % slots_.size();
    } while (std::exchange(slots_[hand_].is_recent, false));
    write_back(slots_[hand_]);
    return hand_;
}

void WorkingFile::write_back(Slot& slot) {
    if (slot.page == kNone) return;
    if (!file_) {
        // Without a name, the file disappears with the process, however that ends.
        place_.storage->remove(place_.path);
        file_ =
            place_.storage->create(place_.path, {.visibility = platform::Visibility::owner_only});
        place_.storage->remove(place_.path);
    }
    file_->write_at(slot.page * kPageLength, *slot.bytes);
    pages_[std::exchange(slot.page, kNone)] = {.checksum = page_checksum(*slot.bytes)};
}

}  // namespace tern::cluster
