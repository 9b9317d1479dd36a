#pragma once
// The options and results of exactly-once calls (exactly_once_client.hpp).

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "tern/base/bytes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"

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

/// The views are valid only during the callback.
struct CallResult {
    CallId id = 0;
    CallStatus status = CallStatus::ok;
    ConstBytes reply{};        ///< empty unless the status is `ok`
    std::string_view error{};  ///< empty if the status is `ok`
};

/// A blocking call has ended with a status other than `ok`.
class CallError : public Error {
  public:
    CallError(const std::string& message, CallStatus status) : Error(message), status_(status) {}
    [[nodiscard]] CallStatus status() const noexcept { return status_; }

  private:
    CallStatus status_;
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
};

}  // namespace tern::cluster
