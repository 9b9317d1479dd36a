#include "tern/node/gateway/own_certificate.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/driver/security/certificates.hpp"
#include "tern/observe/text.hpp"

namespace tern::node::gateway {

OwnCertificate::OwnCertificate(driver::CertificateFiles paths, platform::Storage& storage)
    : paths_(std::move(paths)), storage_(storage) {
    if (paths_.certificate.empty()) return;
    load_certificate(read_authority());
}

std::optional<std::string> OwnCertificate::read_authority() const {
    if (paths_.authority.empty()) return std::nullopt;
    return driver::read_pem_file(paths_.authority, false, storage_);
}

void OwnCertificate::load_certificate(const std::optional<std::string>& authority) {
    use(authority, driver::read_pem_file(paths_.certificate, false, storage_),
        driver::read_pem_file(paths_.key, true, storage_));
}

void OwnCertificate::use(const std::optional<std::string>& authority,
                         const std::string& certificate, const std::string& key) {
    if (context_ && authority == authority_ && certificate == certificate_ && key == key_) return;
    driver::CertificateFiles paths = paths_;
    if (!authority) paths.authority.clear();
    const bool is_renewal = context_ != nullptr;
    context_ = std::make_shared<driver::TlsContext>(
        driver::CertificateFiles{authority.value_or(""), certificate, key}, paths, nullptr);
    authority_ = authority;
    certificate_ = certificate;
    key_ = key;
    if (is_renewal) say("the HTTP API has loaded its changed certificate files");
}

/// The two parts are independent, so that a broken key cannot delay the removal of an authority.
void OwnCertificate::reload(std::int64_t epoch_s) {
    if (!context_) return;
    std::string problem;
    try {
        use(read_authority(), certificate_, key_);
        authority_faults_ = 0;
    } catch (const Error& error) {
        if (++authority_faults_ == 1) return;
        use(std::nullopt, certificate_, key_);
        problem = fmt::format("{}. Until that is corrected, the HTTP API trusts no authority of {}",
                              error.what(), paths_.authority);
    }
    try {
        load_certificate(authority_);
        if (problem.empty() && epoch_s > context_->expiry_s())
            problem = fmt::format("{} has expired; renew it", paths_.certificate);
    } catch (const Error& error) {
        problem = fmt::format("the HTTP API keeps its previous certificate: {}", error.what());
    }
    if (std::exchange(problem_, problem) != problem && !problem.empty())
        warn("{}", one_line(problem));
}

}  // namespace tern::node::gateway
