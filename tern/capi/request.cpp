#include "tern/capi/request.hpp"

#include "tern/capi/boundary.hpp"

namespace tern::capi {
namespace {

static_assert(static_cast<int>(cluster::CallRefusal::too_old) == TERN_REFUSAL_TOO_OLD);
static_assert(static_cast<int>(cluster::CallRefusal::already_acknowledged) ==
              TERN_REFUSAL_ALREADY_ACKNOWLEDGED);
static_assert(static_cast<int>(cluster::CallRefusal::by_service_reply_lost) ==
              TERN_REFUSAL_BY_SERVICE_REPLY_LOST);
static_assert(static_cast<int>(cluster::CallOperation::acknowledge) == TERN_REQUEST_ACKNOWLEDGE);
static_assert(static_cast<int>(cluster::QueryKind::event_status) + TERN_REQUEST_QUERY ==
              TERN_REQUEST_EVENT_STATUS);
static_assert(cluster::kMaxKeyLength == TERN_MAX_KEY_LENGTH);
static_assert(cluster::kMaxQueryLength == TERN_MAX_QUERY_LENGTH);

tern_cursor output_cursor(cluster::EventCursor cursor) {
    return {cursor.sequence, cursor.checksum};
}

cluster::EventCursor input_cursor(tern_cursor cursor) { return {cursor.sequence, cursor.checksum}; }

std::optional<std::string_view> optional_name(tern_bytes given, std::string_view name) {
    const ConstBytes bytes = input_bytes(given.data, given.length, name);
    if (bytes.size() > cluster::kMaxKeyLength) refuse_argument(name, "is longer than 255 bytes");
    return given.data == nullptr ? std::nullopt : std::optional(as_text(bytes));
}

cluster::CallRefusal refusal_of(cluster::QueryStatus status) {
    switch (status) {
        case cluster::QueryStatus::unsupported:
            return cluster::CallRefusal::unsupported;
        case cluster::QueryStatus::forbidden:
            return cluster::CallRefusal::forbidden;
        case cluster::QueryStatus::too_long:
            return cluster::CallRefusal::invalid;
        case cluster::QueryStatus::trimmed:
            return cluster::CallRefusal::trimmed;
        case cluster::QueryStatus::other_history:
            return cluster::CallRefusal::other_history;
        case cluster::QueryStatus::refused:
            return cluster::CallRefusal::by_service;
        default:
            return cluster::CallRefusal::none;
    }
}

}  // namespace

ClientRequest checked_request(const tern_request* given) {
    const tern_request request =
        input_structure(given, "request", offsetof(tern_request, consumer));
    if (request.kind < TERN_REQUEST_COMMAND || request.kind > TERN_REQUEST_EVENT_STATUS)
        refuse_argument("kind", "is not a tern_request_kind");
    const ConstBytes bytes = input_bytes(request.bytes.data, request.bytes.length, "bytes");
    const auto principal = optional_name(request.principal, "principal");
    const auto key = optional_name(request.key, "key");
    if (key && key->empty()) refuse_argument("key", "is empty, so it would not make a retry safe");
    if (key && request.kind != TERN_REQUEST_COMMAND) refuse_argument("key", "is only for commands");
    const auto consumer = optional_name(request.consumer, "consumer");
    if (consumer && (request.kind != TERN_REQUEST_COMMAND || !cluster::is_consumer_name(*consumer)))
        refuse_argument("consumer", "must be a consumer's name, and is only for commands");
    if (!key && request.key_sequence != 0) refuse_argument("key_sequence", "needs a key");

    if (request.kind < TERN_REQUEST_QUERY) {
        cluster::CallAttributes attributes{
            .key = key.value_or(""),
            .key_sequence = request.key_sequence,
            .principal = principal,
            .operation = static_cast<cluster::CallOperation>(request.kind),
            .consumer = consumer.value_or("")};
        if (request.kind == TERN_REQUEST_ACKNOWLEDGE || consumer)
            attributes.cursor = input_cursor(required(request.cursor, "cursor"));
        return {.command = bytes, .attributes = attributes};
    }
    if (bytes.size() > cluster::kMaxQueryLength)
        refuse_argument("request", "is longer than the 64 KiB that a query may have");
    cluster::ServiceQuery query{
        .kind = static_cast<cluster::QueryKind>(request.kind - TERN_REQUEST_QUERY),
        .request = bytes,
        .principal = principal};
    if (request.cursor != nullptr) query.after = input_cursor(*request.cursor);
    set_unless_zero(query.max_bytes, request.max_bytes);
    return {.query = query};
}

Response Response::of(const cluster::CallResult& result) {
    const bool has_reply = result.status == cluster::CallStatus::ok ||
                           result.refusal == cluster::CallRefusal::by_service;
    return {std::string(has_reply ? as_text(result.reply) : result.error), result.status,
            result.refusal};
}

Response Response::of(const cluster::QueryResult& result, cluster::QueryKind kind) {
    if (result.status == cluster::QueryStatus::ok)
        return {
            .bytes = std::string(as_text(result.reply)), .content = kind, .cursor = result.cursor};
    const bool has_failed = result.status == cluster::QueryStatus::failed;
    const bool has_reply = result.status == cluster::QueryStatus::refused;
    return {.bytes = std::string(has_reply ? as_text(result.reply) : result.error),
            .status = has_failed ? cluster::CallStatus::failed : cluster::CallStatus::not_applied,
            .refusal = refusal_of(result.status),
            .cursor = result.cursor};
}

tern_service_event output_event(const cluster::ServiceEvent& event) noexcept {
    return {output_cursor(event.cursor), event.log_position, event.time_ns,
            event.ends_entry ? 1 : 0, output_bytes(event.data)};
}

const tern_response& KeptResponse::keep(Response response) {
    bytes_ = std::move(response.bytes);
    view_ = {.status = static_cast<std::int32_t>(response.status),
             .refusal = static_cast<std::int32_t>(response.refusal),
             .bytes = output_bytes(""),
             .cursor = output_cursor(response.cursor.value_or(cluster::EventCursor{})),
             .has_cursor = response.cursor ? 1 : 0,
             .events = nullptr,
             .event_count = 0,
             .event_status = nullptr};
    if (response.content == cluster::QueryKind::service) {
        view_.bytes = output_bytes(bytes_);
    } else if (response.content == cluster::QueryKind::events) {
        events_ = cluster::decode_events(as_bytes(bytes_));
        event_views_.resize(events_.size());
        std::ranges::transform(events_, event_views_.begin(), output_event);
        view_.events = event_views_.data();
        view_.event_count = event_views_.size();
    } else {
        status_ = cluster::EventStatus::decode(as_bytes(bytes_));
        consumer_views_.clear();
        for (const auto& [name, cursor] : status_.consumers)
            consumer_views_.push_back({output_bytes(name), output_cursor(cursor)});
        status_view_ = {output_cursor(status_.oldest),
                        output_cursor(status_.newest),
                        status_.bytes,
                        status_.max_bytes,
                        consumer_views_.data(),
                        consumer_views_.size()};
        view_.event_status = &status_view_;
    }
    return view_;
}

void KeptResponse::check() const {
    if (view_.refusal == TERN_REFUSAL_BY_SERVICE)
        throw Error(
            cluster::error_with_reply("the service has refused the request", as_bytes(bytes_)));
    if (view_.status != TERN_CALL_OK) throw Error(bytes_);
}

}  // namespace tern::capi

using namespace tern::capi;

std::int32_t tern_cursor_format(const tern_cursor* cursor, char* text, std::size_t size) {
    return guarded([&] {
        const std::string written = input_cursor(required(cursor, "cursor")).to_string();
        if (size <= written.size()) refuse_argument("size", "is too small for the cursor");
        std::memcpy(&required(text, "text"), written.c_str(), written.size() + 1);
    });
}

std::int32_t tern_cursor_parse(const char* text, std::size_t length, tern_cursor* cursor) {
    return guarded([&] {
        const auto parsed =
            tern::cluster::EventCursor::parse(tern::as_text(input_bytes(text, length, "text")));
        if (!parsed) refuse_argument("text", "is not a cursor, such as 0 or 17-00c0ffee00c0ffee");
        required(cursor, "cursor") = output_cursor(*parsed);
    });
}
