// The server's end of a TLS connection, over memory buffers. A client's certificate is optional.
// Thread safety: none.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "tern/driver/security/tls.hpp"

namespace tern::driver {

class TlsStream {
  public:
    explicit TlsStream(const TlsContext& context);

    // These append what must be sent to `output`.
    /// Returns false once the peer has closed the stream, or it has failed.
    [[nodiscard]] bool decrypt(std::string_view input, std::string& plain, std::string& output);
    void encrypt(std::string_view plain, std::string& output);
    void close(std::string& output);

    [[nodiscard]] bool is_established() const;
    [[nodiscard]] bool is_valid_for_host(std::string_view host) const;
    [[nodiscard]] bool has_peer_certificate() const;
    /// Returns "" if the certificate has since expired, or its authority has been withdrawn.
    [[nodiscard]] std::string_view peer_name(const std::shared_ptr<const TlsContext>& current,
                                             std::int64_t epoch_s);

  private:
    void take_output(std::string& output);

    openssl::Owned<SSL, SSL_free> ssl_;
    std::shared_ptr<const TlsContext> verified_by_;
    std::string peer_name_;
    std::int64_t expiry_s_ = 0;
};

}  // namespace tern::driver
