#include "tern/cluster/client/call_batch.hpp"

#include <algorithm>
#include <cstring>
#include <optional>

#include "tern/cluster/client/extended_call.hpp"

namespace tern::cluster {
namespace {

using BatchedLength = std::uint16_t;

/// Each message takes at least a frame's alignment, so that it has a log position of its own.
constexpr std::size_t batched_length(std::size_t body_length) {
    constexpr std::size_t kLeast = 32;
    return std::max(kLeast, sizeof(BatchedLength) + body_length);
}

/// Returns nothing for a kind of message that no batch may hold.
std::optional<BatchLayout> batch_layout(ConstBytes message, std::uint8_t version) {
    using enum CallEnvelope::Kind;
    const auto envelope = CallEnvelope::read(message);
    if (!envelope || envelope->version != version) return std::nullopt;
    if (envelope->kind == command || envelope->kind == applied) {
        return BatchLayout{.head_length = CallEnvelope::kLength,
                           .is_response = envelope->is_response()};
    }
    if (envelope->kind != cancel && envelope->kind != extended) return std::nullopt;
    return ExtendedCall::batch_layout(message);
}

/// It compares the envelopes word by word, as they have just been written.
bool has_batch_head(const std::byte* message, const std::byte* head, std::size_t length) {
    for (std::size_t at = 0; at < CallEnvelope::kLength; at += sizeof(std::uint64_t)) {
        if (load<std::uint64_t>(message + at) != load<std::uint64_t>(head + at)) return false;
    }
    return std::equal(head + CallEnvelope::kLength, head + length, message + CallEnvelope::kLength);
}

void advance_batch_head(Bytes head, const BatchLayout& layout) {
    CallEnvelope::advance(head, layout.is_response);
    if (layout.has_key) ExtendedCall::advance_key_index(head);
}

}  // namespace

bool CallBatch::begin(ConstBytes message) noexcept {
    const auto layout = batch_layout(message, CallEnvelope::kVersion);
    if (!layout) return false;
    const std::size_t shared = layout->head_length + layout->stamp_length;
    // A longer message would be copied only to stay alone.
    if (shared + 2 * batched_length(message.size() - shared) > kMaxBatchLength) return false;
    layout_ = *layout;
    const ConstBytes head = message.first(layout_.head_length);
    std::ranges::copy(head, next_head_.begin());
    std::ranges::copy(message.last(layout_.stamp_length),
                      std::ranges::copy(head, batch_.begin()).out);
    CallEnvelope::set_version(batch_, CallEnvelope::kBatchVersion);
    length_ = shared;
    return true;
}

bool CallBatch::add(ConstBytes message) noexcept {
    if (count_ == 0 && !begin(message)) return false;
    const std::size_t head = layout_.head_length;
    const std::size_t stamp = layout_.stamp_length;
    if (message.size() < head + stamp) return false;
    const ConstBytes body = message.subspan(head, message.size() - head - stamp);
    const std::size_t end = length_ + batched_length(body.size());
    if (end > kMaxBatchLength || !has_batch_head(message.data(), next_head_.data(), head) ||
        (stamp > 0 && std::memcmp(message.last(stamp).data(), &batch_[head], stamp) != 0))
        return false;
    std::byte* const record = &batch_[length_];
    std::memset(record, 0, batched_length(0));
    store(record, static_cast<BatchedLength>(body.size()));
    std::ranges::copy(body, record + sizeof(BatchedLength));
    length_ = end;
    ++count_;
    advance_batch_head(next_head_, layout_);
    return true;
}

// NOLINTNEXTLINE(cppcoreguidelines-pro-type-member-init): next() fills in what it returns.
CallBatchReader::CallBatchReader(ConstBytes batch) noexcept : batch_(batch) {
    const auto layout = batch_layout(batch, CallEnvelope::kBatchVersion);
    if (!layout || batch.size() > kMaxBatchLength) return;
    // Each record's length leads to the next, so their cache misses would not overlap.
    constexpr std::size_t kCacheLine = 64;
    for (std::size_t at = kCacheLine; at < batch.size(); at += kCacheLine)
        __builtin_prefetch(&batch[at]);
    layout_ = *layout;
    offset_ = layout_.head_length + layout_.stamp_length;
    std::size_t count = 0;
    std::size_t end = offset_;
    for (; end + sizeof(BatchedLength) <= batch.size(); ++count)
        end += batched_length(load<BatchedLength>(&batch[end]));
    if (end != batch.size()) return;
    count_ = count;
    std::ranges::copy(batch.first(layout_.head_length), message_.begin());
    CallEnvelope::set_version(message_, CallEnvelope::kVersion);
}

ConstBytes CallBatchReader::next() noexcept {
    if (index_ == count_) return {};
    if (index_++ > 0) advance_batch_head(message_, layout_);
    const std::size_t length = load<BatchedLength>(&batch_[offset_]);
    std::byte* const body = &message_[layout_.head_length];
    std::memcpy(body, batch_.data() + offset_ + sizeof(BatchedLength), length);
    if (layout_.stamp_length > 0)
        std::memcpy(body + length, &batch_[layout_.head_length], layout_.stamp_length);
    offset_ += batched_length(length);
    return {message_.data(), layout_.head_length + length + layout_.stamp_length};
}

}  // namespace tern::cluster
