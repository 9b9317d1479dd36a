#include "tern/node/gateway/operation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "tern/node/event_text.hpp"

namespace tern::node::gateway {
namespace {

using Refusal = std::optional<Response>;

constexpr std::string_view kConsumerPath = "/v1/consumers/";
constexpr std::string_view kLivePath = "/v1/live";
constexpr std::string_view kReadyPath = "/v1/ready";

struct RouteRow {
    std::string_view path;
    std::string_view methods;
    Route route;
};

constexpr auto kRouteRows = std::to_array<RouteRow>({
    {"/v1/call", "POST", Route::call},
    {"/v1/query", "POST", Route::query},
    {kCommandsPath, "POST", Route::call},
    {kQueriesPath, "POST", Route::query},
    {kEventsPath, "GET, HEAD", Route::events},
    {"/v1/consumers", "GET, HEAD", Route::consumers},
    {kConsumerPath, "PUT, DELETE", Route::call},
    {"/v1/ticket", "POST", Route::ticket},
    {"/v1/status", "GET, HEAD", Route::status},
    {kLivePath, "GET, HEAD", Route::live},
    {kReadyPath, "GET, HEAD", Route::ready},
    {"/v1/openapi.json", "GET, HEAD", Route::description},
});

Response bad_request(std::string_view message) { return error_response(400, "invalid", message); }

bool allows_method(std::string_view methods, std::string_view method) {
    while (!methods.empty()) {
        if (take_item(methods, ',') == method) return true;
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
    auto text = request.stamp;
    if (!text && request.accept)
        text = observe::web::media_parameter(*request.accept, "tern-stamp");
    if (!text) return {};
    operation.stamp = cluster::ClusterStamp::parse(*text);
    if (!operation.stamp) return bad_request("a stamp is 0, or CLUSTER-TIME as in Tern-Stamp");
    return {};
}

Refusal read_items(const Request& request, Operation& operation) {
    const std::string type = lower_case(request.content_type.value_or(""));
    if (std::string_view rest = type; take_item(rest, ';') != kBatchType) return {};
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

Refusal read_event_options(const Request& request, Operation& operation) {
    // JSON comes first, because a caller that accepts everything may wait for the response's end.
    const auto type = observe::web::negotiate(request.accept.value_or(""),
                                              {kJsonType, kRecordsType, kStreamType});
    if (!type) {
        return error_response(
            406, "invalid",
            fmt::format("Accept must allow {}, {} or {}", kJsonType, kRecordsType, kStreamType));
    }
    operation.content_type = *type;
    for (const auto& [name, value] : request.parameters) {
        if (name == "after") {
            if (auto refusal = read_cursor(value, operation)) return refusal;
        } else if (name == "max_bytes") {
            operation.max_bytes = static_cast<std::uint32_t>(
                std::min<std::uint64_t>(positive_number(value), cluster::kMaxEventBatchBytes));
            if (operation.max_bytes == 0) return bad_request("max_bytes must be a positive number");
        } else if (name != "ticket") {
            return bad_request("the only parameters are after, max_bytes and ticket");
        }
    }
    std::string last = request.last_event_id.value_or("");
    operation.has_failed_before = last.ends_with(kFailedMark);
    if (operation.has_failed_before) last.pop_back();
    return last.empty() ? Refusal() : read_cursor(last, operation);
}

Refusal read_positions(std::string_view list, Operation& operation) {
    constexpr std::string_view kUsage =
        "positions needs an Idempotency-Key, and a number below 1,024 for each item";
    while (!list.empty()) {
        const auto text = take_item(list, ',');
        const auto position = positive_number(text);
        if (position >= kMaxBatchItems || (position == 0 && text != "0"))
            return bad_request(kUsage);
        operation.positions.push_back(static_cast<std::uint32_t>(position));
    }
    const bool is_valid =
        !operation.key.empty() && operation.positions.size() == operation.item_count;
    return is_valid ? Refusal() : bad_request(kUsage);
}

Refusal read_call(const Request& request, Operation& operation) {
    constexpr std::string_view kUsage =
        "this path takes no parameters, except consumer=NAME and cursor=CURSOR together, or "
        "positions; use the "
        "body and the headers";
    if (auto refusal = read_idempotency_key(request, operation)) return refusal;
    if (auto refusal = read_items(request, operation)) return refusal;
    for (const auto& [name, value] : request.parameters) {
        Refusal refusal;
        if (name == "positions") {
            refusal = read_positions(value, operation);
        } else if (name == "consumer" && operation.consumer.empty() &&
                   cluster::is_consumer_name(value)) {
            operation.consumer = value;
        } else {
            refusal = name == "cursor" && !operation.cursor ? read_cursor(value, operation)
                                                            : bad_request(kUsage);
        }
        if (refusal) return refusal;
    }
    if (operation.consumer.empty() == operation.cursor.has_value()) return bad_request(kUsage);
    return operation.cursor && operation.is_batch()
               ? bad_request("a batch cannot acknowledge events")
               : Refusal();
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

Refusal read_handler(std::string_view name, Operation& operation) {
    if (!cluster::is_handler_name(name))
        return error_response(404, "invalid", cluster::kHandlerNameRule);
    if (operation.is_batch()) return bad_request("send a batch to /v1/call or /v1/query");
    operation.content_type = kJsonType;
    operation.body = cluster::NamedRequest{name, operation.body}.encode();
    return {};
}

bool has_only_named_items(const Operation& operation) {
    if (operation.route != Route::call && operation.route != Route::query) return false;
    std::string_view rest = operation.body;
    do {
        const auto item = operation.is_batch() ? take_batch_item(rest) : std::exchange(rest, {});
        if (!item || !item->starts_with(cluster::NamedRequest::kMark)) return false;
    } while (!rest.empty());
    return true;
}

/// Members grant the rights to events by name, so a name from a front end is only for handlers.
Refusal read_caller(const Request& request, Operation& operation) {
    if (!request.caller) return {};
    if (!operation.caller.is_front_end) {
        return error_response(403, "forbidden",
                              "only operators and the names in tern.http.front.ends may send "
                              "Tern-Caller");
    }
    if (!operation.is_named || !operation.consumer.empty())
        return bad_request("Tern-Caller works only for handlers, and cannot acknowledge events");
    if (request.caller->empty() || request.caller->size() > cluster::kMaxKeyLength ||
        !is_valid_utf8(*request.caller))
        return bad_request("Tern-Caller must have 1 to 255 bytes of UTF-8");
    operation.caller = {.principal = request.caller};
    return {};
}

/// W3C Trace Context says to ignore a malformed one.
std::string trace_parent_of(const Request& request) {
    constexpr std::size_t kLength = 55;
    const std::string text = request.trace_parent.value_or("").substr(0, kLength);
    const bool is_valid =
        text.size() == kLength && text.find_first_not_of("0123456789abcdef-") == std::string::npos;
    return is_valid ? text : "";
}

Refusal read_route(const Request& request, Operation& operation) {
    const std::string_view path = request.path;
    const bool names_consumer = path.starts_with(kConsumerPath);
    const auto* const row = std::ranges::find_if(kRouteRows, [&](const RouteRow& each) {
        return each.path.ends_with('/') ? path.starts_with(each.path) : path == each.path;
    });
    if (row == kRouteRows.end())
        return error_response(404, "invalid", "unknown path; /v1/openapi.json lists the routes");
    if (!allows_method(row->methods, request.method)) {
        Response refusal =
            error_response(405, "invalid", fmt::format("this path allows only {}", row->methods));
        refusal.headers = {{"Allow", std::string(row->methods)}};
        return refusal;
    }
    // An ignored `?key=` or `?cursor=` would change the request's meaning.
    if (!request.parameters.empty() && (names_consumer || row->route == Route::query))
        return bad_request("this path takes no parameters; use the body and the headers");
    operation.route = row->route;
    if (auto refusal = read_stamp(request, operation)) return refusal;
    if (names_consumer)
        return read_consumer_change(request, path.substr(kConsumerPath.size()), operation);
    if (row->route == Route::call || row->route == Route::query) {
        auto refusal = row->route == Route::call ? read_call(request, operation)
                                                 : read_items(request, operation);
        if (refusal || !row->path.ends_with('/')) return refusal;
        return read_handler(path.substr(row->path.size()), operation);
    }
    if (!operation.body.empty()) return bad_request("this request must not have a body");
    if (row->route == Route::description) operation.body = cluster::NamedRequest{}.encode();
    return row->route == Route::events ? read_event_options(request, operation) : Refusal();
}

}  // namespace

bool is_probe(const Request& request) {
    return request.path == kLivePath || request.path == kReadyPath;
}

std::expected<Operation, Response> read_operation(Request& request, Caller caller) {
    Operation operation{.caller = std::move(caller), .body = std::exchange(request.body, {})};
    if (auto refusal = read_route(request, operation)) return std::unexpected(std::move(*refusal));
    operation.is_named = has_only_named_items(operation);
    if (auto refusal = read_caller(request, operation)) return std::unexpected(std::move(*refusal));
    if (operation.is_named) operation.trace_parent = trace_parent_of(request);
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
