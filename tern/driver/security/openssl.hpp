#pragma once
// Ownership of OpenSSL's objects, its errors, and its PEM files.

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace tern::driver::openssl {

template <auto release>
struct Release {
    void operator()(auto* object) const noexcept { release(object); }
};
template <typename T, auto release>
using Owned = std::unique_ptr<T, Release<release>>;

using Bio = Owned<BIO, BIO_free>;
using Certificate = Owned<X509, X509_free>;
using Key = Owned<EVP_PKEY, EVP_PKEY_free>;

/// Returns the reason for this thread's oldest error, and forgets all of them.
[[nodiscard]] std::string take_error();
/// Throws Error unless a call of OpenSSL has succeeded.
void check(bool has_succeeded, std::string_view action);
/// Gives this thread's generators fresh entropy from the kernel. Call it before anything secret or
/// unique is generated. OpenSSL notices a new process id, but a cloned process image keeps its id.
void reseed(OSSL_LIB_CTX* library);

// These throw ConfigurationError that names `source`.

/// Returns at least one certificate.
[[nodiscard]] std::vector<Certificate> read_certificates(std::string_view pem,
                                                         std::string_view source,
                                                         OSSL_LIB_CTX* library);
[[nodiscard]] Key read_key(std::string_view pem, std::string_view source, OSSL_LIB_CTX* library);

/// The subject's only common name. Without any, it is the first URI among the alternative names, or
/// else the first DNS name. Returns "" unless that is a valid peer name.
[[nodiscard]] std::string name_of(const X509& certificate);
/// In seconds since 1970.
[[nodiscard]] std::int64_t expiry_of(const X509& certificate);

}  // namespace tern::driver::openssl
