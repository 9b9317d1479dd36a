#pragma once
// How a driver gets its certificates (docs/security.md).

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/base/peer.hpp"

struct ossl_lib_ctx_st;

namespace tern::driver {

/// What a driver's error handler gets when a peer is refused, or refuses this driver.
class SecurityWarning : public Error {
  public:
    explicit SecurityWarning(const std::string& message)
        : Error(message, kGenericError, Severity::warn) {}
};

/// The contents of the four files in a certificate directory.
struct CertificateFiles {
    std::string authority{};    ///< ca.pem
    std::string certificate{};  ///< cert.pem
    std::string key{};          ///< key.pem
    std::string peers{};        ///< peers
};

struct SecurityOptions {
    std::string directory{};  ///< tern.driver.certs; it may also be one file
    /// Replaces the directory, for a program that keeps its keys elsewhere. The conductor calls it
    /// twice a second, so it must not block. It throws Error if it fails.
    std::function<CertificateFiles()> read_files{};
    std::int64_t rekey_interval_ns = 600'000'000'000;
    bool may_use_ipsec_mb = true;        ///< tern.driver.ipsec.mb
    ossl_lib_ctx_st* library = nullptr;  ///< OpenSSL's library context; null is its default one.
    /// The name and the HTTPS hosts of the certificate that the driver issues, if it has a secret.
    std::string own_name{kSecretHolderName};
    std::vector<std::string> own_hosts{};
    /// Returns names that count as revoked besides those in the peers file. It is called like
    /// `read_files`.
    std::function<std::set<std::string>()> read_revoked{};

    [[nodiscard]] bool is_enabled() const noexcept { return !directory.empty() || read_files; }
};

}  // namespace tern::driver
