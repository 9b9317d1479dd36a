#pragma once
// A cluster client whose commands are applied exactly once, through failovers and lost sessions.
// The service must have called StateMachine::enable_exactly_once().
//
//     ExactlyOnceClient client(context);
//     const std::string reply = client.call("deposit 10");     // blocks
//
//     ExactlyOnceClient client(context, {.on_result = on_result});
//     while (!client.call_async(command)) client.poll();       // the window is full
//     while (client.pending() > 0) client.poll();              // results arrive in order
//
// It connects in the background of call() and poll(), and again whenever its session ends.
// `context.listener` is optional here. It receives the service's plain messages, which are
// delivered at most once.
//
// Callbacks run inside call(), poll() and close(). They may use call_async(), but not those three.
// Their exceptions leave through those calls, and the unfinished calls go on.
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

    /// Queues a copy of the command for poll() to send. Returns nothing if the window is full.
    /// Throws Error if the client is closed or CallOptions::on_result is not set.
    [[nodiscard]] std::optional<CallId> call_async(ConstBytes command);
    [[nodiscard]] std::optional<CallId> call_async(std::string_view command) {
        return call_async(as_bytes(command));
    }
    /// Connects, sends, resends and delivers results, without waiting. Returns the work done.
    int poll();
    /// The number of unfinished calls.
    [[nodiscard]] std::size_t pending() const noexcept;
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
