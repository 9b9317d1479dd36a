#pragma once
// The settings that switch on certificates, users and credentials (docs/security.md). A data
// directory remembers a member's in security.conf, so that a restart cannot drop them by mistake.
// Functions throw Error.

#include <string>
#include <string_view>
#include <vector>

#include "tern/archive/client/archive_client_context.hpp"
#include "tern/base/properties.hpp"
#include "tern/cluster/service/program_arguments.hpp"
#include "tern/driver/security_options.hpp"
#include "tern/platform/storage.hpp"

namespace tern::node {

inline constexpr cluster::SettingFlag kCertsFlag{"--certs", "tern.driver.certs"};
inline constexpr cluster::SettingFlag kUsersFlag{"--users", "tern.cluster.auth.file"};
inline constexpr cluster::SettingFlag kCredentialsFlag{"--credentials",
                                                       "tern.cluster.credentials.file"};
inline constexpr std::string_view kSecurityFileName = "security.conf";

/// Completes `properties` from the data directory. Returns the new text of its security.conf, or ""
/// if that file needs no change.
[[nodiscard]] std::string recall_security_settings(const std::string& data_directory,
                                                   Properties& properties,
                                                   platform::Storage& storage);

/// Adds a member's name, and the revocations in its cluster directory. `storage` outlives the
/// result.
[[nodiscard]] driver::SecurityOptions security_of_member(driver::SecurityOptions options,
                                                         std::int32_t member_id,
                                                         const std::string& cluster_directory,
                                                         platform::Storage& storage);

/// Returns the first line, which must be `name:secret`.
[[nodiscard]] std::vector<std::byte> read_credentials_file(const std::string& path,
                                                           platform::Storage& storage);
/// Unless `credentials` has a supplier, gives it the `name:secret` from the credentials file.
void read_credentials(archive::CredentialsSupplier& credentials, const Properties& properties,
                      platform::Storage& storage);

}  // namespace tern::node
