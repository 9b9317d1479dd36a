// The messages between a reader and a member (chapter 55 QRY-2). Aeron ignores them.
#pragma once

#include <vector>

#include "tern/base/duration.hpp"
#include "tern/cluster/client/query.hpp"
#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_messages.hpp"

namespace tern::cluster {

/// A member holds a query for events for this long if there are none.
inline constexpr std::int64_t kEventWaitNs = kNanosPerSecond;
/// A member closes a connection without queries after this long.
inline constexpr std::int64_t kReaderTimeoutNs = 60 * kNanosPerSecond;

inline constexpr std::string_view kNoQueriesText =
    "the service does not answer such queries: it must enable queries or events (docs/events.md)";
inline constexpr std::string_view kRefusedQueryText = "the service has refused the query";
inline constexpr std::string_view kLongQueryText =
    "a query may have at most 64 KiB, and its principal 255 bytes";

/// The result is valid until `buffer` changes.
template <typename Message>
ConstBytes encode_into(std::vector<std::byte>& buffer, const Message& message) {
    buffer.resize(wire::encoded_length(message));
    static_cast<void>(wire::encode(Bytes(buffer), message));
    return buffer;
}

struct ReaderConnect {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kReaderConnect};
    std::int64_t correlation_id = -1;  ///< a random number, which every response repeats
    std::int32_t response_stream_id = 0;
    std::string_view response_channel{};
    ConstBytes encoded_credentials{};

    static constexpr void fields(auto& m, auto& visit) {
        visit("correlationId", m.correlation_id);
        visit("responseStreamId", m.response_stream_id);
        visit.data("responseChannel", m.response_channel);
        visit.data("encodedCredentials", m.encoded_credentials);
    }
};

struct ReadRequest {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kReadRequest};
    /// Beyond this, the encoded message is invalid.
    static constexpr std::size_t kMaxLength = kMaxQueryLength + 512;
    std::uint64_t query_id = 0;
    EventCursor after{};
    std::uint32_t max_bytes = 0;
    std::uint8_t kind = 0;
    std::uint8_t has_cursor = 0;
    std::uint8_t has_principal = 0;
    std::string_view principal{};
    ConstBytes request{};

    [[nodiscard]] static ReadRequest of(QueryId id, const ServiceQuery& query) {
        return {id,
                query.after.value_or(EventCursor{}),
                query.max_bytes,
                static_cast<std::uint8_t>(query.kind),
                static_cast<std::uint8_t>(query.after.has_value()),
                static_cast<std::uint8_t>(query.principal.has_value()),
                query.principal.value_or(""),
                query.request};
    }
    [[nodiscard]] ServiceQuery query() const {
        return {static_cast<QueryKind>(kind), request,
                has_cursor != 0 ? std::optional(after) : std::nullopt, max_bytes,
                has_principal != 0 ? std::optional(principal) : std::nullopt};
    }

    static constexpr void fields(auto& m, auto& visit) {
        visit("queryId", m.query_id);
        visit("afterSequence", m.after.sequence);
        visit("afterChecksum", m.after.checksum);
        visit("maxBytes", m.max_bytes);
        visit("kind", m.kind);
        visit("hasCursor", m.has_cursor);
        visit("hasPrincipal", m.has_principal);
        visit.data("principal", m.principal);
        visit.data("request", m.request);
    }
};

/// Query id 0 stands for the connection: `ok` opens it, and any other status ends it. A further
/// `ok` says that the query `running_id` is still running.
struct ReadResponse {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kReadResponse};
    static constexpr ClusterStamp kNoStamp{0, -1};
    std::int64_t correlation_id = -1;
    std::uint64_t query_id = 0;
    EventCursor cursor{};
    std::uint8_t status = 0;
    std::uint8_t has_cursor = 0;
    ConstBytes body{};  ///< the reply, or the text of the error
    ClusterStamp stamp = kNoStamp;
    QueryId running_id = 0;
    RequestTiming timing{};

    [[nodiscard]] static bool has_reply(QueryStatus status) noexcept {
        return status == QueryStatus::ok || status == QueryStatus::refused;
    }
    [[nodiscard]] static ReadResponse of(std::int64_t correlation_id, const QueryResult& result) {
        return {correlation_id,
                result.id,
                result.cursor.value_or(EventCursor{}),
                static_cast<std::uint8_t>(result.status),
                static_cast<std::uint8_t>(result.cursor.has_value()),
                has_reply(result.status) ? result.reply : as_bytes(result.error),
                result.stamp.value_or(kNoStamp),
                0,
                result.timing};
    }
    [[nodiscard]] QueryResult result() const {
        const auto known = static_cast<QueryStatus>(status) > QueryStatus::refused
                               ? QueryStatus::unsupported
                               : static_cast<QueryStatus>(status);
        const auto error = known == QueryStatus::refused ? kRefusedQueryText : as_text(body);
        return {query_id,
                known,
                has_reply(known) ? body : ConstBytes{},
                known == QueryStatus::ok ? std::string_view{} : error,
                has_cursor != 0 ? std::optional(cursor) : std::nullopt,
                stamp.elapsed_ms >= 0 ? std::optional(stamp) : std::nullopt,
                false,
                timing};
    }

    static constexpr void fields(auto& m, auto& visit) {
        visit("correlationId", m.correlation_id);
        visit("queryId", m.query_id);
        visit("sequence", m.cursor.sequence);
        visit("checksum", m.cursor.checksum);
        visit("status", m.status);
        visit("hasCursor", m.has_cursor);
        visit("cluster", m.stamp.cluster, 1);
        visit("elapsedMs", m.stamp.elapsed_ms, 1);
        visit("runningId", m.running_id, 1);
        visit("logPosition", m.timing.log_position, 1);
        visit("queueNs", m.timing.queue_ns, 1);
        visit("runNs", m.timing.run_ns, 1);
        visit.data("body", m.body);
    }
};

}  // namespace tern::cluster
