#include "tern/node/security_settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <vector>

#include "tern/base/byte_order_mark.hpp"
#include "tern/cluster/consensus/access/callers.hpp"
#include "tern/cluster/revoked_names_file.hpp"
#include "tern/driver/security/certificates.hpp"
#include "tern/platform/property_text.hpp"

namespace tern::node {
namespace {

constexpr std::string_view kSecurityFileHeader = "version 1\n";
constexpr std::int64_t kMaxCredentialsLength = 4096;
constexpr std::array kRememberedFlags{kCertsFlag, kUsersFlag};

/// Each further line is a flag, a space and a path.
void apply_security_file(std::string_view text, const std::string& path, Properties& properties) {
    const auto refuse = [&] {
        throw ConfigurationError(fmt::format(
            "{} is damaged, or comes from a later release. Delete it, and start the member with "
            "its --certs and --users again",
            path));
    };
    std::size_t count = 0;
    for (text = without_byte_order_mark(text); !text.empty();) {
        auto line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(line.size() + 1, text.size()));
        if (line.ends_with('\r')) line.remove_suffix(1);
        line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
        if (line.empty() || line.starts_with('#')) continue;
        if (count++ == 0) {
            if (line.substr(0, line.find_last_not_of(" \t") + 1) != "version 1") refuse();
            continue;
        }
        const auto space = line.find(" /");
        const auto* const flag =
            std::ranges::find(kRememberedFlags, line.substr(0, space), &cluster::SettingFlag::flag);
        if (flag == kRememberedFlags.end() || space == std::string_view::npos) refuse();
        if (!properties.find(flag->setting)) properties.set(flag->setting, line.substr(space + 1));
    }
    if (count < 2) refuse();
}

}  // namespace

std::string recall_security_settings(const std::string& data_directory, Properties& properties,
                                     platform::Storage& storage) {
    const std::string path = platform::join_path(data_directory, kSecurityFileName);
    std::string stored(kSecurityFileHeader);
    if (storage.exists(path)) {
        stored = platform::read_property_text(path, storage);
        apply_security_file(stored, path, properties);
    }
    std::string text(kSecurityFileHeader);
    for (const auto& [flag, setting, is_switch] : kRememberedFlags) {
        const auto given = properties.find(setting);
        if (!given) continue;
        const std::string absolute = storage.absolute(".") + "/" + *given;
        // A link is kept as it is, because its target may change with every rotation.
        const std::string& kept = given->starts_with('/') ? *given : absolute;
        if (kept.contains('\n'))
            throw ConfigurationError(fmt::format("the path of {} contains a line break", flag));
        text += fmt::format("{} {}\n", flag, kept);
    }
    if (text == stored) return {};
    // A mistyped path must not be remembered.
    if (const auto certs = properties.find(kCertsFlag.setting))
        (void)driver::read_certificate_files(*certs, storage);
    (void)cluster::Callers(properties.get(kUsersFlag.setting, ""), storage);
    return text;
}

driver::SecurityOptions security_of_member(driver::SecurityOptions options, std::int32_t member_id,
                                           const std::string& cluster_directory,
                                           platform::Storage& storage) {
    options.own_name = fmt::format("member-{}", member_id);
    options.read_revoked = [&storage, cluster_directory] {
        return cluster::read_revoked_names(storage, cluster_directory);
    };
    return options;
}

std::vector<std::byte> read_credentials_file(const std::string& path, platform::Storage& storage) {
    const auto file = storage.open(path, platform::Access::read_only);
    std::vector<std::byte> line(
        static_cast<std::size_t>(std::min(file->size(), kMaxCredentialsLength)));
    line.resize(file->read_at(0, line));
    line.resize(std::min(as_text(line).find_first_of("\r\n"), line.size()));
    if (!as_text(line).contains(':')) {
        throw ConfigurationError(
            fmt::format("--credentials {}: the first line must be name:secret", path));
    }
    const ConstBytes credentials = as_bytes(without_byte_order_mark(as_text(line)));
    return {credentials.begin(), credentials.end()};
}

void read_credentials(archive::CredentialsSupplier& credentials, const Properties& properties,
                      platform::Storage& storage) {
    const std::string path = properties.get(kCredentialsFlag.setting, "");
    if (path.empty() || credentials.encoded_credentials) return;
    credentials.encoded_credentials = [line = read_credentials_file(path, storage)] {
        return line;
    };
}

}  // namespace tern::node
