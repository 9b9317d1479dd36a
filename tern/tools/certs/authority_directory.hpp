#pragma once
// The directory of `tern certs`: a certificate authority, the peers file, and one certificate
// directory for each peer. Functions throw Error. Thread safety: none.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tern/driver/security/certificates.hpp"
#include "tern/driver/security/peers_file.hpp"
#include "tern/platform/platform.hpp"

namespace tern::tools {

inline constexpr int kMaxCertificateDays = 36'500;

void require_certificate_name(const std::string& name);
/// A driver that reads the file meanwhile sees either the old text or the new one.
void write_certs_file(platform::Storage& storage, const std::string& path, std::string_view text,
                      platform::Visibility visibility);

class AuthorityDirectory {
  public:
    AuthorityDirectory(std::string path, const platform::Platform& platform)
        : path_(std::move(path)), storage_(platform.storage), clock_(platform.clock) {}

    void create(std::string_view mode, int days);
    /// Without a role, it renews the certificate of a listed name. Returns the peer's directory.
    /// Without hosts, a renewal keeps those of the previous certificate.
    std::string issue(const std::string& name, std::string_view role, std::string_view rights,
                      int days, std::vector<std::string> hosts = {});
    void revoke(const std::string& name);
    void set_mode(std::string_view mode);
    /// Copies ca.pem and the peers file into every peer's directory, and returns their names.
    std::vector<std::string> sync();

  private:
    [[nodiscard]] std::string path_of(std::string_view name) const;
    [[nodiscard]] std::string read(std::string_view name) const;
    [[nodiscard]] driver::PeersFile peers() const;
    /// Returns the peers file with one line changed, having checked that it is valid.
    [[nodiscard]] std::string edited(std::string_view prefix, std::string_view line) const;
    [[nodiscard]] std::vector<std::string> previous_hosts(const std::string& name) const;
    [[nodiscard]] driver::Validity validity(int days) const;
    void write(std::string_view name, std::string_view text, platform::Visibility visibility);

    std::string path_;
    platform::Storage& storage_;
    const platform::Clock& clock_;
};

}  // namespace tern::tools
