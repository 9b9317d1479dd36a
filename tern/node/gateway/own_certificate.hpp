#pragma once
// HTTP's own certificate, key and authorities, which are read again when they change.
// Thread safety: none.

#include <memory>
#include <optional>
#include <string>

#include "tern/driver/security/tls.hpp"
#include "tern/platform/storage.hpp"

namespace tern::node::gateway {

class OwnCertificate {
  public:
    /// `paths` has no certificate if HTTP has none of its own. Throws Error.
    OwnCertificate(driver::CertificateFiles paths, platform::Storage& storage);

    /// It is null without a certificate.
    [[nodiscard]] const std::shared_ptr<const driver::TlsContext>& context() const {
        return context_;
    }
    /// Logs each problem once. It keeps the previous certificate until the new one works, but
    /// trusts no authority of a file that is faulty at two calls in a row.
    void reload(std::int64_t epoch_s);
    [[nodiscard]] bool has_faulty_authority() const { return authority_faults_ > 1; }

  private:
    [[nodiscard]] std::optional<std::string> read_authority() const;
    void load_certificate(const std::optional<std::string>& authority);
    void use(const std::optional<std::string>& authority, const std::string& certificate,
             const std::string& key);

    driver::CertificateFiles paths_;
    platform::Storage& storage_;
    std::optional<std::string> authority_;  // These three are the texts in use.
    std::string certificate_;
    std::string key_;
    std::shared_ptr<const driver::TlsContext> context_;
    std::string problem_;
    std::int64_t authority_faults_ = 0;  // in a row
};

}  // namespace tern::node::gateway
