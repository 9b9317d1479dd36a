#pragma once
// The identity of another driver, and the list of identities that a stream admits (SEC-5, SEC-6).
// Thread safety: none needed; these are values.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tern {

/// The values are stored in log metadata and in counters.
enum class PeerRole : std::uint8_t { none, member, backup, operator_, client };

[[nodiscard]] std::string_view to_string(PeerRole role) noexcept;
/// Returns nothing for "none", which no peer can be given.
[[nodiscard]] std::optional<PeerRole> parse_peer_role(std::string_view text) noexcept;

inline constexpr std::size_t kMaxPeerNameLength = 255;
inline constexpr std::string_view kPeerNameRule =
    "a name has 1 to 255 letters, digits, dots, hyphens and underscores, in a URI also colons and "
    "slashes, and begins with a letter "
    "or a digit";
/// The name of a process that has a cluster's secret, unless it is a member.
inline constexpr std::string_view kSecretHolderName = "secret.operator";
[[nodiscard]] bool is_peer_name(std::string_view text) noexcept;

struct PeerIdentity {
    std::string name{};  ///< From the certificate; empty for a client on a clear network.
    /// `none` means that nobody has checked the sender: the stream is local, the driver has no
    /// certificates, or it does not require them yet.
    PeerRole role = PeerRole::none;
    std::int32_t member_id = -1;
    std::uint8_t archive_rights = 0;  ///< bits of archive::Right
    bool is_self = false;             ///< It has this driver's own name.
    bool is_admitted_by_default = false;

    [[nodiscard]] bool is_checked() const noexcept { return role != PeerRole::none; }
    [[nodiscard]] bool is_named() const noexcept { return !name.empty(); }
    /// Two certificates of one member count as the same, so that one can replace the other.
    [[nodiscard]] bool is_same_as(const PeerIdentity& other) const noexcept {
        return role == other.role && member_id == other.member_id &&
               archive_rights == other.archive_rights &&
               (role == PeerRole::member || name == other.name);
    }
    /// As in the peers file, such as "member:1".
    [[nodiscard]] std::string role_text() const;
    /// For messages, such as "beta (member:1)".
    [[nodiscard]] std::string describe() const;
};

/// The value of a channel's `peers` parameter.
class Admission {
  public:
    /// Admits the peers that the peers file admits by default.
    Admission() = default;
    /// Throws ConfigurationError. An empty list stands for the default.
    [[nodiscard]] static Admission parse(std::string_view list, bool requires_seal = false);
    [[nodiscard]] static const Admission& any();

    /// `peer` has been checked.
    [[nodiscard]] bool admits(const PeerIdentity& peer) const noexcept;
    /// Null stands for clear traffic that the driver's mode accepts from anybody.
    [[nodiscard]] bool admits(const PeerIdentity* peer) const noexcept {
        return peer == nullptr ? !requires_seal_ : admits(*peer);
    }
    [[nodiscard]] bool requires_seal() const noexcept { return requires_seal_; }
    [[nodiscard]] bool is_clear_only() const noexcept {
        return admits_clear_ && roles_ == 0 && names_.empty();
    }

    friend bool operator==(const Admission&, const Admission&) = default;

  private:
    std::vector<std::string> names_;
    std::uint8_t roles_ = 0;  // one bit for each PeerRole
    bool admits_clear_ = false;
    bool is_default_ = true;
    bool requires_seal_ = false;
};

}  // namespace tern
