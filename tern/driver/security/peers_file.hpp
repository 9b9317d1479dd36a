#pragma once
// The peers file, which gives each certificate name a role (SEC-5).
// Thread safety: none needed; it is a value.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/base/peer.hpp"
#include "tern/platform/socket_address.hpp"

namespace tern::driver {

/// The values appear in a counter.
enum class SecurityMode : std::uint8_t { accept = 1, seal, require };

[[nodiscard]] std::string_view to_string(SecurityMode mode) noexcept;

class PeersFile {
  public:
    static constexpr std::size_t kMaxClearNetworks = 256;

    /// Throws ConfigurationError that names `source` and the line.
    [[nodiscard]] static PeersFile parse(std::string_view text, std::string_view source);
    /// Applies a `text` that parse() refuses. It revokes the peers whose lines are missing or have
    /// changed, and grants nothing. So that the cluster goes on, only an explicit revocation
    /// affects a member or `own_name`.
    void restrict_to(std::string_view text, std::string_view own_name);

    [[nodiscard]] SecurityMode mode() const noexcept { return mode_; }
    /// Whether a name that is not listed has the role that it spells.
    [[nodiscard]] bool has_roles_by_name() const noexcept { return has_roles_by_name_; }
    /// Returns nothing if the name is revoked or has no role.
    [[nodiscard]] std::optional<PeerIdentity> find(std::string_view name,
                                                   std::string_view own_name) const;
    [[nodiscard]] bool is_revoked(std::string_view name) const;
    [[nodiscard]] std::vector<std::string> names() const;  ///< without the revoked ones

    [[nodiscard]] bool has_clear_networks() const noexcept { return !clear_networks_.empty(); }
    [[nodiscard]] bool is_on_clear_network(const platform::SocketAddress& address) const noexcept;
    /// The identity of every host on a clear network.
    [[nodiscard]] const PeerIdentity& clear_peer() const noexcept { return clear_peer_; }

  private:
    struct Subnet {
        platform::SocketAddress address;
        std::size_t prefix_length = 0;

        bool operator==(const Subnet&) const = default;
    };
    using Words = std::vector<std::string_view>;

    void read_line(const Words& words);
    void read_peer(const Words& words);
    void read_clear_network(std::string_view text);

    SecurityMode mode_{};
    bool has_version_ = false;
    bool has_members_ = false;
    bool admits_any_ = false;
    bool has_roles_by_name_ = false;
    std::map<std::string, PeerIdentity, std::less<>> peers_;  // A revoked one has no role.
    std::vector<Subnet> clear_networks_;
    PeerIdentity clear_peer_{.role = PeerRole::client};
};

/// Returns `text` with `line` in place of the line that begins with the words `prefix`, or at the
/// end if there is none. Comments and all other lines stay as they are.
[[nodiscard]] std::string with_peers_line(std::string_view text, std::string_view prefix,
                                          std::string_view line);

}  // namespace tern::driver
