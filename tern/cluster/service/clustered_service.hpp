#pragma once
// What an application implements, and what it may call: a replicated state machine.
//
// A service sees the cluster's log as a sequence of callbacks that is the same on every member and
// on every replay. Its state must follow from the log alone: no clock but Cluster::time(), no
// randomness, no I/O that decides anything. State = snapshot + log, always.
//
// Thread safety: all callbacks come from the container's one thread, never concurrently; Cluster
// and ClientSession may be used from callbacks only. Spec: chapter 52 CST-5.
//
// What may be called where: sends, timers and session closes are allowed from the callbacks of the
// log (sessions, messages, timers, new term) and refused with an Error from on_start,
// on_role_change, do_background_work and on_terminate, where they would differ between members.
//
// Requests to the cluster (Cluster::schedule_timer, cancel_timer, offer, and ClientSession::close)
// need no retry. While the consensus module is behind they wait in Cluster::idle(), and like it
// they throw AgentTermination when the container must stop. A module that accepts nothing for three
// driver timeouts (30 s by default) stops the container.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "tern/base/bytes.hpp"
#include "tern/base/function_ref.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/service_versions.hpp"
#include "tern/cluster/store/store_place.hpp"

namespace tern::client {
class Aeron;
class ExclusivePublication;
class Header;
class Image;
}  // namespace tern::client

namespace tern::cluster {

/// Result of an offer by a service that is not on the leader: nothing was sent, and that is right.
inline constexpr std::int64_t kMockedOffer = 1;

/// A client as its services see it. Valid until on_session_close returns.
class ClientSession {
  public:
    virtual ~ClientSession() = default;
    [[nodiscard]] virtual std::int64_t id() const = 0;
    [[nodiscard]] virtual std::int32_t response_stream_id() const = 0;
    [[nodiscard]] virtual std::string_view response_channel() const = 0;
    [[nodiscard]] virtual ConstBytes encoded_principal() const = 0;
    [[nodiscard]] virtual bool is_closing() const = 0;

    /// Sends to the client, once; answer() below does what a service should. On the leader: a
    /// position, or the publication's negative result (NOT_CONNECTED and CLOSED mean a lost client:
    /// go on without it; BACK_PRESSURED and ADMIN_ACTION: Cluster::wait_for() and try again).
    /// Elsewhere kMockedOffer.
    virtual std::int64_t offer(ConstBytes message) = 0;
    std::int64_t offer(const TextMessage auto& text) {
        return offer(as_bytes(std::string_view(text)));
    }
    /// As offer, gathering the message from several parts.
    virtual std::int64_t offer(std::span<const ConstBytes> parts) = 0;
    /// Asks the cluster to close the session; harmless when it is closing. Always returns true.
    virtual bool close() = 0;

  private:
    friend class CallDispatcher;
    friend class OfflineHost;

    /// Makes encoded_principal() name the caller behind a gateway for the duration of one call.
    virtual void swap_principal(std::string& /*principal*/) noexcept {}
};

class HeldEffects;
struct ServiceInterfaces;

/// The cluster as a service sees it.
class Cluster {
  public:
    virtual ~Cluster() = default;
    [[nodiscard]] virtual std::int32_t member_id() const = 0;  ///< -1 until the log is joined
    [[nodiscard]] virtual Role role() const = 0;
    [[nodiscard]] virtual std::int64_t log_position() const = 0;
    /// Time of the current log message in time_unit(); the only clock that a service may use.
    /// In a query, it is the leader's current time.
    [[nodiscard]] virtual std::int64_t time() const = 0;
    [[nodiscard]] virtual TimeUnit time_unit() const = 0;
    [[nodiscard]] virtual client::Aeron& aeron() = 0;

    [[nodiscard]] virtual ClientSession* session(std::int64_t id) = 0;  ///< null when unknown
    /// In ascending order of ids.
    virtual void for_each_session(const std::function<void(ClientSession&)>& action) = 0;

    /// Fires on_timer_event(id) once, in log order, at or after `deadline` in time_unit(). An
    /// existing id is moved. Ids are shared by all services of a node; INT64_MAX is neither an id
    /// nor a deadline. This call and cancel_timer() always return true.
    virtual bool schedule_timer(std::int64_t id, std::int64_t deadline) = 0;
    virtual bool cancel_timer(std::int64_t id) = 0;

    /// Appends a message to the log, for all services, with no session. Every member's service
    /// offers the same message; it is appended once. Always returns a positive number.
    virtual std::int64_t offer(ConstBytes message) = 0;
    std::int64_t offer(const TextMessage auto& text) {
        return offer(as_bytes(std::string_view(text)));
    }

    /// To be called in every loop that waits inside a callback: lets the rest of the node work,
    /// notices shutdown. Throws AgentTermination when the container must end.
    virtual void idle(int work_count = 0) = 0;

    /// To be called instead of idle() when a session's client did not have room for a message.
    /// If it returns true, try again: that offer is queued if there is still no room. If it returns
    /// false, the session is closing.
    virtual bool wait_for(ClientSession& /*session*/) {
        idle();
        return true;
    }

    /// The version of the service's behaviour that applies to the current log entry, or that wrote
    /// the snapshot being loaded. Before the first entry of a log it is kNoServiceVersion.
    [[nodiscard]] virtual std::int32_t service_version() const { return 0; }

    /// Throws Error if the current callback may not send messages, schedule timers or emit events.
    virtual void check_may_send() const {}

  private:
    friend class HandlerHost;
    friend class RefusableEffects;
    friend class ServiceStore;
    friend class StateMachine;

    /// During on_start(), it has the state of the instance that the new one replaces, if any.
    [[nodiscard]] virtual const ServiceInterfaces* predecessor() const { return nullptr; }
    /// Whether a StateMachine gets calls without asking for them.
    [[nodiscard]] virtual bool offers_calls() const { return false; }
    [[nodiscard]] virtual StorePlace store_place() const { return {}; }
    /// This member's own clock and log, on which no state may depend. A test's host has neither.
    [[nodiscard]] virtual const platform::Clock* local_clock() const { return nullptr; }
    virtual void log_warning(const std::string& /*line*/) {}
    /// Until the next call with null, what the service sends or requests is only added to
    /// `effects`.
    virtual void hold_effects(HeldEffects* /*effects*/) noexcept {}
    /// Runs a command unless it has been undone, and undoes it if it throws. With `is_harmless`,
    /// the service has changed nothing by then.
    virtual void run_undoably(FunctionRef<void()> command, bool /*is_harmless*/) { command(); }
};

class CallDispatcher;
class EventTable;
class ServiceMetrics;
class ServiceStore;
class ServiceTables;

/// What a service offers besides plain messages. StateMachine fills it in.
struct ServiceInterfaces {
    bool has_calls = false;
    std::function<void(std::string_view caller, ConstBytes request, std::string& reply)> query{};
    /// Returns null while the service's version has no events.
    std::function<const EventTable*()> events{};
    ServiceTables* tables = nullptr;  ///< for Tern's own use
    const ServiceMetrics* metrics = nullptr;
    /// Runs the callback of a log entry other than a message, as one transaction of the store.
    std::function<void(FunctionRef<void()> callback)> transact{};
    /// The same for a timer, which is undone if it fails.
    std::function<void(std::int64_t id, FunctionRef<void()> callback)> run_timer{};
    std::shared_ptr<CallDispatcher> calls{};  ///< for Tern's own use, like the next
    std::shared_ptr<ServiceStore> store{};
    bool is_state_in_store = false;  ///< The service has a store, and saves nothing else.
    bool has_events = false;         ///< It is known before on_start.
    bool reads_only_store = false;   ///< It keeps nothing from one callback to the next either.

    void apply_entry(FunctionRef<void()> callback) const {
        transact ? transact(callback) : callback();
    }
};

/// Sends a message to a client, or queues it if the client is behind. A negative result needs no
/// action: the client is lost.
std::int64_t answer(Cluster& cluster, ClientSession& session, ConstBytes message);
/// The same, of one message made of several parts.
std::int64_t answer(Cluster& cluster, ClientSession& session, std::span<const ConstBytes> parts);

/// A service that is a state and messages only is less to write as a StateMachine
/// (state_machine.hpp). What a service has no use for, it need not override.
class ClusteredService {
  public:
    virtual ~ClusteredService() = default;

    /// Once, before all else. `snapshot` is null on a fresh start; else poll it until the service
    /// has read what on_take_snapshot wrote, idling between. `cluster` outlives the service's use.
    virtual void on_start(Cluster& cluster, client::Image* snapshot) = 0;
    virtual void on_session_open(ClientSession& /*session*/, std::int64_t /*timestamp*/) {}
    virtual void on_session_close(ClientSession& /*session*/, std::int64_t /*timestamp*/,
                                  CloseReason /*reason*/) {}
    /// `session` is null for messages that a service offered to the cluster.
    virtual void on_session_message(ClientSession* session, std::int64_t timestamp,
                                    ConstBytes message, const client::Header& header) = 0;
    virtual void on_timer_event(std::int64_t /*id*/, std::int64_t /*timestamp*/) {}
    /// Offer the whole state to `snapshot`, in as many messages as it takes, idling when it is
    /// back-pressured.
    virtual void on_take_snapshot(client::ExclusivePublication& snapshot) = 0;
    virtual void on_role_change(Role /*new_role*/) {}
    /// Once, after a successful start, when the container ends.
    virtual void on_terminate(Cluster& /*cluster*/) {}

    virtual void on_new_leadership_term_event(
        std::int64_t /*leadership_term_id*/, std::int64_t /*log_position*/,
        std::int64_t /*timestamp*/, std::int64_t /*term_base_log_position*/,
        std::int32_t /*leader_member_id*/, std::int32_t /*log_session_id*/, TimeUnit /*time_unit*/,
        std::int32_t /*app_version*/) {}
    /// Every duty cycle and every idle; returns work done. Not deterministic: touch no state.
    virtual int do_background_work(std::int64_t /*now_ns*/) {
        has_background_work_ = false;
        return 0;
    }
    /// It is true for a service that overrides do_background_work. Its member then sleeps less.
    [[nodiscard]] bool has_background_work() const noexcept { return has_background_work_; }

    /// The versions of its behaviour that this service implements (docs/service-versions.md). It is
    /// called once, before on_start. A service that declares none implements version 0, or the
    /// major number of its container's app_version.
    [[nodiscard]] virtual std::optional<ServiceVersions> implemented_versions() const {
        return std::nullopt;
    }
    /// Return true if equal states always give byte-identical snapshots. A member whose snapshot
    /// differs from a quorum's then restarts from theirs. It is called once, before on_start.
    /// Taking a snapshot must then not change the state, because the leader skips large ones.
    [[nodiscard]] virtual bool canonical_snapshots() const { return false; }
    /// Cluster::service_version() has been raised. This is called in log order, and may change the
    /// state. It is not called for the version with which a log begins.
    virtual void on_service_version_change(std::int32_t /*previous_version*/) {}

    /// Return true if replies, timers or offered messages may differ between members, as with a
    /// local time in them. Only the status of each call and the events are confirmed then.
    [[nodiscard]] virtual bool replies_depend_on_member() const { return false; }
    /// Return true if no command throws after it has changed the state. A failed command then needs
    /// no restart to be undone.
    [[nodiscard]] virtual bool throws_before_changes() const { return false; }
    /// An exception that is not undone, such as one from a plain message, fails only its entry.
    /// Return true to stop the member instead. A lack of memory or another resource always stops
    /// it.
    [[nodiscard]] virtual bool stops_on_exception() const { return false; }

    /// It is called after on_start. A service that wraps another returns that one's result.
    [[nodiscard]] virtual ServiceInterfaces service_interfaces() { return {}; }

  private:
    bool has_background_work_ = true;
};

}  // namespace tern::cluster
