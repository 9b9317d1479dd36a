#include "tern/node/gateway/request_parser.hpp"

#include <fmt/format.h>

#include <array>
#include <utility>

// Asio of Boost 1.74 needs <utility> before it.
#include <boost/beast/http/buffer_body.hpp>
#include <boost/beast/http/parser.hpp>

namespace tern::node::gateway {
namespace {

namespace http = boost::beast::http;

std::unexpected<Response> unreadable(int status, std::string_view message) {
    return std::unexpected(error_response(status, "invalid", message));
}

std::unexpected<Response> unreadable(const boost::beast::error_code& error) {
    if (error == http::error::body_limit) return unreadable(413, "the body exceeds 1 MiB");
    if (error == http::error::header_limit) return unreadable(431, "the headers exceed 16 KiB");
    return unreadable(400, "malformed HTTP/1.1 request: " + error.message());
}

}  // namespace

struct RequestParser::Beast : http::request_parser<http::buffer_body> {};

RequestParser::RequestParser(Request& request)
    : request_(request), beast_(std::make_unique<Beast>()) {
    beast_->header_limit(kMaxHeaderBytes);
    beast_->body_limit(kMaxBodyBytes);
}

RequestParser::~RequestParser() = default;

std::expected<RequestParser::Progress, Response> RequestParser::parse(std::string& input) {
    return beast_->is_header_done() ? parse_body(input) : parse_header(input);
}

std::expected<RequestParser::Progress, Response> RequestParser::parse_header(std::string& input) {
    boost::beast::error_code error;
    const std::size_t used =
        beast_->put(boost::asio::buffer(input, kMaxHeaderBytes - header_length_), error);
    input.erase(0, used);
    header_length_ += used;
    if (error && error != http::error::need_more) return unreadable(error);
    if (const auto repeated = take_fields(); !repeated.empty())
        return unreadable(400, fmt::format("the header {} appears twice", repeated));
    if (!beast_->is_header_done()) {
        if (header_length_ + input.size() >= kMaxHeaderBytes)
            return unreadable(http::error::header_limit);
        return Progress::needs_input;
    }
    if (encoding_ && lower_case(*encoding_) != "chunked")
        return unreadable(400, "the only supported transfer encoding is chunked");
    if (compression_ && lower_case(*compression_) != "identity")
        return unreadable(400, "send the body uncompressed, without Content-Encoding");
    const auto& head = beast_->get();
    request_.method = std::string(head.method_string());
    request_.target = std::string(head.target());
    request_.keeps_alive = head.version() == 11 && beast_->keep_alive();
    expects_continue_ = expects_continue_ && head.version() == 11;
    return Progress::has_header;
}

/// Beast's list of fields is many times larger than their text, so it is emptied at once.
std::string_view RequestParser::take_fields() {
    const auto wanted = std::to_array<std::pair<std::string_view, Request::Header*>>({
        {"host", &request_.host},
        {"origin", &request_.origin},
        {"authorization", &request_.authorization},
        {"content-type", &request_.content_type},
        {"idempotency-key", &request_.key},
        {"tern-sequence", &request_.sequence},
        {"tern-stamp", &request_.stamp},
        {"last-event-id", &request_.last_event_id},
        {"transfer-encoding", &encoding_},
        {"content-encoding", &compression_},
    });
    for (const auto& field : beast_->get()) {
        const std::string_view value(field.value().data(), field.value().size());
        if (field.name() == http::field::expect)
            expects_continue_ = lower_case(value) == "100-continue";
        if (field.name() == http::field::accept)
            (request_.accept ? request_.accept->append(",") : request_.accept.emplace()) += value;
        for (const auto& [name, header] : wanted) {
            if (!boost::beast::iequals(field.name_string(), {name.data(), name.size()})) continue;
            if (*header) return name;
            *header = value;
        }
    }
    beast_->get().clear();
    return {};
}

std::expected<RequestParser::Progress, Response> RequestParser::parse_body(std::string& input) {
    std::array<char, kMaxHeaderBytes> piece;
    auto& room = beast_->get().body();
    boost::beast::error_code error;
    std::string_view rest = input;
    while (!beast_->is_done() && !rest.empty() && !error) {
        room.data = piece.data();
        room.size = piece.size();
        rest.remove_prefix(beast_->put(
            boost::asio::buffer(rest.data(), std::min(rest.size(), piece.size())), error));
        request_.body.append(piece.data(), piece.size() - room.size);
    }
    room.data = nullptr;
    input.erase(0, input.size() - rest.size());
    if (error && error != http::error::need_more) return unreadable(error);
    if (beast_->is_done()) return Progress::complete;
    if (input.size() >= kMaxHeaderBytes) return unreadable(http::error::header_limit);
    return Progress::needs_input;
}

}  // namespace tern::node::gateway
