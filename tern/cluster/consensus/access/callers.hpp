#pragma once
// Who has sent a request to this member, according to a certificate or the users file, and who may
// claim a session (SEC-8, SEC-9). Thread safety: the module's thread.

#include <optional>
#include <string>
#include <string_view>

#include "tern/archive/users.hpp"
#include "tern/base/peer.hpp"
#include "tern/client/image.hpp"

namespace tern::cluster {

inline constexpr std::string_view kUnknownUserText =
    "session failed authentication: the cluster needs a name and secret from its users file";

class Callers {
  public:
    Callers() = default;
    /// An empty `users_file` means that there is none. Throws ConfigurationError.
    Callers(std::string users_file, platform::Storage& storage);
    /// Reads the users file again. A faulty file takes access away, but grants none (SEC-9). It
    /// counts when two calls in a row find a fault, because an editor may be writing the file.
    /// Returns a message for the log when the fault is new.
    [[nodiscard]] std::string reload();
    [[nodiscard]] bool has_faulty_file() const { return !problem_.empty(); }
    /// No user is admitted, because nothing shows who is still listed.
    [[nodiscard]] bool has_unreadable_file() const { return has_faulty_file() && !content_.text; }
    /// Also true for a user that a faulty file has locked out.
    [[nodiscard]] bool is_name_of_user(std::string_view name) const {
        return users_ && users_->has_name(name);
    }

    /// A certificate takes precedence over credentials. Returns nothing if there is a users file
    /// and the credentials do not match it. The role is `none` if nothing has been checked.
    [[nodiscard]] std::optional<PeerIdentity> identify(const client::Image* image,
                                                       ConstBytes credentials) const;
    [[nodiscard]] std::optional<PeerRole> role_of_user(std::string_view name) const;
    /// A key that only the user and the holders of the file know.
    [[nodiscard]] std::string_view digest_of_user(std::string_view name) const {
        return users_ ? users_->hash_of_user(name) : "";
    }
    /// The role for a later request of a session whose caller had the role `opened_as`.
    [[nodiscard]] PeerRole role_in_session(const client::Image* image, PeerRole opened_as) const;
    /// The host that a new session is tied to, if only the users file vouches for its client.
    [[nodiscard]] std::string host_to_bind(const client::Image* image) const;

  private:
    void load(const archive::Users::Content& content);

    std::string path_;
    platform::Storage* storage_ = nullptr;
    archive::Users::Content content_;  // the latest that has counted
    bool was_faulty_ = false;          // at the previous reading
    std::string problem_;
    std::optional<archive::Users> users_;
};

[[nodiscard]] bool may_operate(PeerRole role) noexcept;
/// Whether a member with certificates has admitted this sender unchecked, as the modes before
/// `require` do. A program on the member's own driver has that driver's identity.
[[nodiscard]] bool is_unsealed(const client::Image* image, bool has_certificates);
/// Whether a caller may act for other principals and manage consumers. One without a role may,
/// unless it should have proven who it is.
[[nodiscard]] bool is_trusted(PeerRole role, bool needs_proof) noexcept;

/// Records the host in a session's response channel, which the log and snapshots keep.
[[nodiscard]] std::string with_client_host(std::string_view response_channel,
                                           std::string_view host);
/// Whether the sender of `image` is the owner that the response channel names.
[[nodiscard]] bool may_claim_session(std::string_view response_channel, const client::Image& image);

}  // namespace tern::cluster
