#include "tern/logbuffer/exclusive_appender.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "tern/base/error.hpp"
#include "tern/base/math.hpp"

namespace tern::logbuffer {

ExclusiveAppender::ExclusiveAppender(const LogBuffers& log)
    : log_(log),
      writer_(log),
      max_message_length_(logbuffer::max_message_length(log.term_length())) {
    const std::int32_t count = log.metadata().active_term_count();
    partition_ = partition_index(count);
    const std::int64_t raw = log.metadata().raw_tail(partition_);
    term_id_ = tail_term_id(raw);
    term_offset_ = tail_term_offset(raw, log.term_length());
    term_begin_position_ = compute_position(term_id_, 0, log.shift(), log.initial_term_id());
    if (count < 0 || count != term_count(term_id_, log.initial_term_id()) ||
        !is_aligned(term_offset_, kFrameAlignment)) {
        throw Error(fmt::format(
            "log buffer has an invalid tail: termCount={} termId={} initialTermId={} termOffset={}",
            count, term_id_, log.initial_term_id(), term_offset_));
    }
    term_ = log.term(partition_).data();
}

std::int64_t ExclusiveAppender::claim(std::int64_t limit, std::int32_t length, BufferClaim& claim) {
    if (length < 0 || length > writer_.max_payload_length()) {
        throw_message_too_long(length, writer_.max_payload_length());
    }
    std::int32_t offset = 0;
    const std::int64_t result =
        take_space(limit, length, align_frame(length + kDataHeaderLength), offset);
    if (result > 0) claim = writer_.claim(term_, offset, term_id_, length);
    return result;
}

std::int64_t ExclusiveAppender::append_padding(std::int64_t limit, std::int32_t length) {
    const std::int32_t max_length = writer_.required_length(max_message_length_);
    if (length < 0 || length > max_length) throw_message_too_long(length, max_length);
    const std::int32_t frame_length = length + kDataHeaderLength;
    std::int32_t offset = 0;
    const std::int64_t result = take_space(limit, length, align_frame(frame_length), offset);
    if (result > 0) writer_.write_padding(term_, offset, term_id_, frame_length);
    return result;
}

std::int64_t ExclusiveAppender::append_block(std::int64_t limit, ConstBytes block) {
    Bytes space;
    const auto length = static_cast<std::int32_t>(std::min<std::size_t>(block.size(), INT32_MAX));
    const std::int64_t result = begin_block(limit, length, space);
    if (result < 0) return result;
    wire::DataHeader first{};
    std::memcpy(&first, block.data(), std::min(block.size(), sizeof(first)));
    check_block(first, std::ssize(block));
    std::ranges::copy(block.subspan(kBlockHeadLength), space.begin() + kBlockHeadLength);
    return commit_block(load<std::int64_t>(block.data()), length);
}

std::int64_t ExclusiveAppender::begin_block(std::int64_t limit, Bytes& space) {
    return begin_block(limit, kDataHeaderLength, space);
}

std::int64_t ExclusiveAppender::begin_block(std::int64_t limit, std::int32_t length, Bytes& space) {
    if (term_offset_ >= log_.term_length()) {
        const std::int64_t next_position = term_begin_position_ + log_.term_length();
        if (next_position >= max_possible_position(log_.term_length())) {
            return kMaxPositionExceeded;
        }
        rotate();
    }
    if (position() >= limit) return back_pressure_status(log_.metadata(), position(), length);
    space = {term_ + term_offset_, static_cast<std::size_t>(available_in_term())};
    return position();
}

std::int64_t ExclusiveAppender::commit_block(std::int64_t head, std::int32_t length) {
    std::byte* const frame = term_ + term_offset_;
    std::array<std::byte, sizeof(wire::DataHeader)> first;
    store(first.data(), head);
    std::memcpy(first.data() + kBlockHeadLength, frame + kBlockHeadLength,
                first.size() - kBlockHeadLength);
    try {
        check_block(load<wire::DataHeader>(first.data()), length);
    } catch (const Error&) {
        const auto written = std::clamp(length, kBlockHeadLength, available_in_term());
        std::memset(frame + kBlockHeadLength, 0,
                    static_cast<std::size_t>(written - kBlockHeadLength));
        throw;
    }
    log_.metadata().set_raw_tail(partition_, pack_tail(term_id_, term_offset_ + length));
    // It holds the commit word of the first frame: until that is there no reader looks at what
    // follows.
    store_release(frame, head);
    term_offset_ += length;
    return position();
}

void ExclusiveAppender::check_block(const wire::DataHeader& first, std::int64_t length) const {
    if (length > available_in_term()) {
        throw Error(fmt::format("invalid block length {}, remaining space in term is {}", length,
                                available_in_term()));
    }
    if (length < kDataHeaderLength || !is_aligned<std::int64_t>(length, kFrameAlignment)) {
        throw Error(fmt::format("invalid block length {}: a block must consist of complete frames",
                                length));
    }
    if (first.term_offset != term_offset_ || first.session_id != log_.session_id() ||
        first.stream_id != log_.stream_id() || first.term_id != term_id_ ||
        first.type != wire::kDataFrameType) {
        throw Error(fmt::format(
            "improperly formatted block: termOffset={} (expected={}), sessionId={} (expected={}), "
            "streamId={} (expected={}), termId={} (expected={}), frameType={} (expected={})",
            first.term_offset, term_offset_, first.session_id, log_.session_id(), first.stream_id,
            log_.stream_id(), first.term_id, term_id_, first.type, wire::kDataFrameType));
    }
}

std::int64_t ExclusiveAppender::end_term() noexcept {
    const std::int32_t term_length = log_.term_length();
    if (term_offset_ < term_length) {
        writer_.write_padding(term_, term_offset_, term_id_, term_length - term_offset_);
        // In the last term we stay here: a shorter message must not overwrite this padding, which
        // readers may have passed.
        term_offset_ = term_length;
    }
    if (term_begin_position_ + term_length >= max_possible_position(term_length)) {
        return kMaxPositionExceeded;
    }
    rotate();
    return kAdminAction;
}

/// The kernel maps pages that the driver has brought in one by one for who writes them, but with
/// their neighbours for who reads.
void ExclusiveAppender::map_up_to(std::int32_t offset) noexcept {
    constexpr std::int32_t kLeastPage = 4096;
    static_cast<void>(*static_cast<const volatile std::byte*>(term_ + offset - 1));
    mapped_offset_ = std::min(align_up(offset, kLeastPage), log_.term_length());
}

void ExclusiveAppender::rotate() noexcept {
    new_terms_ = std::max(new_terms_ - 1, 0);
    mapped_offset_ = new_terms_ > 0 ? 0 : log_.term_length();
    LogMetadata& metadata = log_.metadata();
    partition_ = (partition_ + 1) % kPartitionCount;
    term_ = log_.term(partition_).data();
    term_id_ = wrapping_add(term_id_, 1);
    term_begin_position_ += log_.term_length();
    term_offset_ = 0;
    metadata.set_raw_tail(partition_, pack_tail(term_id_, 0));
    metadata.set_active_term_count(term_count(term_id_, log_.initial_term_id()));
}

}  // namespace tern::logbuffer
