#include "tern/tools/certs/authority_directory.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/cluster/whole_file.hpp"

namespace tern::tools {
namespace {

using driver::kAuthorityFileName;
using driver::kPeersFileName;
using platform::join_path;
using platform::Visibility;

constexpr std::string_view kAuthorityKeyFileName = "ca-key.pem";
constexpr std::int64_t kSecondsPerCertificateDay = 86'400;

}  // namespace

void require_certificate_name(const std::string& name) {
    if (!is_peer_name(name))
        throw ConfigurationError(fmt::format("'{}' cannot be used: {}", name, kPeerNameRule));
    constexpr std::size_t kMaxCommonNameLength = 64;
    if (name.contains('/') || name.size() > kMaxCommonNameLength) {
        throw ConfigurationError(
            fmt::format("'{}' cannot be used: `tern certs` takes no URI, and at most {} "
                        "characters. List such a name in the peers file by hand",
                        name, kMaxCommonNameLength));
    }
}

void write_certs_file(platform::Storage& storage, const std::string& path, std::string_view text,
                      Visibility visibility) {
    const std::string temporary = path + "~";
    storage.remove(temporary);
    const auto file = storage.create(temporary, {.visibility = visibility});
    file->write_at(0, as_bytes(text));
    file->sync(true);
    storage.rename(temporary, path);
    storage.sync_directory(path.contains('/') ? path.substr(0, path.rfind('/') + 1) : ".");
}

std::string AuthorityDirectory::path_of(std::string_view name) const {
    return join_path(path_, name);
}

std::string AuthorityDirectory::read(std::string_view name) const {
    if (driver::is_identity_file(path_, storage_)) {
        throw ConfigurationError(fmt::format(
            "{} is a file. With a secret, use `tern certs grant` and `tern admin revoke`", path_));
    }
    if (!storage_.exists(path_of(name))) {
        throw ConfigurationError(fmt::format(
            "{} is missing. Name the directory that `tern certs init` has created", path_of(name)));
    }
    return std::string(as_text(cluster::read_whole_file(storage_, path_of(name))));
}

void AuthorityDirectory::write(std::string_view name, std::string_view text,
                               Visibility visibility) {
    const std::string path = path_of(name);
    if (storage_.exists(path) && read(name) == text) return;
    write_certs_file(storage_, path, text, visibility);
}

driver::PeersFile AuthorityDirectory::peers() const {
    return driver::PeersFile::parse(read(kPeersFileName), path_of(kPeersFileName));
}

std::string AuthorityDirectory::edited(std::string_view prefix, std::string_view line) const {
    (void)peers();
    if (line.find_first_of("#\r\n") != std::string_view::npos)
        throw ConfigurationError("a role or right must not contain '#' or a line break");
    auto text = driver::with_peers_line(read(kPeersFileName), prefix, line);
    (void)driver::PeersFile::parse(text, "the new peers file");
    return text;
}

/// It begins a day early, in case a clock is slow.
driver::Validity AuthorityDirectory::validity(int days) const {
    const std::int64_t now_s = clock_.epoch_ms() / 1'000;
    return {now_s - kSecondsPerCertificateDay, now_s + days * kSecondsPerCertificateDay};
}

void AuthorityDirectory::create(std::string_view mode, int days) {
    if (storage_.exists(path_) && !(storage_.is_directory(path_) && storage_.list(path_).empty())) {
        throw Error(fmt::format(
            "{} already exists. Name a new or empty directory; nothing was changed", path_));
    }
    storage_.create_directories(path_, Visibility::owner_only);
    const auto authority = driver::make_authority(validity(days));
    write(kAuthorityKeyFileName, authority.key, Visibility::owner_only);
    write(kAuthorityFileName, authority.certificate, Visibility::shared);
    write(kPeersFileName, fmt::format("version 1\nmode {}\n", mode), Visibility::shared);
}

std::vector<std::string> AuthorityDirectory::previous_hosts(const std::string& name) const {
    const std::string file = join_path(name, driver::kCertificateFileName);
    try {
        return driver::hosts_of_certificate(read(file), file);
    } catch (const ConfigurationError&) {
        return {};  // The certificate is missing or damaged, and is about to be replaced.
    }
}

std::string AuthorityDirectory::issue(const std::string& name, std::string_view role,
                                      std::string_view rights, int days,
                                      std::vector<std::string> hosts) {
    require_certificate_name(name);
    if (storage_.exists(path_of(name)) && !storage_.is_directory(path_of(name)))
        throw ConfigurationError(fmt::format("{} is a file; choose another name", path_of(name)));
    if (peers().is_revoked(name) || role == "revoked") {
        throw Error(fmt::format(
            "{} is revoked, and listing it again would revive its old key. Choose a new name",
            name));
    }
    if (role.empty() && (!rights.empty() || !peers().find(name, {})))
        throw ConfigurationError("give a role: member:ID, backup, operator or client");
    auto line = fmt::format("peer {} {}", name, role);
    if (!rights.empty()) line += fmt::format(" {}", rights);
    const auto listed = role.empty() ? read(kPeersFileName) : edited("peer " + name, line);
    // Only those who can run a gateway get host names, so that no client can pose as one.
    const auto peer = driver::PeersFile::parse(listed, kPeersFileName).find(name, {});
    if (peer && (peer->role == PeerRole::member || peer->role == PeerRole::operator_)) {
        if (hosts.empty()) hosts = previous_hosts(name);
        for (const char* const host : {name.c_str(), "localhost", "127.0.0.1", "::1"}) {
            if (std::ranges::count(hosts, host) == 0) hosts.emplace_back(host);
        }
    } else if (!hosts.empty()) {
        throw ConfigurationError("--host is only for members and operators, who can serve HTTPS");
    }
    const auto issued =
        driver::issue_certificate({read(kAuthorityFileName), read(kAuthorityKeyFileName)}, name,
                                  validity(days), nullptr, hosts);
    storage_.create_directories(path_of(name), Visibility::owner_only);
    write(join_path(name, driver::kKeyFileName), issued.key, Visibility::owner_only);
    write(join_path(name, driver::kCertificateFileName), issued.certificate, Visibility::shared);
    write(kPeersFileName, listed, Visibility::shared);
    return path_of(name);
}

void AuthorityDirectory::revoke(const std::string& name) {
    require_certificate_name(name);
    if (!peers().find(name, {}) && !peers().is_revoked(name)) {
        throw Error(
            fmt::format("{} does not list {}; nothing was changed", path_of(kPeersFileName), name));
    }
    write(kPeersFileName, edited("peer " + name, fmt::format("peer {} revoked", name)),
          Visibility::shared);
}

void AuthorityDirectory::set_mode(std::string_view mode) {
    write(kPeersFileName, edited("mode", fmt::format("mode {}", mode)), Visibility::shared);
}

std::vector<std::string> AuthorityDirectory::sync() {
    (void)peers();
    const std::string authority = read(kAuthorityFileName);
    const std::string listed = read(kPeersFileName);
    std::vector<std::string> names;
    for (const std::string& name : storage_.list(path_)) {
        if (!storage_.is_directory(path_of(name)) ||
            !storage_.exists(path_of(join_path(name, driver::kCertificateFileName)))) {
            continue;
        }
        write(join_path(name, kAuthorityFileName), authority, Visibility::shared);
        write(join_path(name, kPeersFileName), listed, Visibility::shared);
        names.push_back(name);
    }
    return names;
}

}  // namespace tern::tools
