#include "tern/driver/security/openssl.hpp"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include "tern/base/error.hpp"
#include "tern/base/peer.hpp"

namespace tern::driver::openssl {
namespace {

Bio bio_over(std::string_view text) {
    Bio bio(BIO_new_mem_buf(text.empty() ? "" : text.data(), static_cast<int>(text.size())));
    check(bio != nullptr, "allocate a buffer");
    return bio;
}

std::string valid_peer_name(const ASN1_STRING* text) {
    const std::string_view name(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                                static_cast<std::size_t>(ASN1_STRING_length(text)));
    return std::string(is_peer_name(name) ? name : "");
}

std::string alternative_name_of(const X509& certificate) {
    const Owned<GENERAL_NAMES, GENERAL_NAMES_free> names(static_cast<GENERAL_NAMES*>(
        X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
    for (const int wanted : {GEN_URI, GEN_DNS}) {
        for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
            int type = 0;
            const void* const value =
                GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type);
            if (type == wanted) return valid_peer_name(static_cast<const ASN1_STRING*>(value));
        }
    }
    return {};
}

/// Without this callback, OpenSSL would ask on the terminal.
int refuse_passphrase(char* /*buffer*/, int /*size*/, int /*is_writing*/, void* /*user*/) {
    return -1;
}

}  // namespace

std::string take_error() {
    const char* const reason = ERR_reason_error_string(ERR_get_error());
    ERR_clear_error();
    return reason != nullptr ? reason : "no reason given";
}

void reseed(OSSL_LIB_CTX* library) {
    for (auto* const generator : {RAND_get0_public(library), RAND_get0_private(library)}) {
        check(generator != nullptr && EVP_RAND_reseed(generator, /*prediction_resistance=*/1,
                                                      nullptr, 0, nullptr, 0) == 1,
              "reseed the random number generator");
    }
}

void check(bool has_succeeded, std::string_view action) {
    if (!has_succeeded) throw Error(fmt::format("OpenSSL cannot {}: {}", action, take_error()));
}

std::vector<Certificate> read_certificates(std::string_view pem, std::string_view source,
                                           OSSL_LIB_CTX* library) {
    const Bio bio = bio_over(pem);
    std::vector<Certificate> certificates;
    ERR_clear_error();
    while (true) {
        X509* target = X509_new_ex(library, nullptr);
        const bool is_read =
            PEM_read_bio_X509(bio.get(), &target, refuse_passphrase, nullptr) != nullptr;
        Certificate certificate(target);
        if (!is_read) break;
        certificates.push_back(std::move(certificate));
    }
    const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    const std::string reason = take_error();
    if (certificates.empty() || !is_at_end) {
        throw ConfigurationError(
            fmt::format("{} is not a list of certificates in PEM format: {}", source, reason));
    }
    return certificates;
}

Key read_key(std::string_view pem, std::string_view source, OSSL_LIB_CTX* library) {
    Key key(PEM_read_bio_PrivateKey_ex(bio_over(pem).get(), nullptr, refuse_passphrase, nullptr,
                                       library, nullptr));
    if (key) return key;
    throw ConfigurationError(fmt::format(
        "{} is not a private key in PEM format without a passphrase: {}", source, take_error()));
}

std::string name_of(const X509& certificate) {
    const X509_NAME* const subject = X509_get_subject_name(&certificate);
    const int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (index < 0) return alternative_name_of(certificate);
    if (X509_NAME_get_index_by_NID(subject, NID_commonName, index) >= 0) return {};
    return valid_peer_name(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)));
}

std::int64_t expiry_of(const X509& certificate) {
    const Owned<ASN1_TIME, ASN1_TIME_free> epoch(ASN1_TIME_set(nullptr, 0));
    int days = 0;
    int seconds = 0;
    check(epoch &&
              ASN1_TIME_diff(&days, &seconds, epoch.get(), X509_get0_notAfter(&certificate)) == 1,
          "read a certificate's expiry");
    return std::int64_t{days} * 86'400 + seconds;
}

}  // namespace tern::driver::openssl
