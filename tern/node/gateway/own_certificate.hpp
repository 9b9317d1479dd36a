#pragma once
// HTTP's own certificate, key and authorities, which are read again when they change.
// Thread safety: none.

#include <memory>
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
    /// Logs each problem once, and keeps the previous files until the new ones work.
    void reload(std::int64_t epoch_s);

  private:
    void load();

    driver::CertificateFiles paths_;
    platform::Storage& storage_;
    driver::CertificateFiles files_;
    std::shared_ptr<const driver::TlsContext> context_;
    std::string problem_;
};

}  // namespace tern::node::gateway
