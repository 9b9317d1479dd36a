// Queries, which read a service's state or events without a log entry. Spec: chapter 55.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "tern/base/bytes.hpp"
#include "tern/base/error.hpp"
#include "tern/cluster/client/cluster_stamp.hpp"
#include "tern/cluster/client/events.hpp"

namespace tern::cluster {

inline constexpr std::size_t kMaxQueryLength = std::size_t{64} << 10;
inline constexpr std::uint32_t kDefaultEventBatchBytes = 256 << 10;
inline constexpr std::uint32_t kMaxEventBatchBytes = 1 << 20;

/// A client numbers its queries from 1, apart from its calls.
using QueryId = std::uint64_t;

enum class QueryKind : std::uint8_t {
    service,       ///< The service's on_query() replies.
    events,        ///< The reply is for decode_events(). It is empty after a second without events.
    event_status,  ///< The reply is for EventStatus::decode().
    store,         ///< It reads the service's store for `tern sql`, and needs an operator.
};

struct ServiceQuery {
    QueryKind kind = QueryKind::service;
    ConstBytes request{};
    /// For events. Without it, the batch begins with the oldest retained event.
    std::optional<EventCursor> after{};
    std::uint32_t max_bytes = kDefaultEventBatchBytes;
    /// The caller for whom a gateway asks. Only members and operators may set it.
    std::optional<std::string_view> principal{};
};

enum class QueryStatus : std::uint8_t {
    ok,
    failed,         ///< The service threw an exception.
    unavailable,    ///< No member replied in time, or the client was closed.
    unsupported,    ///< The service has not enabled this, or a member's release lacks it.
    forbidden,      ///< The client was not authenticated, or may not set a principal.
    too_long,       ///< The request or the reply exceeds its limit.
    trimmed,        ///< Events after the cursor have been dropped.
    other_history,  ///< The cursor does not belong to this stream of events.
    refused,        ///< The service has thrown a Refusal, whose reply the result has.
};

/// The log names a request that takes this long.
inline constexpr std::int64_t kSlowRequestNs = 500'000'000;
/// A client gets the timing of its named calls if its egress channel has this alias.
inline constexpr std::string_view kTimedCallsAlias = "timed-calls";

/// Where a request was in the log, and how it has spent its time on the member that ran it.
struct RequestTiming {
    std::int64_t log_position = 0;  ///< It is 0 if the member has reported nothing.
    std::int64_t queue_ns = 0;
    std::int64_t run_ns = 0;
};

/// The views are valid only during the callback.
struct QueryResult {
    QueryId id = 0;
    QueryStatus status = QueryStatus::ok;
    ConstBytes reply{};
    std::string_view error{};
    /// The last event that the reply reflects or holds. After `trimmed`, it is the oldest cursor
    /// that works. It is empty if the service has no events.
    std::optional<EventCursor> cursor{};
    /// It is empty unless a service with exactly-once calls has answered.
    std::optional<ClusterStamp> stamp{};
    /// It is `unavailable` because it ran for most of its timeout, as a repeat would.
    bool is_too_slow = false;
    RequestTiming timing{};
};

struct QueryReply {
    std::string reply;
    std::optional<EventCursor> cursor{};  ///< as in QueryResult
};

/// Adds the start of a refusal's reply to the text of its error, if there is a reply.
[[nodiscard]] std::string error_with_reply(std::string_view error, ConstBytes reply);

/// A blocking query has ended with a status other than `ok`.
class QueryError : public Error {
  public:
    explicit QueryError(const QueryResult& result)
        : Error(error_with_reply(result.error, result.reply)),
          status_(result.status),
          cursor_(result.cursor),
          reply_(as_text(result.reply)) {}
    /// It is empty unless the status is `refused`.
    [[nodiscard]] std::string_view reply() const noexcept { return reply_; }
    [[nodiscard]] QueryStatus status() const noexcept { return status_; }
    [[nodiscard]] std::optional<EventCursor> cursor() const noexcept { return cursor_; }

  private:
    QueryStatus status_;
    std::optional<EventCursor> cursor_;
    std::string reply_;
};

}  // namespace tern::cluster
