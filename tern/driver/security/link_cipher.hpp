#pragma once
// Seals and opens the datagrams of one link with AES-256-GCM (SEC-4). Thread safety: none.

#include <cstdint>
#include <memory>
#include <optional>

#include "tern/driver/security/gcm.hpp"
#include "tern/driver/security/replay_window.hpp"
#include "tern/driver/security/spare_keys.hpp"
#include "tern/driver/security/tls.hpp"
#include "tern/wire/envelope.hpp"

namespace tern::driver {

class LinkCipher {
  public:
    /// Throws Error. It wipes `keys`.
    LinkCipher(std::uint32_t link_number, LinkKeys& keys, bool is_initiator,
               const SecurityOptions& options);

    /// Writes `plain.size() + wire::kEnvelopeOverhead` bytes, which are zero if the cipher fails.
    void seal(ConstBytes plain, std::byte* sealed) noexcept;
    /// Decrypts in place. Returns nothing for a datagram that is forged, damaged or repeated.
    [[nodiscard]] std::optional<Bytes> open(Bytes sealed) noexcept;

    [[nodiscard]] std::uint64_t sealed_bytes() const noexcept { return sealed_bytes_; }

  private:
    std::uint32_t link_number_;
    std::unique_ptr<Gcm> sealing_;
    std::unique_ptr<Gcm> opening_;
    std::uint64_t next_counter_ = 0;
    std::uint64_t sealed_bytes_ = 0;
    ReplayWindow window_;
};

}  // namespace tern::driver
