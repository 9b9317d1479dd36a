#include "tern/driver/security/certificates.hpp"

#include <fmt/format.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <initializer_list>
#include <utility>

#include "tern/base/peer.hpp"
#include "tern/driver/security/identity_file.hpp"
#include "tern/driver/security/openssl.hpp"
#include "tern/platform/socket_address.hpp"

namespace tern::driver {
namespace {

constexpr std::int64_t kMaxCertificateFileLength = 4 << 20;

struct Issuer {
    X509* certificate = nullptr;  // null for a certificate that signs itself
    EVP_PKEY* key = nullptr;
};
using Extensions = std::initializer_list<std::pair<int, const char*>>;

std::string pem_written_by(const auto& write) {
    const openssl::Bio bio(BIO_new(BIO_s_mem()));
    openssl::check(bio && write(bio.get()) == 1, "encode a PEM file");
    std::string text(BIO_ctrl_pending(bio.get()), '\0');
    BIO_read(bio.get(), text.data(), static_cast<int>(text.size()));
    return text;
}

std::uint64_t random_serial_number(OSSL_LIB_CTX* library) {
    std::uint64_t number = 0;
    openssl::check(
        RAND_bytes_ex(library, reinterpret_cast<unsigned char*>(&number), sizeof number, 0) == 1,
        "generate a serial number");
    return number | 1;
}

std::string alternative_names(const std::vector<std::string>& hosts) {
    std::string names;
    for (const std::string& host : hosts) {
        const bool is_address =
            !host.contains('%') &&
            platform::SocketAddress::parse(host.contains(':') ? "[" + host + "]:0" : host + ":0");
        if (!is_address && (!is_peer_name(host) || host.contains(':')))
            throw ConfigurationError(
                fmt::format("'{}' is neither a host name nor an IP address", host));
        names += fmt::format("{}{}:{}", names.empty() ? "" : ",", is_address ? "IP" : "DNS", host);
    }
    return names;
}

void sign_certificate(X509* certificate, Issuer issuer, Extensions extensions) {
    openssl::check(
        X509_set_issuer_name(certificate, X509_get_subject_name(issuer.certificate)) == 1,
        "name a certificate's issuer");
    X509V3_CTX context{};
    X509V3_set_ctx(&context, issuer.certificate, certificate, nullptr, nullptr, 0);
    for (const auto& [id, value] : extensions) {
        if (*value == '\0') continue;
        const openssl::Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
            X509V3_EXT_conf_nid(nullptr, &context, id, value));
        openssl::check(extension && X509_add_ext(certificate, extension.get(), -1) == 1,
                       "add an extension to a certificate");
    }
    openssl::check(X509_sign(certificate, issuer.key, EVP_sha256()) > 0, "sign a certificate");
}

CertifiedKey certify_new_key(std::string_view name, Validity validity, Issuer issuer,
                             Extensions extensions, OSSL_LIB_CTX* library) {
    openssl::reseed(library);
    const openssl::Key key(EVP_PKEY_Q_keygen(library, nullptr, "EC", "P-256"));
    const openssl::Certificate owned(X509_new_ex(library, nullptr));
    openssl::check(key && owned, "generate a key");
    X509* const certificate = owned.get();
    if (issuer.certificate == nullptr) issuer = {certificate, key.get()};
    openssl::check(
        X509_set_version(certificate, X509_VERSION_3) == 1 &&
            ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate),
                                    random_serial_number(library)) == 1 &&
            ASN1_TIME_set(X509_getm_notBefore(certificate), validity.from_s) != nullptr &&
            ASN1_TIME_set(X509_getm_notAfter(certificate), validity.until_s) != nullptr &&
            X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName,
                                       MBSTRING_UTF8,
                                       reinterpret_cast<const unsigned char*>(name.data()),
                                       static_cast<int>(name.size()), -1, 0) == 1 &&
            X509_set_pubkey(certificate, key.get()) == 1,
        "fill in a certificate");
    sign_certificate(certificate, issuer, extensions);
    return {pem_written_by([&](BIO* bio) { return PEM_write_bio_X509(bio, certificate); }),
            pem_written_by([&](BIO* bio) {
                return PEM_write_bio_PrivateKey_ex(bio, key.get(), nullptr, nullptr, 0, nullptr,
                                                   nullptr, library, nullptr);
            })};
}

}  // namespace

std::string read_certificate_file(const std::string& directory, std::string_view name,
                                  platform::Storage& storage) {
    const std::string path = platform::join_path(directory, name);
    if (!storage.exists(path)) {
        throw ConfigurationError(fmt::format(
            "{} is missing. A certificate directory holds ca.pem, cert.pem, key.pem and peers; "
            "`tern certs issue` creates one",
            path));
    }
    return read_pem_file(path, name == kKeyFileName, storage);
}

std::string read_pem_file(const std::string& path, bool is_key, platform::Storage& storage) {
    const auto file = storage.open(path, platform::Access::read_only);
    const auto protection = file->protection();
    if (!protection.is_regular || file->size() > kMaxCertificateFileLength) {
        throw ConfigurationError(fmt::format("{} must be a regular file of at most {} bytes", path,
                                             kMaxCertificateFileLength));
    }
    if (is_key && !protection.is_private()) {
        throw ConfigurationError(
            fmt::format("other users have access to {} (mode {:04o}); run chmod 600 on it, or "
                        "mount its Secret with defaultMode 0400",
                        path, protection.mode));
    }
    std::string text(static_cast<std::size_t>(file->size()), '\0');
    text.resize(file->read_at(0, std::as_writable_bytes(std::span(text))));
    return text;
}

CertifiedKey make_authority(Validity validity, ossl_lib_ctx_st* library, bool may_have_successor) {
    // Distinct names let a refusal say "unknown authority" instead of "bad signature".
    return certify_new_key(
        fmt::format("Tern CA {:016x}", random_serial_number(library)), validity, {},
        {{NID_basic_constraints,
          may_have_successor ? "critical,CA:TRUE,pathlen:1" : "critical,CA:TRUE,pathlen:0"},
         {NID_key_usage, "critical,keyCertSign"},
         {NID_subject_key_identifier, "hash"}},
        library);
}

std::string cross_sign(std::string_view authority, const CertifiedKey& predecessor,
                       ossl_lib_ctx_st* library) {
    const auto signed_ones = openssl::read_certificates(authority, "the new CA", library);
    const auto signers = openssl::read_certificates(predecessor.certificate, "the CA", library);
    const auto key = openssl::read_key(predecessor.key, "the CA's key", library);
    X509* const certificate = signed_ones.front().get();
    sign_certificate(certificate, {signers.front().get(), key.get()},
                     {{NID_authority_key_identifier, "keyid"}});
    return pem_written_by([&](BIO* bio) { return PEM_write_bio_X509(bio, certificate); });
}

CertifiedKey issue_certificate(const CertifiedKey& authority, std::string_view name,
                               Validity validity, ossl_lib_ctx_st* library,
                               const std::vector<std::string>& hosts) {
    const auto certificates =
        openssl::read_certificates(authority.certificate, "the CA's certificate", library);
    const auto key = openssl::read_key(authority.key, "the CA's key", library);
    for (const auto& certificate : certificates) {
        if (EVP_PKEY_eq(X509_get0_pubkey(certificate.get()), key.get()) != 1) continue;
        return certify_new_key(name, validity, {certificate.get(), key.get()},
                               {{NID_basic_constraints, "critical,CA:FALSE"},
                                {NID_key_usage, "critical,digitalSignature"},
                                {NID_ext_key_usage, "serverAuth,clientAuth"},
                                {NID_subject_alt_name, alternative_names(hosts).c_str()},
                                {NID_authority_key_identifier, "keyid"}},
                               library);
    }
    throw ConfigurationError("the CA's key belongs to none of the certificates in ca.pem");
}

std::vector<std::string> hosts_of_certificate(std::string_view pem, std::string_view source) {
    const auto chain = openssl::read_certificates(pem, source, nullptr);
    const openssl::Owned<GENERAL_NAMES, GENERAL_NAMES_free> names(static_cast<GENERAL_NAMES*>(
        X509_get_ext_d2i(chain.front().get(), NID_subject_alt_name, nullptr, nullptr)));
    std::vector<std::string> hosts;
    for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
        int type = 0;
        const auto* const value = static_cast<const ASN1_STRING*>(
            GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type));
        if (type != GEN_DNS && type != GEN_IPADD) continue;
        const auto bytes = std::as_bytes(std::span(
            ASN1_STRING_get0_data(value), static_cast<std::size_t>(ASN1_STRING_length(value))));
        using platform::SocketAddress;
        if (type == GEN_DNS) {
            hosts.emplace_back(as_text(bytes));
        } else if (bytes.size() == 4) {
            hosts.push_back(
                SocketAddress::ipv4(load<std::array<std::uint8_t, 4>>(bytes.data()), 0).host());
        } else if (bytes.size() == 16) {
            hosts.push_back(
                SocketAddress::ipv6(load<std::array<std::uint8_t, 16>>(bytes.data()), 0).host());
        }
    }
    return hosts;
}

bool is_identity_file(const std::string& path, platform::Storage& storage) {
    return storage.exists(path) && !storage.is_directory(path);
}

CertificateFiles read_certificate_files(const std::string& directory, platform::Storage& storage) {
    if (!storage.exists(directory)) {
        throw ConfigurationError(fmt::format(
            "{} is missing. Name a file from `tern certs secret` or `tern certs grant`, or a "
            "directory from `tern certs issue`",
            directory));
    }
    if (is_identity_file(directory, storage))
        return IdentityFile::read(directory, storage).files_for(kSecretHolderName);
    return {.authority = read_certificate_file(directory, kAuthorityFileName, storage),
            .certificate = read_certificate_file(directory, kCertificateFileName, storage),
            .key = read_certificate_file(directory, kKeyFileName, storage),
            .peers = read_certificate_file(directory, kPeersFileName, storage)};
}

}  // namespace tern::driver
