// The server's end of a TLS connection, over memory buffers. A client's certificate is optional.
// Thread safety: none.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "tern/driver/security/tls.hpp"

namespace tern::driver {

class TlsStream {
  public:
    /// It asks for a certificate from the authorities of either context, if they have any. The
    /// handshake accepts any certificate, and peer() verifies it.
    TlsStream(const TlsContext& context, const TlsContext* other);

    // These append what must be sent to `output`.
    /// Returns false once the peer has closed the stream, or it has failed.
    [[nodiscard]] bool decrypt(std::string_view input, std::string& plain, std::string& output);
    void encrypt(std::string_view plain, std::string& output);
    void close(std::string& output);

    [[nodiscard]] bool is_established() const;
    [[nodiscard]] bool is_valid_for_host(std::string_view host) const;
    [[nodiscard]] bool has_peer_certificate() const;
    /// The name is "" unless the authorities of one context vouch for the certificate now. The flag
    /// says whether that is `first`. Either context may be null.
    [[nodiscard]] std::pair<std::string_view, bool> peer(
        const std::shared_ptr<const TlsContext>& first,
        const std::shared_ptr<const TlsContext>& second, std::int64_t epoch_s);

  private:
    void take_output(std::string& output);

    openssl::Owned<SSL, SSL_free> ssl_;
    std::array<std::shared_ptr<const TlsContext>, 2> verified_by_;
    bool is_of_first_ = false;
    std::string peer_name_;
    std::int64_t expiry_s_ = 0;
};

}  // namespace tern::driver
