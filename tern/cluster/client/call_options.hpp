#pragma once
// The options and results of exactly-once calls (exactly_once_client.hpp).

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "tern/base/bytes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/cluster/client/query.hpp"

namespace tern::cluster {

/// A client numbers its calls from 1.
using CallId = std::uint64_t;

enum class CallStatus : std::uint8_t {
    ok,               ///< The command was applied once, and this is its reply.
    failed,           ///< The command was applied once, and the service threw an exception.
    reply_lost,       ///< The command was applied once, but its reply is not available.
    not_applied,      ///< The command was not applied and never will be. It is safe to repeat.
    outcome_unknown,  ///< The command was applied once or not at all.
};

/// Why the service has refused a call. The status is `not_applied`, except where noted.
enum class CallRefusal : std::uint8_t {
    none,
    unsupported,     ///< The service has not enabled this, or a member's release lacks it.
    invalid,         ///< The request is malformed or too long.
    forbidden,       ///< Only members and operators may do this.
    key_reused,      ///< The key was used for another command.
    stale_sequence,  ///< The key has a higher sequence by now. The outcome is unknown.
    keys_full,
    events_full,
    unknown_consumer,
    too_many_consumers,
    trimmed,
    other_history,
    too_old,        ///< The request has waited for so long that its key may have been forgotten.
    other_cluster,  ///< The request's stamp is that of another cluster.
    already_acknowledged,   ///< The command's consumer is at or beyond its cursor.
    by_service,             ///< The service has thrown a Refusal, whose reply the result has.
    by_service_reply_lost,  ///< The same, but its reply was too long to send or to store.
};

/// For the three after `command`, the call's bytes are the name of a consumer of events. The last
/// carries a part of a file for `tern store import`.
enum class CallOperation : std::uint8_t {
    command,
    add_consumer,
    remove_consumer,
    acknowledge,
    import_part = 5
};

/// The limit for a key, and for a forwarded principal.
inline constexpr std::size_t kMaxKeyLength = 255;
inline constexpr std::uint32_t kMaxKeyIndex = 4095;

struct CallAttributes {
    /// An idempotency key. Of all the calls that one principal makes with this key, from any
    /// process, only one is applied, and the others get its result.
    std::string_view key{};
    /// These let a series of batches share a key: the batch's number, and the command's place in
    /// it. The service keeps only the results of a key's highest sequence.
    std::uint64_t key_sequence = 0;
    std::uint32_t key_index = 0;
    /// The caller for whom a gateway calls. Only members and operators may set it.
    std::optional<std::string_view> principal{};
    CallOperation operation = CallOperation::command;
    EventCursor cursor{};  ///< for `acknowledge`, and with `consumer`
    /// For a gateway: the stamp that its caller had before it first sent this request. Without one,
    /// the client uses its own.
    std::optional<ClusterStamp> stamp{};
    /// The command also acknowledges `cursor` for this consumer. Both happen or neither does, and
    /// the command is admitted although the events are full.
    std::string_view consumer{};

    /// Whether only members and operators may make this call.
    [[nodiscard]] bool needs_trust() const noexcept {
        return principal || operation == CallOperation::add_consumer ||
               operation == CallOperation::remove_consumer ||
               operation == CallOperation::import_part;
    }
};

/// The views are valid only during the callback.
struct CallResult {
    CallId id = 0;
    CallStatus status = CallStatus::ok;
    ConstBytes reply{};        ///< empty unless the status is `ok`, or the refusal `by_service`
    std::string_view error{};  ///< empty if the status is `ok`
    CallRefusal refusal = CallRefusal::none;
    ClusterStamp stamp{};    ///< the latest that the client has received
    RequestTiming timing{};  ///< only with kTimedCallsAlias
};

/// A blocking call has ended with a status other than `ok`.
class CallError : public Error {
  public:
    CallError(const std::string& message, CallStatus status,
              CallRefusal refusal = CallRefusal::none, std::string_view reply = {})
        : Error(error_with_reply(message, as_bytes(reply))),
          status_(status),
          refusal_(refusal),
          reply_(reply) {}
    /// It is empty unless the refusal is `by_service`.
    [[nodiscard]] std::string_view reply() const noexcept { return reply_; }
    [[nodiscard]] CallRefusal refusal() const noexcept { return refusal_; }
    [[nodiscard]] CallStatus status() const noexcept { return status_; }

  private:
    CallStatus status_;
    CallRefusal refusal_;
    std::string reply_;
};

struct CallOptions {
    /// Receives the result of each call_async() once, in the order of the calls.
    std::function<void(const CallResult&)> on_result{};
    /// How long a call may take, including connecting and failovers.
    std::int64_t timeout_ns = 30 * kNanosPerSecond;
    /// The window is full when it holds this many unfinished calls, or this many bytes of them.
    std::uint32_t max_calls = 4096;
    std::size_t max_bytes = std::size_t{4} << 20;
    /// The client has a new session or a new leader, so it may have missed plain messages. A
    /// service that pushes messages to a session may need a new subscription.
    std::function<void()> on_reconnect{};
    /// Receives the result of each query_async() once, in any order. Queries have the timeout of
    /// calls, and a window of their own with the same limits.
    std::function<void(const QueryResult&)> on_query_result{};
    /// Holds the identity of the first cluster that responds, after which the client accepts no
    /// other. Clients that run on one thread can share it. By default, each has its own.
    std::shared_ptr<std::uint64_t> cluster{};
};

}  // namespace tern::cluster
