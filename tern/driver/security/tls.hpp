#pragma once
// OpenSSL's TLS 1.3 handshake over memory buffers (SEC-3).
// Thread safety: a TlsContext may be used from any thread, and a TlsSession from one.

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/driver/security/openssl.hpp"
#include "tern/driver/security/peers_file.hpp"
#include "tern/driver/security/resumptions.hpp"
#include "tern/driver/security/spare_keys.hpp"
#include "tern/driver/security_options.hpp"

namespace tern::driver {

/// A driver's own certificate and key, and the authorities that it trusts.
class TlsContext {
  public:
    /// Throws ConfigurationError that names the file in `directory`.
    TlsContext(const CertificateFiles& files, const std::string& directory, OSSL_LIB_CTX* library);
    /// For a server that is no peer. It needs no name, and no authorities if they have no path.
    TlsContext(const CertificateFiles& files, const CertificateFiles& paths, OSSL_LIB_CTX* library);

    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    /// When the first certificate of the own chain expires, in seconds since 1970.
    [[nodiscard]] std::int64_t expiry_s() const noexcept { return expiry_s_; }
    /// Why a peer with the same files would refuse this certificate; empty if it would not.
    [[nodiscard]] std::string problem(const PeersFile& peers, std::int64_t epoch_s) const;
    /// Its secrets end with this context, so new certificates or authorities apply at once.
    [[nodiscard]] const ResumptionId& resumption_id() const noexcept {
        return resumptions_->own_id();
    }
    [[nodiscard]] SpareKeyStore& spare_keys() const noexcept { return *spare_keys_; }

  private:
    friend class TlsSession;
    friend class TlsStream;
    struct Verdict {
        int error = X509_V_OK;
        std::int64_t expiry_s = INT64_MAX;
    };
    [[nodiscard]] Verdict verify_own(int purpose, std::optional<std::int64_t> epoch_s) const;
    [[nodiscard]] Verdict verify(X509* certificate, STACK_OF(X509) * intermediates, int purpose,
                                 std::optional<std::int64_t> epoch_s) const;

    OSSL_LIB_CTX* library_;
    openssl::Owned<SSL_CTX, SSL_CTX_free> context_;
    std::vector<openssl::Certificate> authorities_;
    std::string name_;
    std::int64_t expiry_s_ = 0;
    std::unique_ptr<Resumptions> resumptions_;
    std::unique_ptr<SpareKeyStore> spare_keys_ = std::make_unique<SpareKeyStore>();
};

class TlsSession {
  public:
    enum class State : std::uint8_t { running, finished, failed };

    /// `context` and `peers` outlive the session. With `peer_id`, the resumption_id() that the peer
    /// claims, it resumes an earlier handshake if it can, and otherwise prepares for later ones.
    TlsSession(const TlsContext& context, const PeersFile& peers, bool is_initiator,
               std::int64_t epoch_s, std::optional<ResumptionId> peer_id = {});
    TlsSession(const TlsSession&) = delete;
    TlsSession& operator=(const TlsSession&) = delete;

    /// Processes the peer's bytes, and returns those to send. A finished session can still fail,
    /// because the initiator finishes before the responder has seen its certificate.
    [[nodiscard]] std::vector<std::byte> advance(ConstBytes input);

    [[nodiscard]] State state() const noexcept { return state_; }
    /// A clause that gives the cause, once the session has failed.
    [[nodiscard]] const std::string& failure() const noexcept { return failure_; }
    [[nodiscard]] const std::string& peer_name() const noexcept { return peer_name_; }
    [[nodiscard]] LinkKeys export_keys(std::uint32_t link_number) const;

  private:
    static int on_verify(int is_valid, X509_STORE_CTX* store) noexcept;
    static int on_use_secret(SSL* ssl, const EVP_MD* digest, const unsigned char** identity,
                             std::size_t* length, SSL_SESSION** session) noexcept;
    static int on_find_secret(SSL* ssl, const unsigned char* identity, std::size_t length,
                              SSL_SESSION** session) noexcept;
    /// Returns null if there is no secret, or if its peer is no longer listed.
    [[nodiscard]] SSL_SESSION* resume(const ResumptionId& id) noexcept;
    void finish();
    void keep_secret(bool is_for_initiating, std::int64_t end_s) const;
    void keep_spare_keys(std::int64_t end_s) const;
    void fail();

    Resumptions& resumptions_;
    SpareKeyStore& spare_keys_;
    const PeersFile& peers_;
    const bool is_initiator_;
    const std::int64_t epoch_s_;
    const std::optional<ResumptionId> peer_id_;
    std::shared_ptr<const Resumption> secret_;  // that was offered or found
    openssl::Owned<SSL, SSL_free> ssl_;
    State state_ = State::running;
    std::string peer_name_;
    std::string failure_;
};

}  // namespace tern::driver
