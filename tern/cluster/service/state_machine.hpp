#pragma once
// The usual clustered service: its state, and what messages do to it.
//
//     class Visitors final : public StateMachine {
//         void on_message(ClientSession* sender, ConstBytes name) override {
//             answer(sender, fmt::format("Hello {}, you are visitor {}", as_text(name), ++count_));
//         }
//         void save(SnapshotWriter& snapshot) override { snapshot.write(std::to_string(count_)); }
//         void load(ConstBytes record) override {
//             count_ = std::stoll(std::string(as_text(record)));
//         }
//         std::int64_t count_ = 0;
//     };
//     int main(int argc, char** argv) {
//         return run_service(std::make_shared<Visitors>(), argc, argv);
//     }
//
// The state must follow from the messages alone, as clustered_service.hpp says; its other callbacks
// (sessions, timers, roles) can be overridden, too. Scheduling or cancelling a timer, offering a
// message and closing a session need no retry. Thread safety: as there.

#include <chrono>
#include <memory>
#include <optional>
#include <string_view>

#include "tern/cluster/service/clustered_service.hpp"
#include "tern/cluster/service/event_options.hpp"
#include "tern/cluster/service/exactly_once_limits.hpp"
#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/service/service_metrics.hpp"
#include "tern/cluster/service/snapshot_records.hpp"
#include "tern/cluster/store/store.hpp"

namespace tern::cluster {

class CallDispatcher;
class HandlerHost;
class RefusableEffects;
class ServiceStore;
struct Handler;

class StateMachine : public ClusteredService {
  public:
    /// `sender` is null for messages that a service offered to the cluster. It may throw Refusal.
    /// It gets no named requests, and by default refuses everything else.
    virtual void on_message(ClientSession* sender, ConstBytes message);
    /// Writes the whole state, as records of the service's own making.
    virtual void save(SnapshotWriter& snapshot) = 0;
    /// Takes back one record of save(), in order, before the first message.
    virtual void load(ConstBytes record) = 0;
    /// Answers a query on this member alone, between two log entries, so it must change nothing.
    /// `caller` is the client's principal. An exception fails only this query, and a Refusal
    /// refuses it.
    virtual void on_query(std::string_view caller, ConstBytes request, std::string& reply) const;

    void on_start(Cluster& cluster, client::Image* snapshot) override;
    void on_session_message(ClientSession* session, std::int64_t timestamp, ConstBytes message,
                            const client::Header& header) override;
    void on_take_snapshot(client::ExclusivePublication& snapshot) override;

    [[nodiscard]] ServiceInterfaces service_interfaces() override;

    /// Return true if the service has a store, and its callbacks and queries use no cache in
    /// memory. Every member then answers queries. Otherwise only the leader does, because the
    /// others run no callback that would keep a cache current (docs/store.md).
    [[nodiscard]] virtual bool reads_only_store() const { return false; }

  protected:
    /// A service that has a store and returns false here is run only by the leader.
    [[nodiscard]] virtual bool saves_state() const { return true; }

    /// Whether an exception from the running callback would undo it.
    [[nodiscard]] bool is_undoable() const noexcept { return is_undoable_; }

    /// Call it in the constructor to choose limits, or to serve ExactlyOnceClient in any member but
    /// a native one with this service alone. on_message() sees each of its commands once, and the
    /// last answer() to the sender is the reply. Plain clients keep working.
    void enable_exactly_once(const ExactlyOnceLimits& limits = {});
    /// Call it in the constructor to have on_query() called.
    void enable_queries();
    /// Call it in the constructor to use emit(), once for each service version that changes the
    /// options. It implies enable_exactly_once().
    void enable_events(EventOptions options = {});
    /// Call it in the constructor to use store(). `schema` has a script for each service version
    /// from 0 on, which runs once, when the log reaches that version. From the first script that is
    /// not empty, an exception undoes all that its log entry did to the store. It implies
    /// enable_exactly_once().
    void enable_store(std::vector<std::string> schema, SqlLimits limits = SqlLimits::ordinary);

    /// Call it in the constructor for each named command or query (handlers.hpp). It implies
    /// enable_exactly_once() and enable_queries().
    void add_handler(Handler&& handler);
    /// The principal for whom the running handler works. It is empty in a cluster without security.
    [[nodiscard]] std::string_view caller() const;
    /// Runs a named_request() once, after this delay and for the same caller. Returns its id. Only
    /// the handler of a command may call this and the next.
    std::int64_t schedule_command(std::chrono::nanoseconds delay, std::string_view request);
    /// Returns false if that command has already run, or was cancelled before.
    bool cancel_command(std::int64_t id);

    /// The service's SQL database.
    [[nodiscard]] Store& store() const;

    /// Appends an event of up to 64 KiB to the service's stream. It is allowed in the callbacks of
    /// log entries, and does nothing before EventOptions::since_version.
#pragma push_macro("emit")
#undef emit
    void emit(ConstBytes event);
    void emit(std::string_view event) { emit(as_bytes(event)); }
    /// The same for a program that uses Qt, whose macro `emit` would remove the call.
    void emit_event(ConstBytes event) { emit(event); }
    void emit_event(std::string_view event) { emit(event); }
#pragma pop_macro("emit")
    /// Whether the consumers are so far behind that calls are refused.
    [[nodiscard]] bool events_full() const;

    /// Exports a number as the metric aeron_cluster_service_metric, with this name as a label. It
    /// is allowed in every callback, and is not part of the state, so set it in load() too.
    void set_metric(std::string_view name, std::int64_t value) const { metrics_.set(name, value); }

    /// From the first load() on.
    [[nodiscard]] Cluster& cluster() noexcept { return *cluster_; }
    [[nodiscard]] const Cluster& cluster() const noexcept { return *cluster_; }
    /// Queues the response if the client has no room for it, and closes the session of one that
    /// does not read. It does nothing if `receiver` is null.
    void answer(ClientSession* receiver, ConstBytes message);
    void answer(ClientSession* receiver, std::string_view text) {
        answer(receiver, as_bytes(text));
    }

  private:
    void apply_atomically(FunctionRef<void()> entry);
    /// Runs a callback so that a Refusal leaves no effects, whether or not a store holds them.
    void apply_refusably(FunctionRef<void()> callback);
    [[nodiscard]] bool undoes_commands() const;
    void apply_undoably(FunctionRef<void()> command);
    void apply_command(FunctionRef<void()> command, bool is_undoable);
    void apply_timer(std::int64_t id, FunctionRef<void()> callback);
    void apply_delayed(std::int64_t id);
    void route_message(ClientSession* sender, ConstBytes message);
    void route_query(std::string_view caller, ConstBytes request, std::string& reply) const;
    void start_handlers();

    Cluster* cluster_ = nullptr;
    std::shared_ptr<RefusableEffects> refusable_;  // from on_start() on
    std::optional<ExactlyOnceLimits> exactly_once_;
    std::vector<EventOptions> event_options_;
    mutable ServiceMetrics metrics_;
    bool has_queries_ = false;
    bool is_saving_ = false;
    bool is_undoable_ = false;
    std::shared_ptr<CallDispatcher> calls_;  // from on_start() on, with exactly_once_
    std::shared_ptr<HandlerHost> handlers_;  // from on_start() on, or the first add_handler()
    std::vector<std::string> schema_;
    SqlLimits sql_limits_ = SqlLimits::ordinary;
    std::shared_ptr<ServiceStore> store_;  // from on_start() on, with schema_
};

/// A service whose whole state is in its store, so that it needs neither save() nor load().
class StoredStateMachine : public StateMachine {
  public:
    /// See enable_store().
    explicit StoredStateMachine(std::initializer_list<std::string> schema,
                                SqlLimits limits = SqlLimits::ordinary) {
        enable_store(schema, limits);
    }

    void save(SnapshotWriter& /*snapshot*/) final {}
    void load(ConstBytes record) final;
    [[nodiscard]] bool canonical_snapshots() const override { return true; }

  private:
    [[nodiscard]] bool saves_state() const final { return false; }
};

}  // namespace tern::cluster
