#pragma once
// Gives every driver of a run a certificate, and checks every datagram: no link uses a counter
// twice, and nothing is in the clear while all drivers are in mode require.
//
// Create it before the run's world, and keep it until the actors are gone. Running drivers notice a
// change within a second. Thread safety: none.

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <tuple>

#include "lab/sim/harness/seeded_openssl.hpp"
#include "tern/driver/security/certificates.hpp"
#include "tern/driver/security/peers_file.hpp"
#include "tern/testing/sim/run.hpp"

namespace tern::sim {

class Sealing {
  public:
    Sealing(Run& run, driver::SecurityMode mode);

    void set_mode(const virtual_world::Host& host, driver::SecurityMode mode);
    /// Sets the role that members give to a host's plain drivers; the default is client. With
    /// "none" they get no certificate. Plain drivers always treat each other as operators.
    void set_role(const virtual_world::Host& host, std::string role);
    /// The three steps that replace the authority.
    void trust_new_authority();
    void reissue_all();
    void drop_old_authority();
    /// The two steps that replace stolen keys of members.
    void rename_members() { has_renamed_members_ = true; }
    void revoke_old_member_names() { has_revoked_old_names_ = true; }
    /// Sets the counter of about one in so many sealed datagrams to a huge value. 0 stops that.
    void forge_counters(std::uint32_t one_in) { forge_one_in_ = one_in; }

    [[nodiscard]] std::int64_t rekey_interval_ns() const noexcept { return rekey_interval_ns_; }
    /// The number of datagrams in which initiators have sent handshake bytes.
    [[nodiscard]] std::int64_t initiator_datagrams() const noexcept { return initiator_datagrams_; }
    [[nodiscard]] driver::SecurityOptions options_for(const virtual_world::Host& host,
                                                      const PeerIdentity& owner);

  private:
    using HostIndex = virtual_world::HostIndex;
    struct LastDatagram {
        std::uint64_t counter = 0;
        std::size_t hash = 0;
    };

    [[nodiscard]] driver::CertificateFiles files_of(std::string name, HostIndex host,
                                                    bool is_plain);
    [[nodiscard]] bool has_certificate(HostIndex host) const;
    void check(HostIndex from, std::uint16_t port, std::span<std::byte> datagram);

    Run& run_;
    SeededOpenssl openssl_;
    driver::SecurityMode mode_;
    std::map<HostIndex, driver::SecurityMode> modes_;
    std::map<HostIndex, std::string> roles_;
    driver::CertifiedKey authority_;
    driver::CertifiedKey next_authority_;
    std::string trusted_;
    std::map<std::string, driver::CertifiedKey> issued_;
    std::int64_t rekey_interval_ns_;
    std::int64_t initiator_datagrams_ = 0;
    std::uint32_t forge_one_in_ = 0;
    bool has_renamed_members_ = false;
    bool has_revoked_old_names_ = false;
    std::map<std::tuple<HostIndex, std::uint16_t, std::uint32_t>, LastDatagram> last_;
};

}  // namespace tern::sim
