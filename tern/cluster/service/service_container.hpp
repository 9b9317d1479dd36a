#pragma once
// The service container: hosts one clustered service, feeds it the committed log, takes and loads
// its snapshots, and closes cleanly (chapter 52).
//
// It is an agent. The constructor opens the mark file and connects the Aeron client unless one was
// given; everything else is a state machine advanced by do_work(), which never waits, so module,
// driver, archive and container may all share one thread. Only the service's own callbacks may
// wait, through Cluster::idle(), which runs context.idle.
//
// Its life: streams and counters -> commit position and recovery state of the module found ->
// snapshot loaded -> service started, acknowledged -> log joined and read, as the module says ->
// terminated at the module's position, or closed.
//
// Closing (CST-8.3, CST-14): on_close() is one sequence in which every step is tried: handlers,
// the service's on_terminate, snapshot under way (its archive session), log subscription, response
// publications, control streams, counters, mark file, own Aeron client. Repeating is harmless.
//
// Errors: the constructor throws and leaves nothing open. A running container counts errors
// (counter 215) and records them in the error log of its mark file; an exception out of a log
// callback is recorded with its log position and session, and the service goes on with the next
// message (CST-5.3). An expected end leaves do_work() as AgentTermination(expected), after the
// termination hook, and is no error.
//
// Thread safety: one thread at a time; status() from that thread; interrupt_after() from any.

#include <cstdint>
#include <memory>
#include <string>

#include "tern/base/agent.hpp"
#include "tern/cluster/service/service_container_context.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

/// How a container ends whose module has told it to, without more of a reason: the module has that.
inline constexpr std::string_view kUnexplainedTermination = "unexpected termination";

/// What a callback of the service is given to end when the container is to be closed.
inline constexpr std::int64_t kCallbackTimeoutNs = 5'000'000'000;

inline constexpr std::int64_t kServiceWatchIntervalNs = 50'000'000;

/// A callback that has not returned within kCallbackTimeoutNs.
struct SlowCallback {
    std::string text;           ///< names it and its log position; empty if there is none
    bool is_new = false;        ///< This is the first report of it.
    bool blocks_close = false;  ///< It has also outlasted interrupt_after() by that time.
    bool is_hung = false;       ///< It is far beyond a store's time limit, so the process must end.
    /// Every kCallbackTimeoutNs, how far the service has got with loading or saving a snapshot.
    std::string progress{};
};

/// What a test or a tool in the same process may want to know.
struct ServiceContainerStatus {
    bool is_active = false;  ///< started and not yet ended
    bool is_joined = false;  ///< reading a log
    bool is_taking_snapshot = false;
    bool is_closed = false;
    Role role = Role::follower;
    std::int64_t log_position = -1;
    std::int64_t error_count = 0;
    std::size_t session_count = 0;
};

class ServiceContainer final : public Agent {
  public:
    ServiceContainer(ServiceContainerContext context, platform::Platform platform);
    ~ServiceContainer() override;  ///< closes
    ServiceContainer(const ServiceContainer&) = delete;
    ServiceContainer& operator=(const ServiceContainer&) = delete;

    int do_work() override;
    /// Gives up a snapshot that is being taken or loaded: for an owner that holds the container
    /// still before it closes it. On the container's thread, or while that stands still; harmless
    /// when repeated.
    void quiesce() noexcept;
    void on_close() override;
    [[nodiscard]] std::string_view role_name() const override;

    /// For whoever is about to close the container: a service that still waits in Cluster::idle()
    /// when the time has passed is thrown out of it, so that its thread can be joined.
    void interrupt_after(std::int64_t timeout_ns) noexcept;

    /// Keeps the container alive during a long callback. Call it from another thread, every
    /// kServiceWatchIntervalNs. run_service(), run_member() and ClusteredNode do that.
    SlowCallback watch();

    /// From now on `handler` receives the exceptions of the service's callbacks, as an Error whose
    /// text names the callback, the log position and the session or timer. Without it, the
    /// context's error_handler receives them as they were thrown. On the container's thread, or
    /// before that starts.
    void set_callback_error_handler(ErrorHandler handler);

    [[nodiscard]] ServiceContainerStatus status() const;
    /// What its mark file says: about once a second the time, and INT64_MAX until its cluster is
    /// there. From any thread, until it is closed.
    [[nodiscard]] std::int64_t last_sign_of_life_ms() const noexcept;

  private:
    class Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace tern::cluster
