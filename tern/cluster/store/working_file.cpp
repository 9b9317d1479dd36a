#include "tern/cluster/store/working_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/store/write_behind.hpp"
#include "tern/cluster/word_hash.hpp"

namespace tern::cluster {
namespace {

std::uint32_t page_checksum(ConstBytes page) {
    return static_cast<std::uint32_t>(mix_bytes(0, page));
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
        StorePage copy;
        const auto found = own_.states.find(number);
        const bool is_cached = found != own_.states.end() && found->second.slot != kNone;
        if (!is_cached) read_page(number, copy);
        const StorePage& page = is_cached ? *own_.slots[found->second.slot].bytes : copy;
        std::memcpy(part.data(), page.data() + skipped, part.size());
    });
}

void WorkingFile::write(std::int64_t offset, ConstBytes from) {
    for_each_page_part(offset, from, [&](std::uint32_t page, std::size_t skipped, ConstBytes part) {
        std::memcpy(cache(page, part.size() < kPageLength).data() + skipped, part.data(),
                    part.size());
    });
    size_ = std::max(size_, offset + std::ssize(from));
}

void WorkingFile::truncate(std::int64_t size) {
    if (size >= size_) return;
    if (const auto kept = static_cast<std::size_t>(size % kPageLength); kept != 0)
        std::ranges::fill(Bytes(cache(pages_for(size) - 1, true)).subspan(kept), std::byte{});
    auto& slots = own_.slots;
    bool has_free_blocks = false;
    for (std::uint32_t number = pages_for(size); number < pages_for(size_); ++number) {
        const auto found = own_.states.find(number);
        if (found == own_.states.end()) continue;
        if (const std::uint32_t slot = found->second.slot; slot != kNone) {
            std::swap(slots[slot], slots.back());
            if (slots[slot].page != kNone) own_.states[slots[slot].page].slot = slot;
            slots.pop_back();
        }
        if (found->second.block != kNone) {
            own_.free_blocks.push_back(found->second.block);
            has_free_blocks = true;
        }
        own_.states.erase(found);
    }
    if (has_free_blocks) release_blocks();
    size_ = size;
}

/// Shortens the file on disk, and orders its free blocks so that the first is used next.
void WorkingFile::release_blocks() {
    auto& blocks = own_.free_blocks;
    std::ranges::sort(blocks);
    for (; !blocks.empty() && blocks.back() + 1 == own_.block_count; --own_.block_count)
        blocks.pop_back();
    std::ranges::reverse(blocks);
    own_.file->truncate(own_.block_count * kPageLength);
}

bool WorkingFile::free_part() noexcept try {
    return own_.file && free_end_of(*own_.file);
} catch (const std::exception&) {
    return false;  // Closing the file frees the rest.
}

std::vector<std::uint32_t> WorkingFile::written_pages() const {
    std::vector<std::uint32_t> numbers;
    numbers.reserve(own_.states.size());
    for (const auto& [number, state] : own_.states) numbers.push_back(number);
    std::ranges::sort(numbers);
    return numbers;
}

bool WorkingFile::read_written(std::uint32_t number, StorePage& into) const {
    const auto found = own_.states.find(number);
    if (found == own_.states.end()) return false;
    read_stored(own_.file.get(), number, found->second, into);
    return true;
}

void WorkingFile::read_stored(platform::File* file, std::uint32_t number, const PageState& state,
                              StorePage& into) const {
    if (state.slot != kNone) {
        into = *own_.slots[state.slot].bytes;
        return;
    }
    const std::size_t length = file->read_at(state.block * kPageLength, into);
    if ((length == into.size() && page_checksum(into) == state.checksum) ||
        planted(Fault::store_pages_unchecked))
        return;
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
    return std::ssize(own_.states) * kLengthOfAState;
}

std::int64_t WorkingFile::memory_length() const noexcept {
    return index_length() + (std::ssize(own_.slots) * kPageLength);
}

StorePage& WorkingFile::cache(std::uint32_t number, bool needs_content) {
    if (const auto found = own_.states.find(number);
        found != own_.states.end() && found->second.slot != kNone) {
        Slot& slot = own_.slots[found->second.slot];
        slot.is_recent = true;
        return *slot.bytes;
    }
    const std::size_t index = free_slot();
    Slot& slot = own_.slots[index];
    if (needs_content) read_page(number, *slot.bytes);
    own_.states[number].slot = static_cast<std::uint32_t>(index);
    slot.page = number;
    return *slot.bytes;
}

/// The clock algorithm: a page that was written again since the hand last passed it stays.
std::size_t WorkingFile::free_slot() {
    auto& slots = own_.slots;
    const auto room = place_.cache_length - index_length();
    const auto limit =
        std::max(static_cast<std::size_t>(std::max(room / kPageLength, 0L)), kMinSlots);
    if (place_.storage == nullptr || slots.size() < limit) {
        slots.push_back({std::make_unique_for_overwrite<StorePage>()});
        return slots.size() - 1;
    }
    for (; slots.size() > limit; slots.pop_back()) write_back(slots.back());
    do {
        own_.hand = (own_.hand + 1) % slots.size();
    } while (std::exchange(slots[own_.hand].is_recent, false));
    write_back(slots[own_.hand]);
    return own_.hand;
}

void WorkingFile::write_back(Slot& slot) {
    if (slot.page == kNone) return;
    if (!own_.file) {
        // Without a name, the file disappears with the process, however that ends.
        place_.storage->remove(place_.path);
        own_.file =
            place_.storage->create(place_.path, {.visibility = platform::Visibility::owner_only});
        own_.background_file = place_.storage->open(place_.path, platform::Access::read_only);
        if (write_behind_ != nullptr)
            own_.synced_file = place_.storage->open(place_.path, platform::Access::read_write);
        place_.storage->remove(place_.path);
    }
    PageState& state = own_.states[slot.page];
    if (state.block == kNone) {
        if (own_.free_blocks.empty()) own_.free_blocks.push_back(own_.block_count++);
        state.block = own_.free_blocks.back();
        own_.free_blocks.pop_back();
    }
    own_.file->write_at(state.block * kPageLength, *slot.bytes);
    state.checksum = page_checksum(*slot.bytes);
    state.slot = slot.page = kNone;
    if (write_behind_ != nullptr && own_.synced_file)
        write_behind_->on_page_written(own_.synced_file);
}

}  // namespace tern::cluster
