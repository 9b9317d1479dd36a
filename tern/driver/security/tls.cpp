#include "tern/driver/security/tls.hpp"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cstring>

#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/driver/security/certificates.hpp"

namespace tern::driver {
namespace {

constexpr std::string_view kExporterLabel = "EXPORTER-tern-envelope-v1";
constexpr std::string_view kResumptionLabel = "EXPORTER-tern-resumption-v1";
constexpr std::string_view kSpareLabel = "EXPORTER-tern-spare-v1";
constexpr std::array<unsigned char, 2> kResumptionSuite{0x13, 0x02};  // TLS_AES_256_GCM_SHA384

/// The two codes choose the alerts certificate_revoked and bad_certificate.
int check_listed(const std::string& name, const PeersFile& peers) {
    if (peers.find(name, {})) return X509_V_OK;
    return peers.is_revoked(name) ? X509_V_ERR_CERT_REVOKED : X509_V_ERR_CERT_REJECTED;
}

/// Continues a sentence whose subject is a certificate.
std::string verification_text(int error) {
    switch (error) {
        case X509_V_ERR_CERT_HAS_EXPIRED:
            return "has expired, or its authority has; issue a new one";
        case X509_V_ERR_CERT_NOT_YET_VALID:
            return "is not valid yet; check the clocks";
        case X509_V_ERR_CERT_REVOKED:
            return "is revoked in the peers file";
        case X509_V_ERR_CERT_REJECTED:
            return "is not listed in the peers file";
        case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
        case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
        case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
        case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
            return "comes from an unknown authority, which is not in ca.pem";
        case X509_V_ERR_INVALID_PURPOSE:
            return "must permit both serverAuth and clientAuth";
        default:
            return fmt::format("is invalid: {}", X509_verify_cert_error_string(error));
    }
}

/// The cause behind an alert that the peer has sent, or X509_V_OK if it is not a certificate.
int verification_error_of_alert(int reason) {
    switch (reason - SSL_AD_REASON_OFFSET) {
        case SSL_AD_CERTIFICATE_EXPIRED:
            return X509_V_ERR_CERT_HAS_EXPIRED;
        case SSL_AD_CERTIFICATE_REVOKED:
            return X509_V_ERR_CERT_REVOKED;
        case SSL_AD_UNKNOWN_CA:
            return X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT;
        case SSL_AD_UNSUPPORTED_CERTIFICATE:
            return X509_V_ERR_INVALID_PURPOSE;
        default:
            return X509_V_OK;
    }
}

}  // namespace

TlsContext::TlsContext(const CertificateFiles& files, const std::string& directory,
                       OSSL_LIB_CTX* library)
    : TlsContext(files,
                 CertificateFiles{platform::join_path(directory, kAuthorityFileName),
                                  platform::join_path(directory, kCertificateFileName),
                                  platform::join_path(directory, kKeyFileName)},
                 library) {
    if (name_.empty()) {
        throw ConfigurationError(fmt::format(
            "{} needs exactly one common name (CN), or none and a URI or DNS alternative name; {}",
            platform::join_path(directory, kCertificateFileName), kPeerNameRule));
    }
}

TlsContext::TlsContext(const CertificateFiles& files, const CertificateFiles& paths,
                       OSSL_LIB_CTX* library)
    : library_(library), context_(SSL_CTX_new_ex(library, nullptr, TLS_method())) {
    SSL_CTX* const context = context_.get();
    // Larger groups would make a handshake several times slower.
    const openssl::Owned<EVP_KEYMGMT, EVP_KEYMGMT_free> x25519(
        EVP_KEYMGMT_fetch(library, "X25519", nullptr));
    ERR_clear_error();  // A FIPS provider may lack it.
    std::string groups = x25519 ? "X25519:P-256" : "P-256";
    openssl::check(
        context != nullptr && SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
            SSL_CTX_set_ciphersuites(context, "TLS_AES_256_GCM_SHA384:TLS_AES_128_GCM_SHA256") ==
                1 &&
            SSL_CTX_set1_groups_list(context, groups.data()) == 1 &&
            SSL_CTX_set_num_tickets(context, 0) == 1,
        "set up TLS 1.3");
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_clear_options(context, SSL_OP_ENABLE_MIDDLEBOX_COMPAT);
    SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN | SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_security_level(context, std::max(2, SSL_CTX_get_security_level(context)));

    X509_STORE* const store = SSL_CTX_get_cert_store(context);
    X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    if (!paths.authority.empty())
        authorities_ = openssl::read_certificates(files.authority, paths.authority, library);
    for (const auto& authority : authorities_) {
        openssl::check(X509_STORE_add_cert(store, authority.get()) == 1, "trust an authority");
    }
    const auto chain = openssl::read_certificates(files.certificate, paths.certificate, library);
    const auto key = openssl::read_key(files.key, paths.key, library);
    bool is_usable = SSL_CTX_use_certificate(context, chain.front().get()) == 1 &&
                     SSL_CTX_use_PrivateKey(context, key.get()) == 1 &&
                     SSL_CTX_check_private_key(context) == 1;
    for (const auto& intermediate : std::span(chain).subspan(1)) {
        is_usable = is_usable && SSL_CTX_add1_chain_cert(context, intermediate.get()) == 1;
    }
    if (!is_usable) {
        throw ConfigurationError(fmt::format("{} cannot be used with {}: {}", paths.certificate,
                                             paths.key, openssl::take_error()));
    }
    name_ = openssl::name_of(*chain.front());

    ResumptionId id{};
    openssl::reseed(library);
    openssl::check(
        RAND_bytes_ex(library, reinterpret_cast<unsigned char*>(id.data()), id.size(), 0) == 1,
        "generate a driver's id");
    resumptions_ = std::make_unique<Resumptions>(id);

    expiry_s_ = verify_own(X509_PURPOSE_SSL_SERVER, std::nullopt).expiry_s;
}

TlsContext::Verdict TlsContext::verify_own(int purpose, std::optional<std::int64_t> epoch_s) const {
    STACK_OF(X509)* intermediates = nullptr;
    SSL_CTX_get0_chain_certs(context_.get(), static_cast<void*>(&intermediates));
    return verify(SSL_CTX_get0_certificate(context_.get()), intermediates, purpose, epoch_s);
}

TlsContext::Verdict TlsContext::verify(X509* certificate, STACK_OF(X509) * intermediates,
                                       int purpose, std::optional<std::int64_t> epoch_s) const {
    const openssl::Owned<X509_STORE_CTX, X509_STORE_CTX_free> check(
        X509_STORE_CTX_new_ex(library_, nullptr));
    openssl::check(check &&
                       X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context_.get()),
                                           certificate, intermediates) == 1 &&
                       X509_STORE_CTX_set_purpose(check.get(), purpose) == 1,
                   "verify a certificate");
    if (epoch_s) {
        X509_STORE_CTX_set_time(check.get(), 0, *epoch_s);
    } else {
        X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_NO_CHECK_TIME);
    }
    Verdict verdict{.expiry_s = openssl::expiry_of(*certificate)};
    if (X509_verify_cert(check.get()) != 1) verdict.error = X509_STORE_CTX_get_error(check.get());
    const auto* const chain = X509_STORE_CTX_get0_chain(check.get());
    for (int i = 0; i < sk_X509_num(chain); ++i) {
        verdict.expiry_s = std::min(verdict.expiry_s, openssl::expiry_of(*sk_X509_value(chain, i)));
    }
    ERR_clear_error();
    return verdict;
}

std::string TlsContext::problem(const PeersFile& peers, std::int64_t epoch_s) const {
    for (const int error :
         {verify_own(X509_PURPOSE_SSL_SERVER, epoch_s).error,
          verify_own(X509_PURPOSE_SSL_CLIENT, epoch_s).error, check_listed(name_, peers)}) {
        if (error != X509_V_OK)
            return fmt::format("the certificate of {} {}", name_, verification_text(error));
    }
    return {};
}

TlsSession::TlsSession(const TlsContext& context, const PeersFile& peers, bool is_initiator,
                       std::int64_t epoch_s, std::optional<ResumptionId> peer_id)
    : resumptions_(*context.resumptions_),
      spare_keys_(context.spare_keys()),
      peers_(peers),
      is_initiator_(is_initiator),
      epoch_s_(epoch_s),
      peer_id_(peer_id),
      ssl_(SSL_new(context.context_.get())) {
    openssl::reseed(context.library_);
    openssl::Bio input(BIO_new(BIO_s_mem()));
    openssl::Bio output(BIO_new(BIO_s_mem()));
    openssl::check(ssl_ && input && output && SSL_set_app_data(ssl_.get(), this) == 1,
                   "start a handshake");
    SSL_set_bio(ssl_.get(), input.release(), output.release());
    SSL_set_verify(ssl_.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, on_verify);
    X509_VERIFY_PARAM_set_time(SSL_get0_param(ssl_.get()), epoch_s);
    if (is_initiator) {
        SSL_set_connect_state(ssl_.get());
        if (peer_id_) SSL_set_psk_use_session_callback(ssl_.get(), on_use_secret);
    } else {
        SSL_set_accept_state(ssl_.get());
        SSL_set_psk_find_session_callback(ssl_.get(), on_find_secret);
        // A server that verifies its peers resumes nothing without some such context.
        SSL_set_session_id_context(ssl_.get(), kResumptionSuite.data(), kResumptionSuite.size());
    }
}

int TlsSession::on_use_secret(SSL* ssl, const EVP_MD* digest, const unsigned char** identity,
                              std::size_t* length, SSL_SESSION** session) noexcept {
    auto& self = *static_cast<TlsSession*>(SSL_get_app_data(ssl));
    const bool fits = digest == nullptr || EVP_MD_get_type(digest) == NID_sha384;
    *session = fits && self.peer_id_ ? self.resume(*self.peer_id_) : nullptr;
    if (*session == nullptr) return 1;
    *identity = reinterpret_cast<const unsigned char*>(self.secret_->identity.data());
    *length = self.secret_->identity.size();
    return 1;
}

int TlsSession::on_find_secret(SSL* ssl, const unsigned char* identity, std::size_t length,
                               SSL_SESSION** session) noexcept {
    auto& self = *static_cast<TlsSession*>(SSL_get_app_data(ssl));
    *session = length == sizeof(ResumptionId)
                   ? self.resume(load<ResumptionId>(reinterpret_cast<const std::byte*>(identity)))
                   : nullptr;
    return 1;
}

SSL_SESSION* TlsSession::resume(const ResumptionId& id) noexcept {
    secret_ = resumptions_.find(is_initiator_, id, epoch_s_);
    if (!secret_ || (check_listed(secret_->peer_name, peers_) != X509_V_OK &&
                     !planted(Fault::revoked_peer_resumed)))
        return nullptr;
    openssl::Owned<SSL_SESSION, SSL_SESSION_free> session(SSL_SESSION_new());
    const SSL_CIPHER* const suite = SSL_CIPHER_find(ssl_.get(), kResumptionSuite.data());
    const bool is_usable =
        session && suite != nullptr &&
        SSL_SESSION_set1_master_key(session.get(), secret_->key.data(), secret_->key.size()) == 1 &&
        SSL_SESSION_set_cipher(session.get(), suite) == 1 &&
        SSL_SESSION_set_protocol_version(session.get(), TLS1_3_VERSION) == 1;
    return is_usable ? session.release() : nullptr;
}

void TlsSession::finish() {
    if (SSL_session_reused(ssl_.get()) == 1) {
        if (!secret_) return fail();
        peer_name_ = secret_->peer_name;
        if (peer_id_) keep_spare_keys(secret_->end_s);
    } else if (peer_id_) {
        std::int64_t end_s = epoch_s_ + Resumptions::kLifetimeS;
        const auto* const chain = SSL_get0_verified_chain(ssl_.get());
        for (int i = 0; i < sk_X509_num(chain); ++i)
            end_s = std::min(end_s, openssl::expiry_of(*sk_X509_value(chain, i)));
        for (const bool is_for_initiating : {true, false}) keep_secret(is_for_initiating, end_s);
        keep_spare_keys(end_s);
    }
    state_ = State::finished;
}

/// Each direction has its own secret, so that no driver accepts its own handshake as its peer's.
void TlsSession::keep_secret(bool is_for_initiating, std::int64_t end_s) const {
    auto secret = std::make_shared<Resumption>();
    const auto fill = [&](auto& field, unsigned char purpose) {
        const std::array<unsigned char, 2> context{is_for_initiating == is_initiator_, purpose};
        openssl::check(SSL_export_keying_material(
                           ssl_.get(), reinterpret_cast<unsigned char*>(field.data()), field.size(),
                           kResumptionLabel.data(), kResumptionLabel.size(), context.data(),
                           context.size(), 1) == 1,
                       "export a secret for later handshakes");
    };
    fill(secret->identity, 0);
    fill(secret->key, 1);
    secret->peer_name = peer_name_;
    secret->begin_s = epoch_s_;
    secret->end_s = end_s;
    const ResumptionId id = is_for_initiating ? peer_id_.value() : secret->identity;
    resumptions_.add(is_for_initiating, id, std::move(secret));
}

void TlsSession::keep_spare_keys(std::int64_t end_s) const {
    auto spare = std::make_shared<SpareKeys>();
    std::array<unsigned char, sizeof(ResumptionId) + sizeof(LinkKeys)> bytes{};
    openssl::check(
        SSL_export_keying_material(ssl_.get(), bytes.data(), bytes.size(), kSpareLabel.data(),
                                   kSpareLabel.size(), nullptr, 0, 0) == 1,
        "export the keys of a further link");
    std::memcpy(spare->identity.data(), bytes.data(), sizeof(ResumptionId));
    std::memcpy(spare->keys.data(), bytes.data() + sizeof(ResumptionId), sizeof(LinkKeys));
    OPENSSL_cleanse(bytes.data(), bytes.size());
    spare->peer_name = peer_name_;
    spare->begin_s = epoch_s_;
    spare->end_s = std::min(end_s, epoch_s_ + SpareKeyStore::kLifetimeS);
    const ResumptionId id = is_initiator_ ? spare->identity : peer_id_.value();
    spare_keys_.add(!is_initiator_, id, std::move(spare));
}

int TlsSession::on_verify(int is_valid, X509_STORE_CTX* store) noexcept {
    const auto* const ssl =
        static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
    auto& self = *static_cast<TlsSession*>(SSL_get_app_data(ssl));
    if (is_valid == 1 && X509_STORE_CTX_get_error_depth(store) > 0) return 1;
    const std::string name = openssl::name_of(*X509_STORE_CTX_get0_cert(store));
    const int error =
        is_valid == 1 ? check_listed(name, self.peers_) : X509_STORE_CTX_get_error(store);
    if (is_valid == 1 && error == X509_V_OK) {
        self.peer_name_ = name;
        return 1;
    }
    X509_STORE_CTX_set_error(store, error);
    self.failure_ = fmt::format("its certificate ({}) {}", name.empty() ? "no valid name" : name,
                                verification_text(error));
    return 0;
}

std::vector<std::byte> TlsSession::advance(ConstBytes input) {
    SSL* const ssl = ssl_.get();
    ERR_clear_error();
    if (!input.empty()) BIO_write(SSL_get_rbio(ssl), input.data(), static_cast<int>(input.size()));
    // A finished session reads only to find an alert; there is no application data.
    char ignored = 0;
    const int result =
        state_ == State::running ? SSL_do_handshake(ssl) : SSL_read(ssl, &ignored, 1);
    if (state_ == State::running && result == 1) {
        finish();
    } else if (SSL_get_error(ssl, result) != SSL_ERROR_WANT_READ) {
        fail();
    }
    BIO* const written = SSL_get_wbio(ssl);
    std::vector<std::byte> output(BIO_ctrl_pending(written));
    if (!output.empty()) BIO_read(written, output.data(), static_cast<int>(output.size()));
    return output;
}

void TlsSession::fail() {
    state_ = State::failed;
    const int reason = ERR_GET_REASON(ERR_peek_error());
    const std::string text = openssl::take_error();
    if (!failure_.empty()) return;
    if (const int error = verification_error_of_alert(reason); error != X509_V_OK) {
        failure_ = "it says that this driver's certificate " + verification_text(error);
    } else if (reason == SSL_AD_REASON_OFFSET + SSL_AD_BAD_CERTIFICATE) {
        failure_ =
            "it says that this driver's certificate is not listed in its peers file, or is not "
            "valid yet";
    } else {
        failure_ = "TLS reports: " + text;
    }
}

LinkKeys TlsSession::export_keys(std::uint32_t link_number) const {
    LinkKeys keys{};
    openssl::check(SSL_export_keying_material(ssl_.get(), keys.data(), keys.size(),
                                              kExporterLabel.data(), kExporterLabel.size(),
                                              reinterpret_cast<const unsigned char*>(&link_number),
                                              sizeof link_number, 1) == 1,
                   "export a link's keys");
    return keys;
}

}  // namespace tern::driver
