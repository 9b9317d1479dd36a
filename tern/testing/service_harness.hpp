#pragma once
// Drives one service from a unit test, with no cluster, threads or files. It works with any test
// framework. docs/testing.md is the guide.
//
//     ServiceHarness harness(make_service<Visitors>);
//     const auto client = harness.connect();
//     harness.send(client, "Ada");   // returns {"Hello Ada, you are visitor 1"}
//     harness.restart();
//     harness.send(client, "Bob");   // returns {"Hello Bob, you are visitor 2"}
//
// Before a call returns, the harness delivers the messages that the service offered, closes the
// sessions that it closed, and fires the timers that are due. An exception from the service reaches
// the caller. Messages are strings of any bytes.
//
// The namespace is not tern::testing, which would be ambiguous with GoogleTest's.
// Thread safety: none.

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/client/call_options.hpp"
#include "tern/cluster/service/offline_host.hpp"
#include "tern/testing/history.hpp"

namespace tern::testkit {

/// Returns a new instance of the service, which shares no state with earlier ones.
using ServiceFactory = std::function<std::shared_ptr<cluster::ClusteredService>()>;

/// The factory of a service that has a default constructor.
template <typename Service>
std::shared_ptr<cluster::ClusteredService> make_service() {
    return std::make_shared<Service>();
}

/// A query has changed the state, or a replay has had other outcomes.
class DivergenceError : public Error {
  public:
    using Error::Error;
};

class ServiceHarness {
  public:
    /// Cluster time starts at 2024-01-01 00:00 UTC, and is in milliseconds.
    static constexpr std::int64_t kStartTimeMs = 1'704'067'200'000;
    /// A service that causes more events than this while no time passes gets an Error.
    static constexpr int kMaxEventsPerInstant = 100'000;

    struct Snapshot {
        cluster::OfflineSnapshot service;
        std::map<std::int64_t, std::int64_t> timers;  ///< deadlines by timer id
    };

    /// Starts the service as the leader of a new cluster, by default at its newest version.
    explicit ServiceHarness(ServiceFactory factory, std::optional<std::int32_t> version = {});
    ServiceHarness(const ServiceHarness&) = delete;
    ServiceHarness& operator=(const ServiceHarness&) = delete;

    /// Opens a session and returns its id.
    std::int64_t connect(std::string_view principal = {});
    void disconnect(std::int64_t client,
                    cluster::CloseReason reason = cluster::CloseReason::client_action);
    [[nodiscard]] bool is_connected(std::int64_t client) const;

    /// Delivers the message, and returns take_replies(client). Throws Error if the client is not
    /// connected.
    std::vector<std::string> send(std::int64_t client, std::string_view message);
    /// Returns what the client has received since the previous call.
    std::vector<std::string> take_replies(std::int64_t client);

    /// Makes an exactly-once call, as in `call(client, "pay", {.key = "order-17"})`, and returns
    /// its reply. Throws CallError if it is refused. The client has the rights of an operator.
    std::string call(std::int64_t client, std::string_view command,
                     const cluster::CallAttributes& attributes = {});
    /// The same in a session of its own.
    std::string call(std::string_view command, const cluster::CallAttributes& attributes = {});

    // These work as in ExactlyOnceClient, but never wait. A query that changes what the service
    // saves throws DivergenceError.
    std::string query(std::string_view request, std::string_view caller = {}) {
        return read({.request = as_bytes(request), .principal = caller}).reply;
    }
    cluster::QueryReply read(const cluster::ServiceQuery& query);
    std::vector<cluster::ServiceEvent> read_events(
        std::optional<cluster::EventCursor> after = {},
        std::uint32_t max_bytes = cluster::kDefaultEventBatchBytes);
    cluster::EventStatus event_status();
    void add_consumer(std::string_view name) {
        call(name, {.operation = cluster::CallOperation::add_consumer});
    }
    void remove_consumer(std::string_view name) {
        call(name, {.operation = cluster::CallOperation::remove_consumer});
    }
    void acknowledge(std::string_view name, cluster::EventCursor cursor) {
        call(name, {.operation = cluster::CallOperation::acknowledge, .cursor = cursor});
    }

    /// Replays everything since the last restart on a follower, which answers no queries. Throws
    /// DivergenceError if that emits other events, and Error if the service has none enabled.
    void verify_events();
    /// Replays everything since the last restart on this service and on another build of it. Throws
    /// DivergenceError for the first entry whose exception, replies, timers, offered messages or
    /// events differ, because a member with that build would diverge there.
    void verify_outcomes(const ServiceFactory& other);
    [[nodiscard]] const ServiceFactory& factory() const noexcept { return factory_; }

    /// Moves cluster time forward. Each timer fires at its deadline.
    void advance(std::chrono::milliseconds duration);
    [[nodiscard]] std::int64_t time() const noexcept { return point_.time; }

    /// Throws if the service does not implement this version, or a newer one is in force.
    void raise_version(std::int32_t version);

    [[nodiscard]] Snapshot take_snapshot();
    /// Replaces the service with a new instance that loads the snapshot. Sessions, timers and
    /// cluster time also return to the snapshot.
    void restart(const Snapshot& snapshot);
    void restart() { restart(take_snapshot()); }

    /// The current instance, until the next restart or undone command. Throws std::bad_cast for
    /// another type.
    template <typename Service>
    [[nodiscard]] Service& service() {
        return dynamic_cast<Service&>(*service_);
    }

  private:
    void start(const Snapshot* snapshot, std::optional<std::int32_t> version);
    void begin_term(std::int32_t version);
    void on_output(const cluster::ServiceOutput& output);
    void apply(LogEntry entry);
    void rebuild();
    [[nodiscard]] std::unique_ptr<cluster::OfflineHost> make_host(
        std::shared_ptr<cluster::ClusteredService>& instance);
    /// Sends a message of the exactly-once protocol, and returns the response.
    std::string exchange(std::int64_t client, std::string message);
    void run_until(std::int64_t time);
    void carry_out(const cluster::ServiceOutput& request);

    ServiceFactory factory_;
    std::shared_ptr<cluster::ClusteredService> service_;
    std::unique_ptr<cluster::OfflineHost> host_;
    cluster::LogPoint point_{.position = 0, .time = kStartTimeMs};
    std::int64_t next_session_id_ = 1;
    std::int64_t next_term_id_ = 0;
    std::map<std::int64_t, std::int64_t> timers_;
    std::deque<cluster::ServiceOutput> requests_;  // offers and session closes
    std::map<std::int64_t, std::vector<std::string>> replies_;
    std::string* response_ = nullptr;  // during exchange()
    // What the two verify functions replay.
    std::optional<cluster::OfflineSnapshot> origin_;
    std::vector<LogEntry> log_;
    std::set<std::int64_t> undone_;  // the positions of the entries that have been undone
    bool is_rebuilding_ = false;
    // A test may still refer to an instance that an undo has replaced.
    std::vector<std::shared_ptr<cluster::ClusteredService>> replaced_;
};

}  // namespace tern::testkit
