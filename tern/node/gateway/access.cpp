#include "tern/node/gateway/access.hpp"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <algorithm>
#include <array>
#include <charconv>

#include "tern/base/append_format.hpp"
#include "tern/observe/host_names.hpp"

namespace tern::node::gateway {
namespace {

/// Returns "" if the header is malformed.
std::string basic_credentials(std::string_view header) {
    if (lower_case(take_item(header, ' ')) != "basic") return {};
    std::string decoded(header.size(), '\0');
    const int length = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(decoded.data()),
                                       reinterpret_cast<const unsigned char*>(header.data()),
                                       static_cast<int>(header.size()));
    const int padding = (header.ends_with('=') ? 1 : 0) + (header.ends_with("==") ? 1 : 0);
    decoded.resize(static_cast<std::size_t>(std::max(length - padding, 0)));
    return decoded;
}

constexpr std::int64_t kTicketSeconds = 3'600;

std::string in_hexadecimal(ConstBytes bytes) {
    std::string text;
    for (const std::byte byte : bytes) append_format(text, "{:02x}", std::to_integer<int>(byte));
    return text;
}

/// EXPIRY.NAME.SIGNATURE. The user's secret signs it, so it works at every gateway, and a new
/// secret ends it.
std::string ticket_of(const cluster::Callers& users, std::string_view name, std::int64_t expiry_s) {
    const std::string claim = fmt::format("{}.{}.", expiry_s, in_hexadecimal(as_bytes(name)));
    const std::string_view key = users.digest_of_user(name);
    std::array<unsigned char, 32> signature{};
    if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(claim.data()), claim.size(), signature.data(),
             nullptr) == nullptr)
        return {};
    return claim + in_hexadecimal(std::as_bytes(std::span(signature)));
}

std::optional<Caller> holder_of(const cluster::Callers& users, std::string_view ticket,
                                std::int64_t epoch_s) {
    std::string_view rest = ticket;
    const auto expiry = take_item(rest, '.');
    std::int64_t expiry_s = 0;
    std::from_chars(expiry.data(), expiry.data() + expiry.size(), expiry_s);
    std::string name;
    for (auto digits = take_item(rest, '.'); digits.size() >= 2; digits.remove_prefix(2)) {
        std::uint8_t byte = 0;
        std::from_chars(digits.data(), digits.data() + 2, byte, 16);
        name += static_cast<char>(byte);
    }
    const auto role = users.role_of_user(name);
    if (!role || epoch_s > expiry_s) return std::nullopt;
    const std::string expected = ticket_of(users, name, expiry_s);
    if (expected.size() != ticket.size() ||
        CRYPTO_memcmp(expected.data(), ticket.data(), ticket.size()) != 0)
        return std::nullopt;
    return Caller{name, *role};
}

}  // namespace

std::optional<Response> Access::check_page(const Request& request, bool is_tls,
                                           bool is_host_certified) const {
    // A browser always sends Host.
    if (request.host && !is_host_certified && !observe::is_own_host(*request.host, host_names)) {
        return error_response(
            403, "forbidden",
            "unknown host name: use an IP address, or list the name in tern.http.host.names");
    }
    if (!request.origin || std::ranges::count(origins, *request.origin) > 0) return std::nullopt;
    // A proxy may have ended the page's TLS.
    const std::string host = lower_case(request.host.value_or(""));
    if (*request.origin == "https://" + host || (!is_tls && *request.origin == "http://" + host))
        return std::nullopt;
    return error_response(403, "forbidden", "the page's origin is not listed in --http-origin");
}

void Access::add_cors_headers(const Request& request, Headers& headers) const {
    if (!request.origin || std::ranges::count(origins, *request.origin) == 0) return;
    headers.insert(headers.end(), {{"Access-Control-Allow-Origin", *request.origin},
                                   {"Access-Control-Allow-Credentials", "true"},
                                   {"Access-Control-Expose-Headers",
                                    "Tern-Status, Tern-Cursor, Tern-Stamp, Tern-Position, "
                                    "Server-Timing, Retry-After"},
                                   {"Vary", "Origin"}});
}

std::expected<Caller, Response> Access::identify(const Request& request, bool is_tls,
                                                 std::int64_t epoch_s) const {
    if (anonymous && (!is_tls || is_anonymous_with_tls)) return *anonymous;
    if (!users)
        return std::unexpected(error_response(403, "forbidden", "present a client certificate"));
    if (users->has_unreadable_file()) {
        // An earlier attempt with the same key may have been applied.
        return std::unexpected(error_response(
            503, "unavailable", "this gateway cannot read its users file; try another one",
            request.key ? "outcome_unknown" : "not_applied"));
    }
    if (auto user = users->identify(
            nullptr, as_bytes(basic_credentials(request.authorization.value_or("")))))
        return Caller{std::move(user->name), user->role};
    for (const auto& [name, value] : request.parameters) {
        if (name != "ticket" || request.path != kEventsPath) continue;
        if (auto holder = holder_of(*users, value, epoch_s)) return std::move(*holder);
        // With 401, a browser would ask for a password.
        return std::unexpected(
            error_response(403, "forbidden",
                           "the ticket is invalid or has expired; get a new one from /v1/ticket"));
    }
    Response refusal = error_response(
        401, "forbidden", "give a name and secret from the users file, with Basic authentication");
    refusal.headers = {{"WWW-Authenticate", R"(Basic realm="tern", charset="UTF-8")"}};
    return std::unexpected(std::move(refusal));
}

Response Access::issue_ticket(const Request& request, std::int64_t epoch_s) const {
    const auto credentials = basic_credentials(request.authorization.value_or(""));
    const auto user = users ? users->identify(nullptr, as_bytes(credentials)) : std::nullopt;
    if (!user)
        return error_response(400, "invalid",
                              "only a caller from the users file needs and gets a ticket");
    return {.body = fmt::format(R"({{"ticket":"{}","expires_in":{}}})",
                                ticket_of(*users, user->name, epoch_s + kTicketSeconds),
                                kTicketSeconds) +
                    '\n'};
}

/// A page may send any header, such as one for tracing.
Response preflight_response(const Request& request) {
    return {.status = 204,
            .headers = {{"Access-Control-Allow-Methods", "GET, POST, PUT, DELETE"},
                        {"Access-Control-Allow-Headers",
                         request.wanted_headers.value_or(
                             "Authorization, Cache-Control, Content-Type, Idempotency-Key, "
                             "Last-Event-ID, Tern-Sequence, Tern-Stamp")},
                        {"Access-Control-Max-Age", "600"}}};
}

}  // namespace tern::node::gateway
