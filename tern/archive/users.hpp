#pragma once
// The archive's built-in authentication and authorisation: users, secrets and rights from a file
// (`tern.archive.auth.file`, docs/archive.md).
//
// A line is a user: name, secret and rights, with blanks between; the rights with commas between
// them. Empty lines and lines that begin with # are left out.
//
//     dashboard  3xgA8kQz0PdW  read
//     ingest     Lk29smXcv7Tt  record,read
//
// In place of the secret, a line may have sha256: and the SHA-256 of "name:secret".
//
// A client proves who it is by the bytes "name:secret", which is how upstream's applications encode
// credentials that are text: with its connect request, or when it sent none, in answer to a
// challenge. The principal of a session is the user's name.
//
// Secrets are compared in a time that depends on what the client sent only, and are in no message.
//
// Thread safety: any thread for a const Users; what make_... returns is the conductor's.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "tern/archive/authentication.hpp"
#include "tern/base/bytes.hpp"
#include "tern/platform/storage.hpp"

namespace tern::archive {

/// Bits of a set. KeepAlive and ArchiveId need none of them.
enum class Right : std::uint8_t {
    read = 1,       ///< listings, positions, replays
    record = 2,     ///< start, extend and stop recordings
    replicate = 4,  ///< from other archives into this one
    manage = 8,     ///< truncate, purge, segment files, channels of recordings
};
inline constexpr std::uint8_t kAllRights = 15;

class Users {
  public:
    static constexpr std::size_t kMaxFieldLength = 256;  ///< of a name or a secret, bytes
    static constexpr std::int64_t kMaxFileLength = 16 << 20;

    /// What the third field of a line holds.
    struct Vocabulary {
        std::string_view setting;                        ///< that names the file
        std::uint8_t (*bits_of)(std::string_view word);  ///< 0 for an unknown word
        std::string_view expected;                       ///< for the error message
    };
    static const Vocabulary kArchiveRights;

    /// Throws ConfigurationError with `source` and the number of the line that cannot be used.
    [[nodiscard]] static Users parse(std::string_view text, const std::string& source,
                                     const Vocabulary& vocabulary = kArchiveRights);
    /// Refuses as well what is not a regular file, not this process's user's own, or open to others
    /// in any way (mode & 077).
    [[nodiscard]] static Users load(const std::string& path, platform::Storage& storage,
                                    const Vocabulary& vocabulary = kArchiveRights);

    /// What can be read of a file, also of one that load() refuses.
    struct Content {
        std::optional<std::string> text;  ///< absent if it cannot be read
        std::string problem;              ///< why it must not be trusted, apart from its lines

        bool operator==(const Content&) const = default;
    };
    [[nodiscard]] static Content read(const std::string& path, platform::Storage& storage,
                                      const Vocabulary& vocabulary);
    /// Locks out every user whose line is missing from `text`, is malformed or has changed.
    void restrict_to(std::string_view text, const Vocabulary& vocabulary);
    /// Also true for a user that is locked out.
    [[nodiscard]] bool has_name(std::string_view name) const { return users_.contains(name); }

    /// The name of the user whose "name:secret" this is; nullptr for anything else.
    [[nodiscard]] const std::string* authenticate(ConstBytes credentials) const;
    /// `action_id`: template id of a request. False for users and requests that are not known.
    [[nodiscard]] bool is_authorised(std::int32_t action_id, ConstBytes name) const;
    /// The bits of the third field; 0 for a user that is not known.
    [[nodiscard]] std::uint8_t rights_of(std::string_view name) const;

    /// The SHA-256 of "name:secret" in hexadecimal; empty for a user that is not known.
    [[nodiscard]] std::string_view hash_of_user(std::string_view name) const;

  private:
    /// Both fields are empty for a user that is locked out.
    struct User {
        std::string hash;
        std::uint8_t rights = 0;

        bool operator==(const User&) const = default;
    };

    /// Locks out the names on malformed lines, and returns the first such line's problem.
    std::string read_lines(std::string_view text, const Vocabulary& vocabulary);

    std::map<std::string, User, std::less<>> users_;
};

/// Whether these rights suffice for the request with this template id.
[[nodiscard]] bool rights_permit(std::uint8_t rights, std::int32_t action_id);

[[nodiscard]] std::unique_ptr<Authenticator> make_authenticator(std::shared_ptr<const Users> users);
[[nodiscard]] std::unique_ptr<AuthorisationService> make_authorisation_service(
    std::shared_ptr<const Users> users);

}  // namespace tern::archive
