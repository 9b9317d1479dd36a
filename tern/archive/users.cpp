#include "tern/archive/users.hpp"

#include <fmt/format.h>

#include <openssl/evp.h>
#include <algorithm>
#include <array>
#include <map>
#include <optional>

#include "tern/base/byte_order_mark.hpp"
#include "tern/wire/archive_messages.hpp"

namespace tern::archive {
namespace {

namespace msg = wire::archive;

constexpr std::string_view kBlanks = " \t\r";
constexpr std::string_view kChallenge = "name:secret";

/// Takes the next field off the line; empty when there is none.
std::string_view take_field(std::string_view& line) {
    line.remove_prefix(std::min(line.find_first_not_of(kBlanks), line.size()));
    const std::string_view field = line.substr(0, line.find_first_of(kBlanks));
    line.remove_prefix(field.size());
    return field;
}

constexpr std::uint8_t bit(Right right) { return static_cast<std::uint8_t>(right); }

/// 0 for what is no right. Not told to anybody: it may be a secret in the wrong place.
std::uint8_t parse_right(std::string_view name) {
    if (name == "all") return kAllRights;
    if (name == "read") return bit(Right::read);
    if (name == "record") return bit(Right::record);
    if (name == "replicate") return bit(Right::replicate);
    if (name == "manage") return bit(Right::manage);
    return 0;
}

/// 0 when it is no list of rights.
std::uint8_t parse_rights(std::string_view names, const Users::Vocabulary& vocabulary) {
    std::uint8_t rights = 0;
    while (true) {
        const auto comma = names.find(',');
        const auto right = vocabulary.bits_of(names.substr(0, comma));
        if (right == 0) return 0;
        rights |= right;
        if (comma == std::string_view::npos) return rights;
        names.remove_prefix(comma + 1);
    }
}

/// What a request needs; nullopt for requests that nobody knows.
std::optional<std::uint8_t> needed_rights(std::int32_t action_id) {
    switch (action_id) {
        case msg::KeepAliveRequest::kId.id:
        case msg::ArchiveIdRequest::kId.id:
            return std::uint8_t{0};
        case msg::ListRecordingsRequest::kId.id:
        case msg::ListRecordingsForUriRequest::kId.id:
        case msg::ListRecordingRequest::kId.id:
        case msg::ListRecordingSubscriptionsRequest::kId.id:
        case msg::FindLastMatchingRecordingRequest::kId.id:
        case msg::StartPositionRequest::kId.id:
        case msg::StopPositionRequest::kId.id:
        case msg::RecordingPositionRequest::kId.id:
        case msg::MaxRecordedPositionRequest::kId.id:
        case msg::ReplayRequest::kId.id:
        case msg::BoundedReplayRequest::kId.id:
        case msg::ReplayTokenRequest::kId.id:
        case msg::StopReplayRequest::kId.id:
        case msg::StopAllReplaysRequest::kId.id:
            return bit(Right::read);
        case msg::StartRecordingRequest::kId.id:
        case msg::StartRecordingRequest2::kId.id:
        case msg::ExtendRecordingRequest::kId.id:
        case msg::ExtendRecordingRequest2::kId.id:
        case msg::StopRecordingRequest::kId.id:
        case msg::StopRecordingSubscriptionRequest::kId.id:
        case msg::StopRecordingByIdentityRequest::kId.id:
            return bit(Right::record);
        case msg::ReplicateRequest::kId.id:
        case msg::TaggedReplicateRequest::kId.id:
        case msg::ReplicateRequest2::kId.id:
        case msg::StopReplicationRequest::kId.id:
            return bit(Right::replicate);
        case msg::TruncateRecordingRequest::kId.id:
        case msg::PurgeRecordingRequest::kId.id:
        case msg::DetachSegmentsRequest::kId.id:
        case msg::DeleteDetachedSegmentsRequest::kId.id:
        case msg::PurgeSegmentsRequest::kId.id:
        case msg::AttachSegmentsRequest::kId.id:
        case msg::MigrateSegmentsRequest::kId.id:
        case msg::UpdateChannelRequest::kId.id:
            return bit(Right::manage);
        default:
            return std::nullopt;
    }
}

/// In a time that depends on the length of `given` only.
bool same_secret(ConstBytes given, std::string_view expected) {
    std::size_t difference = given.size() ^ expected.size();
    for (std::size_t i = 0; i < given.size(); ++i) {
        const auto byte = static_cast<std::byte>(expected[i % expected.size()]);
        difference |= std::to_integer<std::size_t>(given[i] ^ byte);
    }
    return difference == 0;
}

std::string_view as_text(ConstBytes bytes) {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

constexpr std::string_view kHashPrefix = "sha256:";
constexpr std::size_t kHashDigits = 64;

/// SHA-256, in lower-case hexadecimal.
std::string hash_of(ConstBytes credentials) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    std::array<unsigned char, kHashDigits / 2> hash{};
    if (EVP_Digest(credentials.data(), credentials.size(), hash.data(), nullptr, EVP_sha256(),
                   nullptr) != 1)
        throw Error("OpenSSL cannot compute SHA-256");
    std::string text;
    for (const unsigned char byte : hash) text.append({kDigits[byte >> 4U], kDigits[byte & 15U]});
    return text;
}

/// Returns "" for a malformed hash.
std::string hash_of_field(std::string_view name, std::string_view secret) {
    if (!secret.starts_with(kHashPrefix))
        return hash_of(as_bytes(fmt::format("{}:{}", name, secret)));
    std::string hash(secret.substr(kHashPrefix.size()));
    for (char& digit : hash) {
        if (digit >= 'A' && digit <= 'F') digit = static_cast<char>(digit - 'A' + 'a');
    }
    const bool is_valid = hash.size() == kHashDigits &&
                          hash.find_first_not_of("0123456789abcdef") == std::string::npos;
    return is_valid ? hash : "";
}

class UsersAuthenticator final : public Authenticator {
  public:
    explicit UsersAuthenticator(std::shared_ptr<const Users> users) : users_(std::move(users)) {}

    void on_connect_request(std::int64_t session_id, ConstBytes credentials,
                            std::int64_t) override {
        if (!credentials.empty()) judge(session_id, credentials);
    }
    void on_challenge_response(std::int64_t session_id, ConstBytes credentials,
                               std::int64_t) override {
        judge(session_id, credentials);
    }
    void on_connected_session(SessionProxy& proxy, std::int64_t) override {
        if (!decide(proxy)) (void)proxy.challenge(as_bytes(kChallenge));
    }
    void on_challenged_session(SessionProxy& proxy, std::int64_t) override { (void)decide(proxy); }
    void on_session_end(std::int64_t session_id) override { verdicts_.erase(session_id); }

  private:
    /// The first verdict stands: a session cannot try one secret after the other.
    void judge(std::int64_t session_id, ConstBytes credentials) {
        verdicts_.try_emplace(session_id, users_->authenticate(credentials));
    }
    /// False when nothing was presented yet.
    bool decide(SessionProxy& proxy) {
        const auto verdict = verdicts_.find(proxy.session_id());
        if (verdict == verdicts_.end()) return false;
        if (verdict->second == nullptr) {
            proxy.reject();
        } else {
            (void)proxy.authenticate(as_bytes(*verdict->second));  // asked again if not sent
        }
        return true;
    }

    std::shared_ptr<const Users> users_;
    std::map<std::int64_t, const std::string*> verdicts_;  // of sessions that have not ended
};

class UsersAuthorisation final : public AuthorisationService {
  public:
    explicit UsersAuthorisation(std::shared_ptr<const Users> users) : users_(std::move(users)) {}
    bool is_authorised(std::int32_t action_id, ConstBytes encoded_principal) override {
        return users_->is_authorised(action_id, encoded_principal);
    }

  private:
    std::shared_ptr<const Users> users_;
};

}  // namespace

const Users::Vocabulary Users::kArchiveRights{
    "tern.archive.auth.file", parse_right,
    "a comma-separated list of permissions: all, read, record, replicate, manage"};

std::string Users::read_lines(std::string_view text, const Vocabulary& vocabulary) {
    text = without_byte_order_mark(text);
    std::string first_problem;
    for (std::size_t number = 1; !text.empty(); ++number) {
        std::string_view line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(line.size() + 1, text.size()));
        const std::string_view name = take_field(line);
        if (name.empty() || name.front() == '#') continue;
        const std::string_view secret = take_field(line);
        const std::string_view rights = take_field(line);
        const auto [entry, is_new] = users_.try_emplace(
            std::string(name), User{hash_of_field(name, secret), parse_rights(rights, vocabulary)});
        std::string problem;
        if (rights.empty() || !take_field(line).empty()) {
            problem = "expected a name, a secret and permissions, separated by spaces";
        } else if (name.contains(':')) {
            problem = "a name must not contain ':'";
        } else if (name.size() > kMaxFieldLength || secret.size() > kMaxFieldLength) {
            problem = fmt::format("a name or secret has more than {} bytes", kMaxFieldLength);
        } else if (!is_new) {
            problem = "duplicate user name";
        } else if (entry->second.hash.empty()) {
            problem = "sha256: must be followed by 64 hexadecimal digits";
        } else if (entry->second.rights == 0) {
            problem = fmt::format("the third field must be {}", vocabulary.expected);
        } else {
            continue;
        }
        entry->second = {};
        if (first_problem.empty()) first_problem = fmt::format("line {}: {}", number, problem);
    }
    return first_problem;
}

Users Users::parse(std::string_view text, const std::string& source, const Vocabulary& vocabulary) {
    Users result;
    if (const auto problem = result.read_lines(text, vocabulary); !problem.empty())
        throw ConfigurationError(fmt::format("{}, {}", source, problem));
    if (result.users_.empty()) {
        throw ConfigurationError(source + ": the file lists no users, so no client could connect");
    }
    return result;
}

void Users::restrict_to(std::string_view text, const Vocabulary& vocabulary) {
    Users listed;
    listed.read_lines(text, vocabulary);
    for (auto& [name, user] : users_) {
        if (listed.users_[name] != user) user = {};
    }
}

Users Users::load(const std::string& path, platform::Storage& storage,
                  const Vocabulary& vocabulary) {
    const Content content = read(path, storage, vocabulary);
    if (!content.problem.empty()) throw ConfigurationError(content.problem);
    return parse(content.text.value_or(""), path, vocabulary);
}

Users::Content Users::read(const std::string& path, platform::Storage& storage,
                           const Vocabulary& vocabulary) {
    std::optional<std::string> text;
    const auto refused = [&](std::string_view why) {
        return Content{std::move(text), fmt::format("{}={}: {}", vocabulary.setting, path, why)};
    };
    try {
        const auto file = storage.open(path, platform::Access::read_only);
        const platform::FileProtection protection = file->protection();
        if (!protection.is_regular) return refused("it is not a regular file");
        const std::int64_t length = file->size();
        if (length > kMaxFileLength)
            return refused(fmt::format("it is longer than {} MiB", kMaxFileLength >> 20));
        std::string bytes(static_cast<std::size_t>(length), '\0');
        bytes.resize(file->read_at(0, std::as_writable_bytes(std::span(bytes))));
        text = std::move(bytes);
        if (!protection.is_own && !protection.is_owned_by_root)
            return refused("it is not owned by the user that this process runs as");
        if (!protection.is_private()) {
            return refused(
                fmt::format("other users have access to it (mode {:04o}); run chmod 600 on it, and "
                            "change the secrets if others could read them",
                            protection.mode));
        }
    } catch (const platform::StorageError& error) {
        return refused(error.what());
    }
    return {std::move(text), {}};
}

const std::string* Users::authenticate(ConstBytes credentials) const {
    const std::string hash = hash_of(credentials);
    const auto user = users_.find(as_text(credentials).substr(0, as_text(credentials).find(':')));
    if (user == users_.end() || user->second.rights == 0) return nullptr;
    return same_secret(as_bytes(hash), user->second.hash) ? &user->first : nullptr;
}

bool Users::is_authorised(std::int32_t action_id, ConstBytes name) const {
    const auto rights = rights_of(as_text(name));
    return rights != 0 && rights_permit(rights, action_id);
}

std::uint8_t Users::rights_of(std::string_view name) const {
    const auto user = users_.find(name);
    return user == users_.end() ? 0 : user->second.rights;
}

std::string_view Users::hash_of_user(std::string_view name) const {
    const auto user = users_.find(name);
    return user == users_.end() ? std::string_view() : user->second.hash;
}

bool rights_permit(std::uint8_t rights, std::int32_t action_id) {
    const auto needed = needed_rights(action_id);
    return needed && (rights & *needed) == *needed;
}

std::unique_ptr<Authenticator> make_authenticator(std::shared_ptr<const Users> users) {
    return std::make_unique<UsersAuthenticator>(std::move(users));
}

std::unique_ptr<AuthorisationService> make_authorisation_service(
    std::shared_ptr<const Users> users) {
    return std::make_unique<UsersAuthorisation>(std::move(users));
}

}  // namespace tern::archive
