#include "tern/driver/security/identity_file.hpp"

#include <fmt/format.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "tern/driver/security/openssl.hpp"
#include "tern/driver/security/peers_file.hpp"

namespace tern::driver {
namespace {

std::string identity_header(std::string_view comment, std::string_view mode) {
    return fmt::format("# {}\nversion 1\nmode {}\nroles by-name\n", comment, mode);
}

/// Separates the PEM blocks from all other lines. In `numbered`, those keep their line numbers.
struct IdentityParts {
    explicit IdentityParts(std::string_view text) {
        for (bool is_in_block = false; !text.empty();) {
            const auto line = text.substr(0, text.find('\n'));
            text.remove_prefix(std::min(line.size() + 1, text.size()));
            if (line.starts_with("-----BEGIN ")) {
                blocks.emplace_back();
                is_in_block = true;
            }
            (is_in_block ? blocks.back() : lines).append(line).push_back('\n');
            numbered.append(is_in_block ? "" : line).push_back('\n');
            if (line.starts_with("-----END ")) is_in_block = false;
        }
    }

    std::vector<std::string> blocks;
    std::string lines;
    std::string numbered;
};

}  // namespace

IdentityFile::IdentityFile(std::string_view text, std::string source, ossl_lib_ctx_st* library)
    : source_(std::move(source)), library_(library) {
    IdentityParts parts(text);
    const auto is_key = [](const std::string& block) { return block.contains("PRIVATE KEY-----"); };
    if (std::ranges::count_if(parts.blocks, is_key) != 1) {
        throw ConfigurationError(
            fmt::format("{} must hold one private key, as a file from `tern certs secret` or `tern "
                        "certs grant` does. Copy it again",
                        source_));
    }
    (void)PeersFile::parse(parts.numbered, source_);
    peers_ = std::move(parts.lines);
    key_ = *std::ranges::find_if(parts.blocks, is_key);
    std::erase_if(parts.blocks, is_key);
    const auto key = openssl::read_key(key_, source_, library_);
    for (const std::string& block : parts.blocks) {
        const auto certificates = openssl::read_certificates(block, source_, library_);
        X509* const certificate = certificates.front().get();
        const bool is_root = X509_self_signed(certificate, 0) == 1;
        if (own_.empty() && EVP_PKEY_eq(X509_get0_pubkey(certificate), key.get()) == 1) {
            own_ = block;
            is_secret_ = is_root;
        } else {
            (is_root ? other_authorities_ : intermediates_) += block;
        }
    }
    if (own_.empty() || (!is_secret_ && other_authorities_.empty())) {
        throw ConfigurationError(fmt::format(
            "{} lacks its key's certificate, or that of the authority. Copy it again", source_));
    }
}

IdentityFile IdentityFile::read(const std::string& path, platform::Storage& storage) {
    return {read_pem_file(path, true, storage), path};
}

std::string IdentityFile::make_secret(std::string_view mode, ossl_lib_ctx_st* library) {
    const auto [certificate, key] = make_authority(kNoExpiry, library, /*may_have_successor=*/true);
    return identity_header("A Tern cluster's secret. Whoever has it controls the cluster.", mode) +
           key + certificate;
}

CertificateFiles IdentityFile::files_for(std::string_view name,
                                         const std::vector<std::string>& hosts) const {
    if (!is_secret_) return {other_authorities_, own_ + intermediates_, key_, peers_};
    const auto issued = issue_certificate({own_, key_}, name, kNoExpiry, library_, hosts);
    return {own_ + other_authorities_, issued.certificate + intermediates_, issued.key, peers_};
}

std::string IdentityFile::with_mode(std::string_view mode) const {
    return with_peers_line(peers_, "mode", fmt::format("mode {}", mode)) + key_ + own_ +
           intermediates_ + other_authorities_;
}

void IdentityFile::require_secret() const {
    if (is_secret_) return;
    throw ConfigurationError(fmt::format(
        "{} was granted to one peer. Name the file that `tern certs secret` has made", source_));
}

/// It trusts only the newest secret, so that the holder of an older one cannot pose as a member.
std::string IdentityFile::grant(std::string_view name, Validity validity) const {
    require_secret();
    const auto issued = issue_certificate({own_, key_}, name, validity, library_);
    return identity_header(fmt::format("The identity of {} in a Tern cluster.", name),
                           to_string(PeersFile::parse(peers_, source_).mode())) +
           issued.key + issued.certificate + own_;
}

std::string IdentityFile::rotated() const {
    require_secret();
    if (!other_authorities_.empty()) {
        throw Error(fmt::format(
            "{} is being replaced already. Finish that with `tern certs retire`", source_));
    }
    const auto next = make_authority(kNoExpiry, library_, /*may_have_successor=*/true);
    return peers_ + next.key + next.certificate +
           cross_sign(next.certificate, {own_, key_}, library_) + own_;
}

std::string IdentityFile::retired() const {
    require_secret();
    if (other_authorities_.empty()) {
        throw Error(fmt::format("{} has no older secret to retire. Begin with `tern certs rotate`",
                                source_));
    }
    return peers_ + key_ + own_;
}

}  // namespace tern::driver
