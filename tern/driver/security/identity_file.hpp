#pragma once
// One file in place of a certificate directory (SEC-13): a cluster's secret, or what has been
// granted with it. It holds the lines of a peers file, certificates and one key.
//
// Functions throw Error. Those that return a string return the text of another such file.

#include <string>
#include <string_view>
#include <vector>

#include "tern/driver/security/certificates.hpp"

namespace tern::driver {

/// From 1970 to 2200, so that no clock stops a cluster.
inline constexpr Validity kNoExpiry{0, 7'258'118'400};

class IdentityFile {
  public:
    /// `source` is the file's name, for messages.
    IdentityFile(std::string_view text, std::string source, ossl_lib_ctx_st* library = nullptr);
    [[nodiscard]] static IdentityFile read(const std::string& path, platform::Storage& storage);
    [[nodiscard]] static std::string make_secret(std::string_view mode,
                                                 ossl_lib_ctx_st* library = nullptr);

    /// With a secret, this issues a new certificate for `name` and `hosts`. A granted file has its
    /// own.
    [[nodiscard]] CertificateFiles files_for(std::string_view name,
                                             const std::vector<std::string>& hosts = {}) const;
    [[nodiscard]] std::string with_mode(std::string_view mode) const;

    // These need a secret.
    [[nodiscard]] std::string grant(std::string_view name, Validity validity) const;
    /// Holders of the new secret and of this one accept each other.
    [[nodiscard]] std::string rotated() const;
    /// The secret from before the rotation is no longer accepted.
    [[nodiscard]] std::string retired() const;

  private:
    void require_secret() const;

    std::string source_;
    ossl_lib_ctx_st* library_;
    std::string peers_;
    std::string key_;
    std::string own_;  // the key's certificate
    std::string intermediates_;
    std::string other_authorities_;
    bool is_secret_ = false;
};

}  // namespace tern::driver
