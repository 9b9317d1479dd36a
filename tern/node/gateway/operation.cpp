#include "tern/node/gateway/operation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace tern::node::gateway {
namespace {

using Refusal = std::optional<Response>;

constexpr std::string_view kConsumerPath = "/v1/consumers/";

struct RouteRow {
    std::string_view path;
    std::string_view methods;
    Route route;
};

constexpr auto kRouteRows = std::to_array<RouteRow>({
    {"/v1/call", "POST", Route::call},
    {"/v1/query", "POST", Route::query},
    {"/v1/events", "GET", Route::events},
    {"/v1/consumers", "GET", Route::consumers},
    {kConsumerPath, "PUT, DELETE", Route::call},
    {"/v1/status", "GET, HEAD", Route::status},
    {"/v1/openapi.json", "GET", Route::description},
});

Response bad_request(std::string_view message) { return error_response(400, "invalid", message); }

/// Ignores the parameters of a media type.
bool header_lists(std::string_view list, std::string_view wanted) {
    while (!list.empty()) {
        auto item = take_item(list, ',');
        if (take_item(item, ';') == wanted) return true;
    }
    return false;
}

/// Returns 0 unless the text is a positive number.
std::uint64_t positive_number(std::string_view text) {
    std::uint64_t number = 0;
    const char* const end = text.data() + text.size();
    return std::from_chars(text.data(), end, number).ptr == end ? number : 0;
}

Refusal read_cursor(std::string_view text, Operation& operation) {
    operation.cursor = cluster::EventCursor::parse(text);
    if (!operation.cursor) return bad_request("a cursor is 0, or SEQUENCE-CHECKSUM as in an event");
    return {};
}

/// Returns the contents of a structured field's string (RFC 8941), and any other text as it is.
std::string unquoted(const std::string& text) {
    if (!text.starts_with('"')) return text;
    std::string contents;
    for (std::size_t i = 1; i < text.size(); ++i) {
        if (text[i] == '"') return i + 1 == text.size() ? contents : text;
        if (text[i] == '\\') {
            ++i;
            if (text[i] != '"' && text[i] != '\\') break;
        }
        contents += text[i];
    }
    return text;
}

Refusal read_idempotency_key(const Request& request, Operation& operation) {
    if (request.key) operation.key = unquoted(*request.key);
    if (request.key && (operation.key.empty() || operation.key.size() > cluster::kMaxKeyLength))
        return bad_request("Idempotency-Key must have 1 to 255 bytes");
    if (!request.sequence) return {};
    if (!request.key) return bad_request("Tern-Sequence needs an Idempotency-Key");
    operation.sequence = positive_number(*request.sequence);
    if (operation.sequence == 0) return bad_request("Tern-Sequence must be a positive number");
    return {};
}

/// A web page puts the stamp into Accept, because an older gateway would not allow it the header.
Refusal read_stamp(const Request& request, Operation& operation) {
    constexpr std::string_view kParameter = "tern-stamp=";
    std::optional<std::string_view> text = request.stamp;
    if (!text && request.accept && request.accept->contains(kParameter)) {
        text = *request.accept;
        text->remove_prefix(text->find(kParameter) + kParameter.size());
        text = text->substr(0, text->find_first_of(",; "));
    }
    if (!text) return {};
    operation.stamp = cluster::ClusterStamp::parse(*text);
    if (!operation.stamp) return bad_request("a stamp is 0, or CLUSTER-TIME as in Tern-Stamp");
    return {};
}

Refusal read_items(const Request& request, Operation& operation) {
    if (!header_lists(lower_case(request.content_type.value_or("")), kBatchType)) return {};
    operation.content_type = kBatchType;
    operation.item_count = 0;
    std::string_view rest = operation.body;
    do {
        if (!take_batch_item(rest))
            return bad_request(
                "a batch has one or more items, each a u32 length and that many bytes");
        if (++operation.item_count > kMaxBatchItems)
            return error_response(413, "invalid", "the batch has more than 1,024 items");
    } while (!rest.empty());
    return {};
}

Refusal read_event_options(const Request& request, std::string_view parameters,
                           Operation& operation) {
    const std::string accepted = lower_case(request.accept.value_or(""));
    operation.content_type = kJsonType;
    for (const auto type : {kRecordsType, kStreamType}) {
        if (header_lists(accepted, type)) operation.content_type = type;
    }
    while (!parameters.empty()) {
        auto value = take_item(parameters, '&');
        const auto name = take_item(value, '=');
        if (name == "after") {
            if (auto refusal = read_cursor(value, operation)) return refusal;
        } else if (name == "max_bytes") {
            operation.max_bytes = static_cast<std::uint32_t>(
                std::min<std::uint64_t>(positive_number(value), cluster::kMaxEventBatchBytes));
            if (operation.max_bytes == 0) return bad_request("max_bytes must be a positive number");
        } else {
            return bad_request("the only parameters are after and max_bytes");
        }
    }
    if (request.last_event_id.value_or("").empty()) return {};
    return read_cursor(*request.last_event_id, operation);
}

Refusal read_acknowledgement(const Request& request, std::string_view parameters,
                             Operation& operation) {
    constexpr std::string_view kUsage =
        "this path takes no parameters, except consumer=NAME and cursor=CURSOR together; use the "
        "body and the headers";
    while (!parameters.empty()) {
        auto value = take_item(parameters, '&');
        const auto name = take_item(value, '=');
        if (name == "consumer" && operation.consumer.empty() && cluster::is_consumer_name(value)) {
            operation.consumer = value;
        } else if (name != "cursor" || operation.cursor) {
            return bad_request(kUsage);
        } else if (auto refusal = read_cursor(value, operation)) {
            return refusal;
        }
    }
    if (operation.consumer.empty() || !operation.cursor) return bad_request(kUsage);
    if (auto refusal = read_items(request, operation)) return refusal;
    return operation.is_batch() ? bad_request("a batch cannot acknowledge events") : Refusal();
}

Refusal read_consumer_change(const Request& request, std::string_view name, Operation& operation) {
    using enum cluster::CallOperation;
    if (!cluster::is_consumer_name(name)) {
        return bad_request(
            "a consumer's name has 1 to 64 letters, digits, dots, hyphens and underscores, and "
            "does not begin with a dot");
    }
    const std::string cursor = std::exchange(operation.body, name);
    if (request.method == "PUT" && !cursor.empty()) {
        operation.action = acknowledge;
        return read_cursor(cursor, operation);
    }
    if (!cluster::may_operate(operation.caller.role))
        return error_response(403, "forbidden", "only operators may add and remove consumers");
    operation.action = request.method == "PUT" ? add_consumer : remove_consumer;
    return {};
}

Refusal read_route(const Request& request, Operation& operation) {
    std::string_view parameters = request.target;
    const auto path = take_item(parameters, '?');
    const bool names_consumer = path.starts_with(kConsumerPath);
    const auto* const row =
        std::ranges::find(kRouteRows, names_consumer ? kConsumerPath : path, &RouteRow::path);
    if (row == kRouteRows.end())
        return error_response(404, "invalid", "unknown path; /v1/openapi.json lists the routes");
    if (!header_lists(row->methods, request.method)) {
        Response refusal =
            error_response(405, "invalid", fmt::format("this path allows only {}", row->methods));
        refusal.headers = fmt::format("Allow: {}\r\n", row->methods);
        return refusal;
    }
    // An ignored `?key=` or `?cursor=` would change the request's meaning.
    if (!parameters.empty() && (names_consumer || row->route == Route::query))
        return bad_request("this path takes no parameters; use the body and the headers");
    operation.route = row->route;
    if (auto refusal = read_stamp(request, operation)) return refusal;
    if (names_consumer)
        return read_consumer_change(request, path.substr(kConsumerPath.size()), operation);
    if (row->route == Route::call) {
        if (auto refusal = read_idempotency_key(request, operation)) return refusal;
        if (!parameters.empty()) return read_acknowledgement(request, parameters, operation);
    }
    if (request.method == "POST") return read_items(request, operation);
    if (!operation.body.empty()) return bad_request("this request must not have a body");
    return row->route == Route::events ? read_event_options(request, parameters, operation)
                                       : Refusal();
}

}  // namespace

std::expected<Operation, Response> read_operation(Request& request, Caller caller) {
    Operation operation{.caller = std::move(caller), .body = std::exchange(request.body, {})};
    if (auto refusal = read_route(request, operation)) return std::unexpected(std::move(*refusal));
    return operation;
}

std::optional<std::string_view> take_batch_item(std::string_view& batch) {
    if (batch.size() < sizeof(std::uint32_t)) return std::nullopt;
    const auto length = load<std::uint32_t>(as_bytes(batch).data());
    const auto item = batch.substr(sizeof length, length);
    if (item.size() < length) return std::nullopt;
    batch.remove_prefix(sizeof length + length);
    return item;
}

}  // namespace tern::node::gateway
