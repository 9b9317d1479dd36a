#pragma once
// A cluster client whose commands are applied exactly once, through failovers and lost sessions.
// The service must accept calls (StateMachine::enable_exactly_once).
//
//     ExactlyOnceClient client(context);
//     const std::string reply = client.call("deposit 10");     // blocks
//
//     ExactlyOnceClient client(context, {.on_result = on_result});
//     while (!client.call_async(command)) client.wait();       // the window is full
//     while (client.pending() > 0) client.wait();              // results arrive in order
//
// It connects in the background of call(), wait() and poll(), and again whenever its session ends.
// `context.listener` is optional here. It receives the service's plain messages, which are
// delivered at most once. A client that has made only queries opens no session.
// Once a cluster has responded, the client treats the members of any other as unavailable.
//
// Callbacks run inside call(), wait(), poll() and close(). They may use call_async(), but not those
// four. Their exceptions leave through those calls, and the unfinished calls go on.
//
// Thread safety: any thread. The calls of several threads are in flight together. Callbacks never
// overlap, but can run on any of those threads. Spec: chapter 54.

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "tern/cluster/client/call_options.hpp"
#include "tern/cluster/client/cluster_client.hpp"

namespace tern::cluster {

class ExactlyOnceClient {
  public:
    /// Connects an Aeron client of its own to a running media driver. Throws ConfigurationError,
    /// or Error if there is no driver.
    explicit ExactlyOnceClient(ClusterClientContext context, CallOptions options = {},
                               client::Context aeron = {},
                               platform::Platform platform = platform::posix::make_platform());
    /// Uses an Aeron client that outlives it. `idle` runs while call() or close() waits.
    ExactlyOnceClient(ClusterClientContext context, CallOptions options, client::Aeron& aeron,
                      platform::Platform platform = platform::posix::make_platform(),
                      ClusterClient::Idle idle = {});
    /// Closes the client without reporting the unfinished calls.
    ~ExactlyOnceClient();
    ExactlyOnceClient(const ExactlyOnceClient&) = delete;
    ExactlyOnceClient& operator=(const ExactlyOnceClient&) = delete;

    /// Waits for the reply, which may be any bytes. It is empty if the service gave none. Throws
    /// CallError, whose status says whether the command was applied.
    std::string call(ConstBytes command);
    std::string call(std::string_view command) { return call(as_bytes(command)); }

    /// Queues a copy of the command for wait() or poll() to send. Returns nothing if the window
    /// is full.
    /// Throws Error if the client is closed or CallOptions::on_result is not set.
    [[nodiscard]] std::optional<CallId> call_async(ConstBytes command);
    [[nodiscard]] std::optional<CallId> call_async(std::string_view command) {
        return call_async(as_bytes(command));
    }
    /// The same with an idempotency key, as in `call(command, {.key = "order-17"})`. Attributes
    /// beyond their limits throw CallError.
    std::string call(ConstBytes command, const CallAttributes& attributes);
    std::string call(std::string_view command, const CallAttributes& attributes) {
        return call(as_bytes(command), attributes);
    }
    [[nodiscard]] std::optional<CallId> call_async(ConstBytes command,
                                                   const CallAttributes& attributes);

    /// Waits for a reply that reflects everything acknowledged or read before. It asks the first
    /// member in the list that can answer, and writes nothing to the log. Throws QueryError.
    std::string query(ConstBytes request) { return read({.request = request}).reply; }
    std::string query(std::string_view request) { return query(as_bytes(request)); }
    /// The same for any kind of query. The reply comes with the cursor of the last event.
    QueryReply read(const ServiceQuery& query);
    /// Returns nothing if the window is full. Needs CallOptions::on_query_result. Throws QueryError
    /// if the query is too long or the client is closed.
    [[nodiscard]] std::optional<QueryId> query_async(const ServiceQuery& query);

    /// Returns the events after the cursor, or from the oldest retained one. If there are none, it
    /// waits for up to a second. Throws QueryError, and never skips an event.
    std::vector<ServiceEvent> read_events(std::optional<EventCursor> after,
                                          std::uint32_t max_bytes = kDefaultEventBatchBytes) {
        return decode_events(as_bytes(
            read({.kind = QueryKind::events, .after = after, .max_bytes = max_bytes}).reply));
    }
    EventStatus event_status() {
        return EventStatus::decode(as_bytes(read({.kind = QueryKind::event_status}).reply));
    }
    /// The service keeps events until every named consumer has acknowledged them. These three are
    /// harmless when repeated, and throw CallError.
    void add_consumer(std::string_view name) {
        call(name, {.operation = CallOperation::add_consumer});
    }
    void remove_consumer(std::string_view name) {
        call(name, {.operation = CallOperation::remove_consumer});
    }
    void acknowledge(std::string_view name, EventCursor cursor) {
        call(name, {.operation = CallOperation::acknowledge, .cursor = cursor});
    }

    /// Connects, sends, resends and delivers results, without waiting. Returns the work done.
    int poll();
    /// Polls and sleeps until a call or query has finished, which takes at most its timeout. It
    /// returns at once if none is unfinished.
    void wait();
    /// The number of unfinished calls and queries.
    [[nodiscard]] std::size_t pending() const noexcept;
    /// Makes poll() open a session, even if the client has made only queries.
    void want_session();
    /// Whether it has a session with the leader now.
    [[nodiscard]] bool is_connected() const noexcept;

    /// Ends the unfinished calls as `outcome_unknown` or `not_applied`, and closes the session.
    void close();

  private:
    class Impl;
    std::unique_ptr<client::Aeron> owned_aeron_;
    std::unique_ptr<Impl> impl_;
};

}  // namespace tern::cluster
