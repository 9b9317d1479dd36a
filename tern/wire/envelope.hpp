#pragma once
// The header of every datagram between drivers that use certificates (SEC-2).

#include <cstddef>
#include <cstdint>
#include <optional>

#include "tern/base/bytes.hpp"

namespace tern::wire {

inline constexpr std::uint8_t kEnvelopeVersion = 1;
inline constexpr std::size_t kEnvelopeTagLength = 16;
inline constexpr std::size_t kEnvelopeCookieLength = 16;

enum class EnvelopeKind : std::uint8_t {
    data = 1,
    cookie_request = 2,
    cookie = 3,
    from_initiator = 4,
    from_responder = 5,
    unknown_link = 6,
    seal_required = 7,
};

struct Envelope {
    std::uint32_t link = 0;
    std::uint8_t version = kEnvelopeVersion;  ///< Aeron's frames have 0 here.
    EnvelopeKind kind = EnvelopeKind::data;
    std::uint16_t reserved = 0;
    std::uint64_t counter = 0;  ///< In a handshake, the offset in the TLS byte stream.
};
static_assert(sizeof(Envelope) == 16);

/// How much longer a datagram becomes when it is sealed.
inline constexpr std::size_t kEnvelopeOverhead = sizeof(Envelope) + kEnvelopeTagLength;

[[nodiscard]] inline std::optional<Envelope> read_envelope(ConstBytes datagram) noexcept {
    if (datagram.size() < sizeof(Envelope)) return std::nullopt;
    const auto envelope = load<Envelope>(datagram.data());
    const bool is_valid = envelope.version == kEnvelopeVersion && envelope.reserved == 0 &&
                          envelope.kind >= EnvelopeKind::data &&
                          envelope.kind <= EnvelopeKind::seal_required;
    return is_valid ? std::optional(envelope) : std::nullopt;
}

}  // namespace tern::wire
