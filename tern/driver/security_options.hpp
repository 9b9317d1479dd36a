#pragma once
// How a driver gets its certificates (docs/security.md).

#include <cstdint>
#include <functional>
#include <string>

#include "tern/base/error.hpp"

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
    std::string directory{};  ///< tern.driver.certs
    /// Replaces the directory, for a program that keeps its keys elsewhere. The conductor calls it
    /// twice a second, so it must not block. It throws Error if it fails.
    std::function<CertificateFiles()> read_files{};
    std::int64_t rekey_interval_ns = 600'000'000'000;
    bool may_use_ipsec_mb = true;        ///< tern.driver.ipsec.mb
    ossl_lib_ctx_st* library = nullptr;  ///< OpenSSL's library context; null is its default one.

    [[nodiscard]] bool is_enabled() const noexcept { return !directory.empty() || read_files; }
};

}  // namespace tern::driver
