#include "tern/node/bucket/frame_chunks.hpp"

#include "tern/archive/checksum.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/node/bucket/layout.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::node::bucket {

FrameChunk read_chunk(cluster::StoredMessageReader& reader, std::int64_t from, std::int64_t limit,
                      bool is_log) {
    constexpr std::int64_t kLongestFrame = 64 << 10;
    FrameChunk chunk{from, from};
    chunk.bytes.reserve(static_cast<std::size_t>(
        std::clamp<std::int64_t>(limit - from, 0, std::int64_t{kObjectLength} + kLongestFrame)));
    for (bool is_action = false;
         !is_action && chunk.to < limit && chunk.bytes.size() < kObjectLength;) {
        auto [header, payload] = reader.read_frame(chunk.to);
        const std::int64_t length = archive::aligned_frame_length(header.frame_length);
        if (chunk.to + length > limit) break;
        if (header.type != wire::kPadFrameType && (header.flags & wire::data_flags::kBegin) != 0) {
            chunk.tail_position = chunk.to;
            const auto message = wire::MessageHeader::read(payload);
            is_action = is_log && message &&
                        message->template_id == wire::cluster::ClusterActionRequest::kId;
        }
        header.session_id = 0;  // It holds this archive's checksum.
        chunk.bytes.append(reinterpret_cast<const char*>(&header), sizeof header)
            .append(as_text(payload));
        chunk.bytes.append(-payload.size() % wire::kFrameAlignment, '\0');
        chunk.to += length;
    }
    if (chunk.tail_position >= 0) chunk.tail_digest = digest_of_frame(reader, chunk.tail_position);
    return chunk;
}

std::uint64_t digest_of_frame(cluster::StoredMessageReader& reader, std::int64_t position) {
    return archive::extend_digest(0, reader.read_frame(position).payload);
}

}  // namespace tern::node::bucket
