#include "tern/node/gateway/access.hpp"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>

#include "tern/observe/http_server.hpp"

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

}  // namespace

std::optional<Response> Access::check_page(const Request& request, bool is_tls,
                                           bool is_host_certified) const {
    if (!request.host) return error_response(400, "invalid", "the Host header is missing");
    if (!is_host_certified && !observe::is_own_host(*request.host, host_names)) {
        return error_response(
            403, "forbidden",
            "unknown host name: use an IP address, or list the name in tern.http.host.names");
    }
    if (request.origin && std::ranges::count(origins, *request.origin) == 0 &&
        *request.origin != (is_tls ? "https://" : "http://") + *request.host) {
        return error_response(403, "forbidden", "the page's origin is not listed in --http-origin");
    }
    return std::nullopt;
}

std::string Access::cors_headers(const Request& request) const {
    if (!request.origin || std::ranges::count(origins, *request.origin) == 0) return {};
    return fmt::format(
        "Access-Control-Allow-Origin: {}\r\n"
        "Access-Control-Allow-Credentials: true\r\n"
        "Access-Control-Expose-Headers: Tern-Status, Tern-Cursor, Tern-Stamp\r\n"
        "Vary: Origin\r\n",
        *request.origin);
}

std::expected<Caller, Response> Access::identify(const Request& request) const {
    if (anonymous) return *anonymous;
    if (!users) {
        return std::unexpected(error_response(
            403, "forbidden", "present a client certificate from `tern certs issue`"));
    }
    if (auto user = users->identify(
            nullptr, as_bytes(basic_credentials(request.authorization.value_or("")))))
        return Caller{std::move(user->name), user->role};
    Response refusal = error_response(
        401, "forbidden", "give a name and secret from the users file, with Basic authentication");
    refusal.headers = "WWW-Authenticate: Basic realm=\"tern\", charset=\"UTF-8\"\r\n";
    return std::unexpected(std::move(refusal));
}

Response preflight_response() {
    return {.status = 204,
            .headers =
                "Access-Control-Allow-Methods: GET, POST, PUT, DELETE\r\n"
                "Access-Control-Allow-Headers: Authorization, Cache-Control, Content-Type, "
                "Idempotency-Key, Last-Event-ID, Tern-Sequence, Tern-Stamp\r\n"
                "Access-Control-Max-Age: 600\r\n"};
}

}  // namespace tern::node::gateway
