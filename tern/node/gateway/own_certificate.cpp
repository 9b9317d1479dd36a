#include "tern/node/gateway/own_certificate.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/driver/security/certificates.hpp"
#include "tern/tools/text.hpp"

namespace tern::node::gateway {

OwnCertificate::OwnCertificate(driver::CertificateFiles paths, platform::Storage& storage)
    : paths_(std::move(paths)), storage_(storage) {
    if (!paths_.certificate.empty()) load();
}

void OwnCertificate::load() {
    driver::CertificateFiles files{
        .authority = paths_.authority.empty()
                         ? ""
                         : driver::read_pem_file(paths_.authority, false, storage_),
        .certificate = driver::read_pem_file(paths_.certificate, false, storage_),
        .key = driver::read_pem_file(paths_.key, true, storage_)};
    if (context_ && files.authority == files_.authority &&
        files.certificate == files_.certificate && files.key == files_.key)
        return;
    const bool is_renewal = context_ != nullptr;
    context_ = std::make_shared<driver::TlsContext>(files, paths_, nullptr);
    files_ = std::move(files);
    if (is_renewal) tools::say("the HTTP API has loaded its changed certificate files");
}

void OwnCertificate::reload(std::int64_t epoch_s) {
    if (!context_) return;
    std::string problem;
    try {
        load();
        if (epoch_s > context_->expiry_s())
            problem = fmt::format("{} has expired; renew it", paths_.certificate);
    } catch (const Error& error) {
        problem = fmt::format("the HTTP API keeps its previous certificate: {}", error.what());
    }
    if (std::exchange(problem_, problem) != problem && !problem.empty())
        tools::warn("{}", tools::one_line(problem));
}

}  // namespace tern::node::gateway
