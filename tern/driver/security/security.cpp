#include "tern/driver/security/security.hpp"

#include <fmt/format.h>

#include <tuple>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/driver/security/certificates.hpp"
#include "tern/driver/security/identity_file.hpp"
#include "tern/driver/security/tls.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::driver {
namespace {

constexpr std::int64_t kCertificateReadIntervalNs = 500 * kNanosPerMilli;
constexpr std::int64_t kSecurityWarningIntervalNs = 10 * kNanosPerSecond;
constexpr std::size_t kMaxSecurityWarnings = 512;

PeersFile parse_peers_of(const CertificateFiles& files, const std::string& directory) {
    return PeersFile::parse(files.peers, platform::join_path(directory, kPeersFileName));
}

}  // namespace

std::optional<PeerIdentity> SecurityPolicy::find(std::string_view name) const {
    return peers.find(name, tls->name());
}

Security::Security(SecurityOptions options, const platform::Platform& platform)
    : options_(std::move(options)),
      clock_(platform.clock),
      storage_(platform.storage),
      files_(with_revocations(read_files())),
      policy_(std::make_shared<SecurityPolicy>(
          SecurityPolicy{std::make_shared<TlsContext>(files_, options_.directory, options_.library),
                         parse_peers_of(files_, options_.directory)})) {}

CertificateFiles Security::read_files() {
    if (options_.read_files) return options_.read_files();
    return is_identity_file(options_.directory, storage_)
               ? read_identity_file()
               : read_certificate_files(options_.directory, storage_);
}

/// The certificate is issued again only when the file changes.
CertificateFiles Security::read_identity_file() {
    std::string text = read_pem_file(options_.directory, true, storage_);
    if (text.empty() || text != identity_text_) {
        identity_files_ = IdentityFile(text, options_.directory, options_.library)
                              .files_for(options_.own_name, options_.own_hosts);
        identity_text_ = std::move(text);
    }
    return identity_files_;
}

/// A running driver keeps the previous revocations if it cannot read them.
CertificateFiles Security::with_revocations(CertificateFiles files) {
    try {
        std::string lines;
        for (const auto& name :
             options_.read_revoked ? options_.read_revoked() : std::set<std::string>())
            lines += fmt::format("\npeer {} revoked", name);
        revocations_ = std::move(lines);
    } catch (const Error& error) {
        if (!on_warning_) throw;
        warn(fmt::format("keeping the previous revocations: {}", error.what()));
    }
    files.peers += revocations_;
    return files;
}

void Security::attach(memory::CountersManager& counters,
                      std::function<void(std::string_view)> on_warning) {
    namespace type = memory::counter_type;
    const auto allocate = [&](std::int32_t type_id, std::string_view label) {
        return counters.allocate({.type_id = type_id, .label = label});
    };
    counters_ = {allocate(type::kSecurityMode, "Security mode: 1 accept, 2 seal, 3 require"),
                 allocate(type::kCertificateExpiry, "Certificate expiry, seconds since 1970"),
                 allocate(type::kHandshakes, "Handshakes completed"),
                 allocate(type::kFailedHandshakes, "Handshakes failed"),
                 allocate(type::kRefusedDatagrams, "Datagrams refused by transport security"),
                 allocate(type::kClearDatagrams, "Clear datagrams accepted before mode require"),
                 allocate(type::kFaultyAccessFile, "Peers file or authorities not in force")};
    on_warning_ = std::move(on_warning);
    publish();
}

void Security::publish() {
    const auto current = policy();
    counters_.mode.set(std::to_underlying(current->peers.mode()));
    counters_.expiry_s.set(current->tls->expiry_s());
    counters_.faulty_access_file.set(peers_faults_ > 1 || is_authority_faulty_ ? 1 : 0);
    const auto problem = current->tls->problem(current->peers, clock_.epoch_ms() / 1'000);
    if (!problem.empty()) on_warning_("other drivers will refuse this one: " + problem);
}

void Security::poll(std::int64_t now_ns) {
    if (now_ns < next_read_ns_) return;
    next_read_ns_ = now_ns + kCertificateReadIntervalNs;
    try {
        reload(with_revocations(reread_files()));
    } catch (const Error& error) {
        warn(fmt::format("keeping the previous certificates and peers: {}", error.what()));
    }
}

/// A certificate or key that cannot be read counts as unchanged, so that it does not hold back the
/// others. The files that say who has access count as empty.
CertificateFiles Security::reread_files() {
    if (options_.read_files) return options_.read_files();
    try {
        if (is_identity_file(options_.directory, storage_) ||
            (!identity_text_.empty() && !storage_.exists(options_.directory)))
            return read_identity_file();
    } catch (const Error& error) {
        warn(fmt::format("keeping the previous certificate and peers: {}", error.what()));
        return {"", identity_files_.certificate, identity_files_.key, identity_files_.peers};
    }
    const auto read = [&](std::string_view name, const std::string& otherwise) {
        try {
            return read_certificate_file(options_.directory, name, storage_);
        } catch (const Error& error) {
            warn(fmt::format("{} {}: {}",
                             otherwise.empty() ? "cannot read" : "keeping the previous", name,
                             error.what()));
            return otherwise;
        }
    };
    return {.authority = read(kAuthorityFileName, ""),
            .certificate = read(kCertificateFileName, files_.certificate),
            .key = read(kKeyFileName, files_.key),
            .peers = read(kPeersFileName, "")};
}

/// A working certificate is never given up for one that peers would refuse. The authorities are
/// always the new ones, because one may have been withdrawn.
std::shared_ptr<const TlsContext> Security::choose_tls(const PeersFile& peers) {
    const auto now_s = clock_.epoch_ms() / 1'000;
    deferred_.reset();
    auto renewed = std::make_shared<TlsContext>(files_, options_.directory, options_.library);
    if (const auto problem = renewed->problem(peers, now_s); !problem.empty()) {
        used_.authority = files_.authority;
        auto previous = std::make_shared<TlsContext>(used_, options_.directory, options_.library);
        if (previous->problem(peers, now_s).empty()) {
            on_warning_(
                "keeping the previous certificate, because other drivers would refuse the new "
                "one: " +
                problem);
            deferred_ = std::move(renewed);
            return previous;
        }
    }
    used_ = files_;
    return renewed;
}

void Security::reload_peers(SecurityPolicy& next) {
    try {
        next.peers = parse_peers_of(files_, options_.directory);
        peers_faults_ = 0;
    } catch (const Error& error) {
        if (++peers_faults_ == 1) return;
        if (!planted(Fault::stale_users_kept))
            next.peers.restrict_to(files_.peers, next.tls->name());
        on_warning_(fmt::format(
            "{}. Until the peers file is corrected, only the members and the peers whose lines are "
            "unchanged are admitted",
            error.what()));
    }
}

/// Without any authority the members could not reach each other, so a faulty ca.pem leaves the
/// previous ones in place.
void Security::reload_tls(SecurityPolicy& next) {
    is_authority_faulty_ = false;
    try {
        next.tls = choose_tls(next.peers);
        return;
    } catch (const Error& error) {
        on_warning_(fmt::format("keeping the previous certificates: {}", error.what()));
    }
    try {
        used_.authority = files_.authority;
        next.tls = std::make_shared<TlsContext>(used_, options_.directory, options_.library);
    } catch (const Error&) {
        is_authority_faulty_ = true;
    }
}

/// The two parts are independent, so that a broken certificate cannot delay a revocation.
void Security::reload(const CertificateFiles& files) {
    const auto tls_part = [](const CertificateFiles& of) {
        return std::tie(of.authority, of.certificate, of.key);
    };
    const bool has_new_tls =
        tls_part(files) != tls_part(files_) ||
        (deferred_ && deferred_->problem(policy()->peers, clock_.epoch_ms() / 1'000).empty());
    const bool has_new_peers = files.peers != files_.peers || peers_faults_ == 1;
    if (!has_new_tls && !has_new_peers) return;
    files_ = files;
    auto next = std::make_shared<SecurityPolicy>(*policy());
    if (has_new_peers) reload_peers(*next);
    if (has_new_tls) reload_tls(*next);
    {
        const std::scoped_lock lock(mutex_);
        policy_ = std::move(next);
    }
    generation_.fetch_add(1, std::memory_order_release);
    publish();
}

std::shared_ptr<const SecurityPolicy> Security::policy() const {
    const std::scoped_lock lock(mutex_);
    return policy_;
}

std::optional<PeerIdentity> Security::identity() const {
    const auto current = policy();
    return current->find(current->tls->name());
}

void Security::warn(std::string text) {
    const std::int64_t now_ns = clock_.nano_time();
    {
        const std::scoped_lock lock(mutex_);
        if (quiet_until_ns_.size() >= kMaxSecurityWarnings && !quiet_until_ns_.contains(text))
            text = "further security warnings are not logged individually; see the counters";
        auto& until_ns = quiet_until_ns_.try_emplace(text, now_ns).first->second;
        if (now_ns < until_ns) return;
        until_ns = now_ns + kSecurityWarningIntervalNs;
    }
    on_warning_(text);
}

}  // namespace tern::driver
