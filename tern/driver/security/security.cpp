#include "tern/driver/security/security.hpp"

#include <fmt/format.h>

#include <tuple>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/driver/security/certificates.hpp"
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
      files_(read_files()),
      policy_(std::make_shared<SecurityPolicy>(
          SecurityPolicy{std::make_shared<TlsContext>(files_, options_.directory, options_.library),
                         parse_peers_of(files_, options_.directory)})) {}

CertificateFiles Security::read_files() const {
    return options_.read_files ? options_.read_files()
                               : read_certificate_files(options_.directory, storage_);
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
                 allocate(type::kClearDatagrams, "Clear datagrams accepted before mode require")};
    on_warning_ = std::move(on_warning);
    publish();
}

void Security::publish() {
    const auto current = policy();
    counters_.mode.set(std::to_underlying(current->peers.mode()));
    counters_.expiry_s.set(current->tls->expiry_s());
    const auto problem = current->tls->problem(current->peers, clock_.epoch_ms() / 1'000);
    if (!problem.empty()) on_warning_("other drivers will refuse this one: " + problem);
}

void Security::poll(std::int64_t now_ns) {
    if (now_ns < next_read_ns_) return;
    next_read_ns_ = now_ns + kCertificateReadIntervalNs;
    try {
        reload(reread_files());
    } catch (const Error& error) {
        warn(fmt::format("keeping the previous certificates and peers: {}", error.what()));
    }
}

/// A file that cannot be read counts as unchanged, so that it does not hold back the others.
CertificateFiles Security::reread_files() {
    if (options_.read_files) return options_.read_files();
    const auto read = [&](std::string_view name, const std::string& previous) {
        try {
            return read_certificate_file(options_.directory, name, storage_);
        } catch (const Error& error) {
            warn(fmt::format("keeping the previous {}: {}", name, error.what()));
            return previous;
        }
    };
    return {.authority = read(kAuthorityFileName, files_.authority),
            .certificate = read(kCertificateFileName, files_.certificate),
            .key = read(kKeyFileName, files_.key),
            .peers = read(kPeersFileName, files_.peers)};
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

/// The two parts are independent, so that a broken certificate cannot delay a revocation.
void Security::reload(const CertificateFiles& files) {
    const auto tls_part = [](const CertificateFiles& of) {
        return std::tie(of.authority, of.certificate, of.key);
    };
    const bool has_new_tls =
        tls_part(files) != tls_part(files_) ||
        (deferred_ && deferred_->problem(policy()->peers, clock_.epoch_ms() / 1'000).empty());
    const bool has_new_peers = files.peers != files_.peers;
    if (!has_new_tls && !has_new_peers) return;
    files_ = files;
    auto next = std::make_shared<SecurityPolicy>(*policy());
    try {
        if (has_new_peers) next->peers = parse_peers_of(files, options_.directory);
    } catch (const Error& error) {
        on_warning_(fmt::format("keeping the previous peers file: {}", error.what()));
    }
    try {
        if (has_new_tls) next->tls = choose_tls(next->peers);
    } catch (const Error& error) {
        on_warning_(fmt::format("keeping the previous certificates: {}", error.what()));
    }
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
