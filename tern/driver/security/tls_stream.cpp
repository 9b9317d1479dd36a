#include "tern/driver/security/tls_stream.hpp"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>

namespace tern::driver {
namespace {

/// A memory BIO never shrinks, so data passes through it in small pieces.
constexpr std::size_t kTlsPieceLength = 8192;

}  // namespace

TlsStream::TlsStream(const TlsContext& context, const TlsContext* other)
    : ssl_(SSL_new(context.context_.get())) {
    openssl::reseed(context.library_);
    openssl::Bio input(BIO_new(BIO_s_mem()));
    openssl::Bio output(BIO_new(BIO_s_mem()));
    openssl::check(ssl_ && input && output, "accept a connection");
    SSL_set_bio(ssl_.get(), input.release(), output.release());
    SSL_set_options(ssl_.get(), SSL_OP_ENABLE_MIDDLEBOX_COMPAT);
    for (const TlsContext* const trusted : {&context, other}) {
        if (trusted == nullptr) continue;
        for (const auto& authority : trusted->authorities_) {
            openssl::check(SSL_add_client_CA(ssl_.get(), authority.get()) == 1,
                           "name an authority");
            SSL_set_verify(ssl_.get(), SSL_VERIFY_PEER, [](int, X509_STORE_CTX*) { return 1; });
        }
    }
    SSL_set_accept_state(ssl_.get());
}

bool TlsStream::decrypt(std::string_view input, std::string& plain, std::string& output) {
    std::array<char, kTlsPieceLength> buffer;
    bool is_open = true;
    ERR_clear_error();
    for (std::size_t at = 0; is_open && at < input.size(); at += kTlsPieceLength) {
        const auto piece = input.substr(at, kTlsPieceLength);
        BIO_write(SSL_get_rbio(ssl_.get()), piece.data(), static_cast<int>(piece.size()));
        std::size_t length = 0;
        while (SSL_read_ex(ssl_.get(), buffer.data(), buffer.size(), &length) == 1)
            plain.append(buffer.data(), length);
        is_open = SSL_get_error(ssl_.get(), 0) == SSL_ERROR_WANT_READ;
        take_output(output);
    }
    return is_open;
}

void TlsStream::encrypt(std::string_view plain, std::string& output) {
    for (std::size_t at = 0; at < plain.size(); at += kTlsPieceLength) {
        const auto piece = plain.substr(at, kTlsPieceLength);
        if (SSL_write(ssl_.get(), piece.data(), static_cast<int>(piece.size())) <= 0) break;
        take_output(output);
    }
}

void TlsStream::close(std::string& output) {
    if (is_established()) SSL_shutdown(ssl_.get());
    take_output(output);
}

void TlsStream::take_output(std::string& output) {
    BIO* const written = SSL_get_wbio(ssl_.get());
    const std::size_t length = BIO_ctrl_pending(written);
    output.resize(output.size() + length);
    if (length > 0) BIO_read(written, &output[output.size() - length], static_cast<int>(length));
    ERR_clear_error();
}

bool TlsStream::is_established() const { return SSL_is_init_finished(ssl_.get()) == 1; }

bool TlsStream::is_valid_for_host(std::string_view host) const {
    return !host.empty() && X509_check_host(SSL_get_certificate(ssl_.get()), host.data(),
                                            host.size(), 0, nullptr) == 1;
}

bool TlsStream::has_peer_certificate() const {
    return SSL_get0_peer_certificate(ssl_.get()) != nullptr;
}

std::pair<std::string_view, bool> TlsStream::peer(const std::shared_ptr<const TlsContext>& first,
                                                  const std::shared_ptr<const TlsContext>& second,
                                                  std::int64_t epoch_s) {
    X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
    if (certificate != nullptr && (verified_by_[0] != first || verified_by_[1] != second)) {
        verified_by_ = {first, second};
        peer_name_.clear();
        for (const auto& context : verified_by_) {
            if (!context || !peer_name_.empty()) continue;
            const auto verdict = context->verify(certificate, SSL_get_peer_cert_chain(ssl_.get()),
                                                 X509_PURPOSE_SSL_CLIENT, epoch_s);
            if (verdict.error == X509_V_OK) peer_name_ = openssl::name_of(*certificate);
            expiry_s_ = verdict.expiry_s;
            is_of_first_ = context == first;
        }
    }
    return {epoch_s <= expiry_s_ ? peer_name_ : std::string_view(), is_of_first_};
}

}  // namespace tern::driver
