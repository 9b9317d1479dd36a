#pragma once
// Creates a certificate authority and its certificates, with P-256 keys, and reads a certificate
// directory. Functions throw Error.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tern/driver/security_options.hpp"
#include "tern/platform/storage.hpp"

namespace tern::driver {

inline constexpr std::string_view kAuthorityFileName = "ca.pem";
inline constexpr std::string_view kCertificateFileName = "cert.pem";
inline constexpr std::string_view kKeyFileName = "key.pem";
inline constexpr std::string_view kPeersFileName = "peers";

/// Both are in PEM format.
struct CertifiedKey {
    std::string certificate;
    std::string key;
};

/// In seconds since 1970.
struct Validity {
    std::int64_t from_s = 0;
    std::int64_t until_s = 0;
};

[[nodiscard]] CertifiedKey make_authority(Validity validity, ossl_lib_ctx_st* library = nullptr,
                                          bool may_have_successor = false);
/// Returns a certificate with which `predecessor` vouches for another authority.
[[nodiscard]] std::string cross_sign(std::string_view authority, const CertifiedKey& predecessor,
                                     ossl_lib_ctx_st* library);
/// `hosts` are the names and addresses at which HTTPS clients may reach the holder.
[[nodiscard]] CertifiedKey issue_certificate(const CertifiedKey& authority, std::string_view name,
                                             Validity validity, ossl_lib_ctx_st* library = nullptr,
                                             const std::vector<std::string>& hosts = {});
[[nodiscard]] std::vector<std::string> hosts_of_certificate(std::string_view pem,
                                                            std::string_view source);

/// These refuse a key that other users have access to.
[[nodiscard]] std::string read_pem_file(const std::string& path, bool is_key,
                                        platform::Storage& storage);
[[nodiscard]] std::string read_certificate_file(const std::string& directory, std::string_view name,
                                                platform::Storage& storage);
/// Whether `path` names an IdentityFile instead of a certificate directory.
[[nodiscard]] bool is_identity_file(const std::string& path, platform::Storage& storage);
/// It takes either.
[[nodiscard]] CertificateFiles read_certificate_files(const std::string& directory,
                                                      platform::Storage& storage);

}  // namespace tern::driver
