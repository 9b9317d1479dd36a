#pragma once
// Reads and offers the messages of sessions: the session's header, and the application's bytes
// behind it (CLF-3). One that fits a frame is written where it will be sent from.
//
// Thread safety: that of the publication.

#include <cstdint>
#include <cstring>

#include "tern/base/bytes.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/logbuffer/buffer_claim.hpp"
#include "tern/wire/cluster_client_messages.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::cluster {

// Nearly all of a log, an ingress and an egress are such messages. These two tell what
// wire::decode() does, in registers; readers have them in their loop, and all else out of line.

/// False for other messages, and for malformed ones.
[[nodiscard]] inline bool is_session_message(
    ConstBytes message,
    std::uint16_t template_id = wire::cluster::SessionMessageHeader::kId.id) noexcept {
    constexpr wire::Template kId = wire::cluster::SessionMessageHeader::kId;
    if (message.size() < kSessionHeaderLength) return false;
    const auto header = load<wire::MessageHeader>(message.data());
    const std::size_t end = wire::MessageHeader::kLength + header.block_length;
    return header.schema_id == kId.schema.id && header.template_id == template_id &&
           end >= kSessionHeaderLength && end <= message.size();
}

[[nodiscard]] inline wire::cluster::SessionMessageHeader session_header_of(
    ConstBytes message) noexcept {
    return {.leadership_term_id = load<std::int64_t>(message.data() + 8),
            .cluster_session_id = load<std::int64_t>(message.data() + 16),
            .timestamp = load<std::int64_t>(message.data() + 24)};
}

/// Whether a message with `payload_length` bytes of the application's can be claimed.
template <typename Publication>
[[nodiscard]] bool fits_frame(const Publication& publication, std::size_t payload_length) {
    const auto room = static_cast<std::size_t>(publication.max_payload_length());
    return room >= kSessionHeaderLength && payload_length <= room - kSessionHeaderLength;
}

/// Of a message that fits a frame; returns what try_claim() does.
template <typename Publication>
std::int64_t offer_in_place(Publication& publication,
                            const wire::cluster::SessionMessageHeader& header, ConstBytes payload) {
    logbuffer::BufferClaim claim;
    const std::int64_t result = publication.try_claim(
        static_cast<std::int32_t>(kSessionHeaderLength + payload.size()), claim);
    if (result <= 0) return result;
    const Bytes message = claim.payload();
    (void)wire::encode(message.first(kSessionHeaderLength), header);
    if (!payload.empty()) {
        std::memcpy(message.data() + kSessionHeaderLength, payload.data(), payload.size());
    }
    claim.commit();
    return result;
}

}  // namespace tern::cluster
