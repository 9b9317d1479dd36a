#include "tern/cluster/store/working_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/store/write_behind.hpp"
#include "tern/cluster/word_hash.hpp"

namespace tern::cluster {
namespace {

/// The index may take this part of the cache. Further entries go into the file.
constexpr std::int64_t kIndexDivisor = 4;

std::uint32_t page_checksum(std::uint32_t number, ConstBytes page) {
    return static_cast<std::uint32_t>(mix_bytes(mix_word(0, number), page));
}

std::uint32_t pages_for(std::int64_t length) {
    return static_cast<std::uint32_t>((length + WorkingFile::kPageLength - 1) /
                                      WorkingFile::kPageLength);
}

/// Calls `action(page, offset in the page, part of bytes)` for each page in the range.
template <typename Span, typename Action>
void for_each_page_part(std::int64_t offset, Span bytes, const Action& action) {
    constexpr std::size_t kLength = WorkingFile::kPageLength;
    for (auto at = static_cast<std::size_t>(offset); !bytes.empty();) {
        const std::size_t length = std::min(bytes.size(), kLength - (at % kLength));
        action(static_cast<std::uint32_t>(at / kLength), at % kLength, bytes.first(length));
        bytes = bytes.subspan(length);
        at += length;
    }
}

}  // namespace

/// It caches nothing, because SQLite has a cache of its own for the pages that it reads.
void WorkingFile::read(std::int64_t offset, Bytes into) const {
    for_each_page_part(offset, into, [&](std::uint32_t number, std::size_t skipped, Bytes part) {
        StorePage spare;
        std::memcpy(part.data(), view(number, spare).data() + skipped, part.size());
    });
}

const StorePage& WorkingFile::view(std::uint32_t number, StorePage& spare) const {
    if (const auto found = own_->states.find(number);
        found != own_->states.end() && found->second.slot != kNone)
        return *own_->slots[found->second.slot].bytes;
    read_page_or_zeros(number, spare);
    return spare;
}

StorePage& WorkingFile::edit(std::uint32_t number) {
    if (before_write_) before_write_(number);
    const bool exists = number * kPageLength < size_;
    StorePage& page = cache(number, exists);
    if (!exists) page.fill(std::byte{});
    size_ = std::max(size_, (number + 1L) * kPageLength);
    return page;
}

void WorkingFile::write(std::int64_t offset, ConstBytes from) {
    for_each_page_part(offset, from, [&](std::uint32_t page, std::size_t skipped, ConstBytes part) {
        if (before_write_) before_write_(page);
        std::memcpy(cache(page, part.size() < kPageLength).data() + skipped, part.data(),
                    part.size());
    });
    size_ = std::max(size_, offset + std::ssize(from));
}

void WorkingFile::truncate(std::int64_t size) {
    if (size >= size_) return;
    if (const auto kept = static_cast<std::size_t>(size % kPageLength); kept != 0)
        std::ranges::fill(Bytes(cache(pages_for(size) - 1, true)).subspan(kept), std::byte{});
    auto& slots = own_->slots;
    bool has_free_blocks = false;
    for (std::uint32_t number = pages_for(size); number < pages_for(size_); ++number) {
        recall_entry(number);
        const auto found = own_->states.find(number);
        if (found == own_->states.end()) continue;
        if (const std::uint32_t slot = found->second.slot; slot != kNone) {
            std::swap(slots[slot], slots.back());
            if (slots[slot].page != kNone) own_->states[slots[slot].page].slot = slot;
            slots.pop_back();
        }
        if (found->second.block != kNone) {
            own_->free_blocks.push_back(found->second.block);
            has_free_blocks = true;
        }
        own_->states.erase(found);
    }
    auto& index = own_->index_blocks;
    for (auto next = index.lower_bound(pages_for(size + ((kEntriesPerBlock - 1) * kPageLength)) /
                                       kEntriesPerBlock);
         next != index.end(); next = index.erase(next)) {
        own_->free_blocks.push_back(next->second.block);
        has_free_blocks = true;
    }
    if (has_free_blocks) release_blocks();
    size_ = size;
}

/// Shortens the file on disk, and orders its free blocks so that the first is used next.
void WorkingFile::release_blocks() {
    auto& blocks = own_->free_blocks;
    std::ranges::sort(blocks);
    for (; !blocks.empty() && blocks.back() + 1 == own_->block_count; --own_->block_count)
        blocks.pop_back();
    std::ranges::reverse(blocks);
    own_->file->truncate(own_->block_count * kPageLength);
}

bool WorkingFile::free_part() noexcept try {
    return own_->file && free_end_of(*own_->file);
} catch (const std::exception&) {
    return false;  // Closing the file frees the rest.
}

void WorkingFile::for_each_written(FunctionRef<void(std::uint32_t)> action) const {
    std::vector<std::uint32_t> numbers;
    numbers.reserve(own_->states.size());
    for (const auto& [number, state] : own_->states) numbers.push_back(number);
    std::ranges::sort(numbers);
    auto next = numbers.begin();
    for (const auto& [group, index] : own_->index_blocks) {
        for (std::uint32_t i = 0; i < kEntriesPerBlock; ++i) {
            if (!index.has_entry[i]) continue;
            const std::uint32_t number = (group * kEntriesPerBlock) + i;
            for (; next != numbers.end() && *next < number; ++next) action(*next);
            action(number);
        }
    }
    for (; next != numbers.end(); ++next) action(*next);
}

std::optional<WorkingFile::PageState> WorkingFile::find(platform::File* file,
                                                        std::uint32_t number) const {
    if (const auto found = own_->states.find(number); found != own_->states.end())
        return found->second;
    const auto index = own_->index_blocks.find(number / kEntriesPerBlock);
    if (index == own_->index_blocks.end() || !index->second.has_entry[number % kEntriesPerBlock])
        return std::nullopt;
    Entry entry;
    file->read_at(index->second.offset_of(number), std::as_writable_bytes(std::span(&entry, 1)));
    return PageState{.block = entry.block, .checksum = entry.checksum};
}

/// A damaged entry could name another page's block, so it must match its page before that is
/// overwritten.
void WorkingFile::recall_entry(std::uint32_t number) {
    const auto index = own_->index_blocks.find(number / kEntriesPerBlock);
    if (index == own_->index_blocks.end() || !index->second.has_entry[number % kEntriesPerBlock])
        return;
    own_->states.emplace(number, find(own_->file.get(), number).value_or(PageState{}));
    index->second.has_entry.reset(number % kEntriesPerBlock);
    StorePage page;
    read_stored(own_->file.get(), number, page);
}

void WorkingFile::spill_entry(std::uint32_t number, const PageState& state) {
    IndexBlock& index = own_->index_blocks[number / kEntriesPerBlock];
    if (index.block == kNone) index.block = take_block();
    const Entry entry{state.block, state.checksum};
    own_->file->write_at(index.offset_of(number), std::as_bytes(std::span(&entry, 1)));
    index.has_entry.set(number % kEntriesPerBlock);
    own_->states.erase(number);
}

std::uint32_t WorkingFile::take_block() {
    if (own_->free_blocks.empty()) return own_->block_count++;
    const std::uint32_t block = own_->free_blocks.back();
    own_->free_blocks.pop_back();
    return block;
}

bool WorkingFile::read_stored(platform::File* file, std::uint32_t number, StorePage& into) const {
    const auto state = find(file, number);
    if (!state) return false;
    if (state->slot != kNone) {
        into = *own_->slots[state->slot].bytes;
        return true;
    }
    const std::size_t length = file->read_at(state->block * kPageLength, into);
    if ((length == into.size() && page_checksum(number, into) == state->checksum) ||
        planted(Fault::store_pages_unchecked))
        return true;
    throw AgentTermination::curable(
        fmt::format("the member must restart: page {} of the store's working file {} is damaged. "
                    "The restart rebuilds that file from a snapshot and the log. Check the disk",
                    number, place_.path));
}

void WorkingFile::read_page(std::uint32_t number, StorePage& into) const {
    if (read_written(number, into)) return;
    source_ ? source_(number, into) : into.fill(std::byte{});
}

std::int64_t WorkingFile::index_length() const noexcept {
    constexpr std::int64_t kLengthOfAState = 48;  // with the overhead of the table
    constexpr std::int64_t kLengthOfAnIndexBlock = 128;
    return (std::ssize(own_->states) * kLengthOfAState) +
           (std::ssize(own_->index_blocks) * kLengthOfAnIndexBlock);
}

std::int64_t WorkingFile::memory_length() const noexcept {
    return index_length() + (std::ssize(own_->slots) * kPageLength);
}

StorePage& WorkingFile::cache(std::uint32_t number, bool needs_content) {
    if (const auto found = own_->states.find(number);
        found != own_->states.end() && found->second.slot != kNone) {
        Slot& slot = own_->slots[found->second.slot];
        slot.is_recent = true;
        return *slot.bytes;
    }
    const std::size_t index = free_slot();
    Slot& slot = own_->slots[index];
    recall_entry(number);
    if (needs_content) read_page(number, *slot.bytes);
    own_->states[number].slot = static_cast<std::uint32_t>(index);
    slot.page = number;
    return *slot.bytes;
}

/// The clock algorithm: a page that was written again since the hand last passed it stays.
std::size_t WorkingFile::free_slot() {
    auto& slots = own_->slots;
    const auto room = place_.cache_length - index_length();
    const auto limit =
        std::max(static_cast<std::size_t>(std::max(room / kPageLength, 0L)), kMinSlots);
    if (place_.storage == nullptr || slots.size() < limit) {
        slots.push_back({std::make_unique_for_overwrite<StorePage>()});
        return slots.size() - 1;
    }
    for (; slots.size() > limit; slots.pop_back()) write_back(slots.back());
    do {
        own_->hand = (own_->hand + 1) % slots.size();
    } while (std::exchange(slots[own_->hand].is_recent, false));
    write_back(slots[own_->hand]);
    return own_->hand;
}

void WorkingFile::write_back(Slot& slot) {
    if (slot.page == kNone) return;
    if (!own_->file) {
        // Without a name, the file disappears with the process, however that ends.
        place_.storage->remove(place_.path);
        own_->file =
            place_.storage->create(place_.path, {.visibility = platform::Visibility::owner_only});
        own_->background_file = place_.storage->open(place_.path, platform::Access::read_only);
        if (write_behind_ != nullptr)
            own_->synced_file = place_.storage->open(place_.path, platform::Access::read_write);
        place_.storage->remove(place_.path);
    }
    const std::uint32_t number = std::exchange(slot.page, kNone);
    PageState& state = own_->states[number];
    if (state.block == kNone) state.block = take_block();
    own_->file->write_at(state.block * kPageLength, *slot.bytes);
    state.checksum = page_checksum(number, *slot.bytes);
    state.slot = kNone;
    if (index_length() > place_.cache_length / kIndexDivisor) spill_entry(number, state);
    if (write_behind_ != nullptr && own_->synced_file)
        write_behind_->on_page_written(own_->synced_file);
}

}  // namespace tern::cluster
