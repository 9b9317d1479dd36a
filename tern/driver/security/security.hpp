#pragma once
// What all sealed sockets of a driver share: its certificates and peers file, which are read again
// when they change, its counters, and its warnings (SEC-7).
//
// Thread safety: any thread, except that only the conductor calls attach() and poll().

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "tern/base/peer.hpp"
#include "tern/driver/security/peers_file.hpp"
#include "tern/driver/security_options.hpp"
#include "tern/memory/counters.hpp"
#include "tern/platform/platform.hpp"

namespace tern::driver {

class TlsContext;

/// One version of the files. It never changes.
struct SecurityPolicy {
    std::shared_ptr<const TlsContext> tls;
    PeersFile peers;

    [[nodiscard]] std::optional<PeerIdentity> find(std::string_view name) const;
};

struct SecurityCounters {
    memory::Counter mode;
    memory::Counter expiry_s;
    memory::Counter handshakes;
    memory::Counter failed_handshakes;
    memory::Counter refused_datagrams;
    memory::Counter clear_datagrams;
    memory::Counter faulty_access_file;
};

class Security {
  public:
    /// Throws ConfigurationError if the files cannot be used.
    Security(SecurityOptions options, const platform::Platform& platform);

    /// Must be called before any socket is used. `on_warning` may be called on any thread.
    void attach(memory::CountersManager& counters,
                std::function<void(std::string_view)> on_warning);
    /// Reads the files when that is due. A broken change is reported, and grants nothing.
    void poll(std::int64_t now_ns);

    [[nodiscard]] std::shared_ptr<const SecurityPolicy> policy() const;
    /// Changes whenever policy() does.
    [[nodiscard]] std::uint64_t generation() const noexcept {
        return generation_.load(std::memory_order_acquire);
    }
    /// This driver as its own peers file lists it.
    [[nodiscard]] std::optional<PeerIdentity> identity() const;

    [[nodiscard]] const SecurityOptions& options() const noexcept { return options_; }
    [[nodiscard]] const platform::Clock& clock() const noexcept { return clock_; }
    [[nodiscard]] const SecurityCounters& counters() const noexcept { return counters_; }

    /// Counts the running handshakes that this driver has started and whose peers have answered.
    /// Those with dead peers do not count, so that they cannot delay the links of an election.
    [[nodiscard]] std::atomic<std::int64_t>& queued_handshakes() noexcept {
        return queued_handshakes_;
    }

    /// Strangers can cause warnings, so both their rate and their variety are bounded.
    void warn(std::string text);

  private:
    [[nodiscard]] CertificateFiles read_files();
    [[nodiscard]] CertificateFiles reread_files();
    [[nodiscard]] CertificateFiles read_identity_file();
    [[nodiscard]] CertificateFiles with_revocations(CertificateFiles files);
    void reload(const CertificateFiles& files);
    void reload_peers(SecurityPolicy& next);
    void reload_tls(SecurityPolicy& next);
    [[nodiscard]] std::shared_ptr<const TlsContext> choose_tls(const PeersFile& peers);
    void publish();

    const SecurityOptions options_;
    const platform::Clock& clock_;
    platform::Storage& storage_;
    std::function<void(std::string_view)> on_warning_;
    SecurityCounters counters_;
    std::string identity_text_;        // of an identity file; empty with a directory
    CertificateFiles identity_files_;  // what that text has given
    std::string revocations_;          // from read_revoked, as lines of a peers file
    CertificateFiles files_;
    CertificateFiles used_ = files_;  // its certificate and key
    /// A renewal that peers would refuse. Time or a new peers file can make it valid.
    std::shared_ptr<const TlsContext> deferred_;
    /// A fault in the peers file counts at the second reading, because it may be being written.
    int peers_faults_ = 0;
    bool is_authority_faulty_ = false;
    std::int64_t next_read_ns_ = INT64_MIN;

    std::atomic<std::uint64_t> generation_{1};
    std::atomic<std::int64_t> queued_handshakes_{0};
    mutable std::mutex mutex_;  // guards the rest
    std::shared_ptr<const SecurityPolicy> policy_;
    std::map<std::string, std::int64_t> quiet_until_ns_;  // When each warning may repeat.
};

}  // namespace tern::driver
