#include "tern/cluster/service/state_machine.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/cluster/service/call_dispatcher.hpp"
#include "tern/cluster/service/handler_host.hpp"
#include "tern/cluster/service/refusable_effects.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/service/service_store.hpp"

namespace tern::cluster {
namespace {

HandlerHost& started(const std::shared_ptr<HandlerHost>& handlers) {
    if (!handlers) throw Error("the service has not started yet");
    return *handlers;
}

Problem unnamed_request() {
    return {400, "invalid", "the service takes only requests that name a handler"};
}

}  // namespace

void StateMachine::enable_exactly_once(const ExactlyOnceLimits& limits) {
    if (cluster_ != nullptr) throw Error("call enable_exactly_once() in the service's constructor");
    exactly_once_ = limits;
}

void StateMachine::enable_queries() {
    if (cluster_ != nullptr) throw Error("call enable_queries() in the service's constructor");
    has_queries_ = true;
}

void StateMachine::enable_events(EventOptions options) {
    if (cluster_ != nullptr) throw Error("call enable_events() in the service's constructor");
    if (!exactly_once_) enable_exactly_once();
    event_options_.push_back(std::move(options));
}

void StateMachine::enable_store(std::vector<std::string> schema, SqlLimits limits) {
    if (cluster_ != nullptr) throw Error("call enable_store() in the service's constructor");
    if (std::ranges::all_of(schema, &std::string::empty))
        throw Error("the store's schema needs at least one step that is not empty");
    if (!exactly_once_) enable_exactly_once();
    schema_ = std::move(schema);
    sql_limits_ = limits;
}

void StateMachine::add_handler(Handler&& handler) {
    if (cluster_ != nullptr) throw Error("call add_handler() in the service's constructor");
    if (!exactly_once_) enable_exactly_once();
    has_queries_ = true;
    if (!handlers_) handlers_ = std::make_shared<HandlerHost>();
    handlers_->add(std::move(handler));
}

std::string_view StateMachine::caller() const { return started(handlers_).caller(); }

std::int64_t StateMachine::schedule_command(std::chrono::nanoseconds delay,
                                            std::string_view request) {
    return started(handlers_).schedule(delay, request);
}

bool StateMachine::cancel_command(std::int64_t id) { return started(handlers_).cancel(id); }

Store& StateMachine::store() const {
    if (store_) return handlers_->timed(store_->store());
    throw Error(schema_.empty() ? "the service has no store, because it declares no schema"
                                : "the store cannot be used before the service has started");
}

void StateMachine::apply_atomically(FunctionRef<void()> entry) {
    store_->apply(entry, [this](ConstBytes event) { emit(event); });
}

void StateMachine::apply_refusably(FunctionRef<void()> callback) {
    if (!refusable_ || (store_ && store_->held_effects() != nullptr)) return callback();
    refusable_->apply(
        callback, [this](ConstBytes event) { emit(event); }, is_undoable_);
}

/// A store that holds the whole state undoes a command by itself.
bool StateMachine::undoes_commands() const {
    return calls_->tables().undoes_commands() && (!store_ || saves_state());
}

void StateMachine::apply_undoably(FunctionRef<void()> command) {
    const ScopedValue undoable(is_undoable_, true);
    cluster_->run_undoably(command, throws_before_changes());
}

void StateMachine::apply_command(FunctionRef<void()> command, bool is_undoable) {
    const auto apply = [&] { apply_refusably(command); };
    const auto transact = [&] { store_ ? apply_atomically(apply) : apply(); };
    is_undoable ? apply_undoably(transact) : transact();
}

void StateMachine::apply_timer(std::int64_t id, FunctionRef<void()> callback) {
    if (const auto command = handlers_->command_of(id)) return apply_delayed(*command);
    if (!undoes_commands()) return store_ ? apply_atomically(callback) : callback();
    apply_command(callback, true);
}

/// The command is forgotten in a second transaction, because a refusal or a failure undoes the
/// first.
void StateMachine::apply_delayed(std::int64_t id) {
    if (id == 0) return;
    const auto forget = [&] {
        const auto erase = [&] { handlers_->forget_delayed(id); };
        store_ && !saves_state() ? apply_atomically(erase) : erase();
        handlers_->delayed().settle(true);
    };
    try {
        apply_command([&] { handlers_->run_delayed(id); }, undoes_commands());
    } catch (const Refusal&) {  // NOLINT(bugprone-empty-catch): Nobody waits for the reply.
    } catch (const AgentTermination&) {
        throw;
    } catch (...) {
        if (!is_resource_failure(std::current_exception())) forget();
        throw;
    }
    forget();
}

void StateMachine::route_message(ClientSession* sender, ConstBytes message) {
    const auto request = NamedRequest::read(message);
    request ? answer(sender, started(handlers_).run_command(sender, *request))
            : on_message(sender, message);
}

void StateMachine::route_query(std::string_view caller, ConstBytes request,
                               std::string& reply) const {
    const auto named = NamedRequest::read(request);
    named ? started(handlers_).run_query(caller, *named, reply) : on_query(caller, request, reply);
}

void StateMachine::on_message(ClientSession* /*sender*/, ConstBytes /*message*/) {
    throw unnamed_request();
}

void StoredStateMachine::load(ConstBytes /*record*/) {
    throw Error(
        "the snapshot has state outside the store. Derive the service from StateMachine, call "
        "enable_store(), and implement load()");
}

void StateMachine::on_query(std::string_view /*caller*/, ConstBytes /*request*/,
                            std::string& /*reply*/) const {
    if (handlers_ && handlers_->has_handlers()) throw unnamed_request();
    throw Error("the service has called enable_queries(), but does not override on_query() const");
}

ServiceInterfaces StateMachine::service_interfaces() {
    ServiceInterfaces interfaces{.has_calls = calls_ != nullptr, .metrics = &metrics_};
    interfaces.has_events = !event_options_.empty();
    if (calls_) interfaces.tables = &calls_->tables();
    if (calls_) interfaces.run_timer = std::bind_front(&StateMachine::apply_timer, this);
    if (has_queries_) interfaces.query = std::bind_front(&StateMachine::route_query, this);
    if (calls_ && !event_options_.empty()) interfaces.events = [this] { return calls_->events(); };
    if (!store_) return interfaces;
    interfaces.transact = std::bind_front(&StateMachine::apply_atomically, this);
    interfaces.calls = calls_;
    interfaces.store = store_;
    interfaces.is_state_in_store = !saves_state();
    interfaces.reads_only_store = reads_only_store();
    if (has_queries_) {
        interfaces.query = [this](std::string_view caller, ConstBytes request, std::string& reply) {
            store_->query([&] { route_query(caller, request, reply); });
        };
    }
    return interfaces;
}

void StateMachine::emit(ConstBytes event) {
    if (event_options_.empty())
        throw Error("emit() needs enable_events() in the service's constructor");
    if (!calls_ || is_saving_)
        throw Error("emit() is allowed only in the callbacks of log entries");
    cluster_->check_may_send();
    auto* const table = calls_->events();
    if (table == nullptr || refusable_->hold_event(event)) return;
    if (HeldEffects* const held = store_ ? store_->held_effects() : nullptr) {
        EventTable::check_length(event);
        return held->add({HeldEffects::Kind::event}, {&event, 1});
    }
    table->append(event, cluster_->log_position(), calls_->now_ns());
    calls_->tables().outcomes().add_status(table->newest().checksum);
}

bool StateMachine::events_full() const {
    if (!calls_) return false;
    const auto held = refusable_->event_lengths();
    return held.empty() ? calls_->are_events_full() : calls_->events()->is_full_after(held);
}

void StateMachine::start_handlers() {
    const bool is_state_in_store = !schema_.empty() && !saves_state();
    handlers_->start(*cluster_, calls_.get(), metrics_,
                     is_state_in_store
                         ? DelayedCommands::in_store([this]() -> Store& { return store_->store(); })
                         : DelayedCommands::in_memory());
}

void StateMachine::on_start(Cluster& cluster, client::Image* snapshot) {
    cluster_ = &cluster;
    refusable_ = std::make_shared<RefusableEffects>(cluster);
    if (!handlers_ || !handlers_->has_handlers()) handlers_ = std::make_shared<HandlerHost>();
    if (const ServiceInterfaces* const predecessor = cluster.predecessor()) {
        calls_ = predecessor->calls;
        store_ = predecessor->store;
        return start_handlers();
    }
    if (exactly_once_ || cluster.offers_calls()) {
        calls_ = std::make_shared<CallDispatcher>(
            cluster, exactly_once_.value_or(ExactlyOnceLimits{}), event_options_);
        if (!exactly_once_) calls_->tables().make_dormant();
        if (replies_depend_on_member()) calls_->tables().outcomes().ignore_details();
    }
    if (!schema_.empty()) {
        const std::int32_t last_step = static_cast<std::int32_t>(schema_.size()) - 1;
        if (last_step > implemented_versions().value_or(ServiceVersions{}).newest) {
            throw Error(
                fmt::format("the schema has a step for service version {0}, so the service must "
                            "declare that it "
                            "implements version {0}",
                            last_step));
        }
        store_ = std::make_shared<ServiceStore>(cluster, schema_, sql_limits_, *calls_);
    }
    start_handlers();
    if (snapshot == nullptr) return;
    const std::int32_t version = cluster.service_version();
    bool is_first = true;
    bool has_own_records = false;
    read_snapshot(cluster, *snapshot, [&](ConstBytes record) {
        if (std::exchange(is_first, false) && !calls_ && ReplyTable::is_first_record(record)) {
            throw Error(
                "the snapshot has exactly-once clients or events, so the service must call "
                "enable_exactly_once() or enable_events() in its constructor");
        }
        if (calls_ && calls_->tables().load(version, record)) return;
        if (!has_own_records && store_ && store_->load(record)) return;
        if (!has_own_records && handlers_->delayed().load(record)) return;
        if (!std::exchange(has_own_records, true) && StoreHeader::begins(record))
            throw Error("the snapshot has a store, so the service must declare its schema");
        load(record);
    });
    if (calls_) calls_->tables().finish_loading(version);
    if (store_) store_->finish_loading();
}

void StateMachine::on_session_message(ClientSession* session, std::int64_t /*timestamp*/,
                                      ConstBytes message, const client::Header& /*header*/) {
    if (calls_ && !calls_->tables().is_dormant()) {
        const bool undoes = undoes_commands();
        const auto apply = [&](ConstBytes command) {
            if (store_ && calls_->is_import()) return store_->import_part(command);
            // A client's plain message keeps Aeron's behaviour.
            const bool is_plain = session != nullptr && !calls_->is_in_call();
            apply_command([&] { route_message(session, command); }, undoes && !is_plain);
        };
        calls_->dispatch(session, message, apply,
                         !undoes && stops_on_exception() && !(store_ && store_->is_replicating()));
        return;
    }
    try {
        apply_refusably([&] { route_message(session, message); });
    } catch (const Refusal& refusal) {
        answer(session, refusal.reply());
    }
}

void StateMachine::on_take_snapshot(client::ExclusivePublication& snapshot) {
    SnapshotWriter writer(*cluster_, snapshot);
    if (calls_)
        calls_->tables().save(cluster_->service_version(),
                              [&](ConstBytes record) { writer.write(record); });
    if (store_) store_->save([&](ConstBytes record) { writer.write(record); });
    handlers_->delayed().save([&](ConstBytes record) { writer.write(record); });
    const ScopedValue saving(is_saving_, true);
    save(writer);
    writer.finish();
}

void StateMachine::answer(ClientSession* receiver, ConstBytes message) {
    if (receiver == nullptr) return;
    if (calls_) {
        calls_->answer(*receiver, message);
    } else {
        cluster::answer(*cluster_, *receiver, message);
    }
}

}  // namespace tern::cluster
