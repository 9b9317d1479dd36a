#include "tern/observe/web/http_message.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <utility>

// Asio of Boost 1.74 needs <utility> before it.
#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/http/buffer_body.hpp>
#include <boost/beast/http/chunk_encode.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/rfc7230.hpp>

namespace tern::observe::web {
namespace {

namespace http = boost::beast::http;

constexpr std::size_t kMaxParameters = 32;
constexpr std::size_t kBodyPieceBytes = 16 << 10;

boost::beast::string_view for_beast(std::string_view text) { return {text.data(), text.size()}; }

std::unexpected<Refusal> unreadable(int status, std::string message) {
    return std::unexpected(Refusal{status, std::move(message)});
}

std::unexpected<Refusal> unreadable(const boost::beast::error_code& error,
                                    RequestParser::Limits limits) {
    if (error == http::error::body_limit)
        return unreadable(413, fmt::format("the body exceeds {} MiB", limits.body_bytes >> 20U));
    if (error == http::error::header_limit)
        return unreadable(431,
                          fmt::format("the headers exceed {} KiB", limits.header_bytes >> 10U));
    return unreadable(400, "malformed HTTP/1.1 request: " + error.message());
}

/// Whether a list of tokens is absent, or has this one and no other.
bool is_only(const Request::Header& list, std::string_view token) {
    if (!list) return true;
    const http::opt_token_list tokens(for_beast(*list));
    const auto first = tokens.begin();
    return http::validate_list(tokens) && first != tokens.end() &&
           boost::beast::iequals(*first, for_beast(token)) && std::next(first) == tokens.end();
}

/// A percent sign that begins no escape stands for itself.
std::string percent_decoded(std::string_view text) {
    std::string decoded;
    for (std::size_t at = 0; at < text.size(); ++at) {
        std::uint8_t byte = 0;
        const bool is_escape =
            text[at] == '%' && at + 2 < text.size() &&
            std::from_chars(text.data() + at + 1, text.data() + at + 3, byte, 16).ptr ==
                text.data() + at + 3;
        decoded += is_escape ? static_cast<char>(byte) : text[at];
        if (is_escape) at += 2;
    }
    return decoded;
}

/// Returns false if it has too many parameters.
bool read_target(std::string_view target, Request& request) {
    if (const auto scheme = target.find("://");
        !target.starts_with('/') && scheme != std::string_view::npos) {
        target.remove_prefix(scheme + 3);
        request.host = target.substr(0, target.find_first_of("/?"));
        target.remove_prefix(request.host->size());
    }
    request.path = percent_decoded(take_item(target, '?'));
    if (request.path.empty()) request.path = "/";
    while (!target.empty() && request.parameters.size() < kMaxParameters) {
        auto value = take_item(target, '&');
        const auto name = take_item(value, '=');
        if (!name.empty() || !value.empty())
            request.parameters.emplace_back(percent_decoded(name), percent_decoded(value));
    }
    return target.empty();
}

/// The names are English in every locale (RFC 9110, 5.6.7).
std::string http_date(std::int64_t epoch_ms) {
    using namespace std::chrono;
    constexpr std::string_view kDays = "SunMonTueWedThuFriSat";
    constexpr std::string_view kMonths = "JanFebMarAprMayJunJulAugSepOctNovDec";
    const sys_seconds now(std::chrono::seconds(epoch_ms / 1'000));
    const auto midnight = floor<days>(now);
    const year_month_day date(midnight);
    const hh_mm_ss time(now - midnight);
    return fmt::format(
        "{}, {:02} {} {} {:02}:{:02}:{:02} GMT",
        kDays.substr(std::size_t{3} * weekday(midnight).c_encoding(), 3),
        static_cast<unsigned>(date.day()),
        kMonths.substr(std::size_t{3} * (static_cast<unsigned>(date.month()) - 1), 3),
        static_cast<int>(date.year()), time.hours().count(), time.minutes().count(),
        time.seconds().count());
}

std::optional<std::string> parameter_of(std::string_view media_type, std::string_view name) {
    media_type.remove_prefix(std::min(media_type.find(';'), media_type.size()));
    for (const auto& [key, value] : http::param_list(for_beast(media_type))) {
        if (boost::beast::iequals(key, for_beast(name))) return std::string(value);
    }
    return std::nullopt;
}

/// Like take_item() with a comma, but a quoted string may contain commas.
std::string_view take_media_range(std::string_view& list) {
    std::size_t end = 0;
    for (bool is_quoted = false; end < list.size() && (is_quoted || list[end] != ','); ++end) {
        if (list[end] == '"') is_quoted = !is_quoted;
        if (list[end] == '\\' && is_quoted) ++end;
    }
    const auto range = list.substr(0, end);
    list.remove_prefix(std::min(end + 1, list.size()));
    return range;
}

/// How exactly a media range names a type, or 0 if it does not match. A parameter that the type
/// does not have is ignored, because callers add `charset` or `tern-stamp` to any range.
int precision_of(std::string_view range, std::string_view type) {
    auto rest = range;
    const auto wanted = lower_case(take_item(rest, ';'));
    const auto name = type.substr(0, type.find(';'));
    if (wanted == "*/*") return 1;
    if (wanted == fmt::format("{}/*", name.substr(0, name.find('/')))) return 2;
    if (wanted != name) return 0;
    int precision = 3;
    for (const auto& [key, value] : http::param_list(for_beast(type.substr(name.size())))) {
        const auto given = parameter_of(range, {key.data(), key.size()});
        if (given && !boost::beast::iequals(*given, value)) return 0;
        if (given) ++precision;
    }
    return precision;
}

/// The weight and the precision of the range that names the type most exactly.
std::pair<double, int> preference_for(std::string_view accept, std::string_view type) {
    std::pair<int, double> best;
    while (!accept.empty()) {
        const auto range = take_media_range(accept);
        const auto text = parameter_of(range, "q").value_or("1");
        double weight = -1;
        std::from_chars(text.data(), text.data() + text.size(), weight);
        if (const int precision = precision_of(range, type); precision > 0 && weight >= 0)
            best = std::max(best, {precision, weight});
    }
    return {best.second, best.first};
}

}  // namespace

struct RequestParser::Beast : http::request_parser<http::buffer_body> {};

RequestParser::RequestParser(Request& request, Limits limits)
    : request_(request), limits_(limits), beast_(std::make_unique<Beast>()) {
    beast_->header_limit(limits.header_bytes);
    beast_->body_limit(limits.body_bytes);
}

RequestParser::~RequestParser() = default;

bool RequestParser::has_body() const { return !beast_->is_done(); }

std::expected<RequestParser::Progress, Refusal> RequestParser::parse(std::string& input) {
    return beast_->is_header_done() ? parse_body(input) : parse_header(input);
}

std::expected<RequestParser::Progress, Refusal> RequestParser::parse_header(std::string& input) {
    // Some clients send an empty line after a body (RFC 9112, 2.2).
    if (header_length_ == 0) input.erase(0, input.find_first_not_of("\r\n"));
    if (input.empty()) return Progress::needs_input;
    boost::beast::error_code error;
    const std::size_t used =
        beast_->put(boost::asio::buffer(input, limits_.header_bytes - header_length_), error);
    input.erase(0, used);
    header_length_ += used;
    request_.method = std::string(beast_->get().method_string());
    const auto repeated = take_fields();
    if (error && error != http::error::need_more) return unreadable(error, limits_);
    if (!repeated.empty())
        return unreadable(400, fmt::format("the header {} appears twice", repeated));
    if (beast_->is_header_done()) return check_header();
    if (header_length_ + input.size() >= limits_.header_bytes)
        return unreadable(http::error::header_limit, limits_);
    return Progress::needs_input;
}

std::expected<RequestParser::Progress, Refusal> RequestParser::check_header() {
    const auto& head = beast_->get();
    request_.is_http_1_1 = head.version() == 11;
    if (request_.is_http_1_1 && !request_.host)
        return unreadable(400, "the Host header is missing");
    if (!is_only(encoding_, "chunked"))
        return unreadable(400, "the only supported transfer encoding is chunked");
    if (!is_only(compression_, "identity"))
        return unreadable(400, "send the body uncompressed, without Content-Encoding");
    if (!read_target({head.target().data(), head.target().size()}, request_))
        return unreadable(400,
                          fmt::format("the target has more than {} parameters", kMaxParameters));
    request_.keeps_alive = request_.is_http_1_1 && beast_->keep_alive();
    expects_continue_ = expects_continue_ && request_.is_http_1_1;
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
        {"tern-caller", &request_.caller},
        {"last-event-id", &request_.last_event_id},
        {"access-control-request-headers", &request_.wanted_headers},
        {"transfer-encoding", &encoding_},
        {"content-encoding", &compression_},
    });
    for (const auto& field : beast_->get()) {
        const std::string_view value(field.value().data(), field.value().size());
        if (field.name() == http::field::expect)
            expects_continue_ = http::token_list(field.value()).exists("100-continue");
        if (field.name() == http::field::accept)
            (request_.accept ? request_.accept->append(",") : request_.accept.emplace()) += value;
        if (boost::beast::iequals(field.name_string(), "traceparent"))
            request_.trace_parent = value;
        for (const auto& [name, header] : wanted) {
            if (!boost::beast::iequals(field.name_string(), {name.data(), name.size()})) continue;
            if (*header) return name;
            *header = header == &request_.caller ? percent_decoded(value) : std::string(value);
        }
    }
    beast_->get().clear();
    return {};
}

std::expected<RequestParser::Progress, Refusal> RequestParser::parse_body(std::string& input) {
    std::array<char, kBodyPieceBytes> piece;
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
    if (error && error != http::error::need_more) return unreadable(error, limits_);
    if (beast_->is_done()) return Progress::complete;
    if (input.size() >= limits_.header_bytes) return unreadable(http::error::header_limit, limits_);
    return Progress::needs_input;
}

std::string response_head(int status, const Headers& headers, std::int64_t epoch_ms) {
    http::fields fields;
    for (const auto& [name, value] : headers) fields.insert(for_beast(name), value);
    fields.insert(http::field::date, http_date(epoch_ms));
    fields.insert(http::field::cache_control, "no-store");
    fields.insert("X-Content-Type-Options", "nosniff");
    fields.insert("Cross-Origin-Resource-Policy", "same-origin");
    const http::fields::writer writer(fields, 11, static_cast<unsigned>(status));
    return boost::beast::buffers_to_string(writer.get());
}

std::string chunk(std::string_view data) {
    return boost::beast::buffers_to_string(
        http::make_chunk(boost::asio::buffer(data.data(), data.size())));
}

std::optional<std::string_view> negotiate(std::string_view accept,
                                          std::initializer_list<std::string_view> offers) {
    const auto preference = [&](std::string_view type) { return preference_for(accept, type); };
    const auto best = std::ranges::max(offers, {}, preference);
    if (preference(best).first > 0) return best;
    const auto first = *offers.begin();
    return preference(first).second == 0 ? std::optional(first) : std::nullopt;
}

std::optional<std::string> media_parameter(std::string_view list, std::string_view name) {
    while (!list.empty()) {
        if (auto value = parameter_of(take_media_range(list), name)) return value;
    }
    return std::nullopt;
}

std::string lower_case(std::string_view text) {
    std::string lower(text);
    for (char& c : lower) {
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    }
    return lower;
}

std::string_view take_item(std::string_view& list, char separator) {
    std::string_view item = list.substr(0, list.find(separator));
    list.remove_prefix(std::min(item.size() + 1, list.size()));
    item.remove_prefix(std::min(item.find_first_not_of(" \t"), item.size()));
    return item.substr(0, item.find_last_not_of(" \t") + 1);
}

}  // namespace tern::observe::web
