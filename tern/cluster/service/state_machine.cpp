#include "tern/cluster/service/state_machine.hpp"

#include <utility>

#include "tern/cluster/service/call_dispatcher.hpp"
#include "tern/cluster/service/scoped_value.hpp"

namespace tern::cluster {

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

void StateMachine::on_query(std::string_view /*caller*/, ConstBytes /*request*/,
                            std::string& /*reply*/) const {
    throw Error("the service has called enable_queries(), but does not override on_query() const");
}

ServiceInterfaces StateMachine::service_interfaces() {
    ServiceInterfaces interfaces{.has_calls = calls_ != nullptr, .metrics = &metrics_};
    if (calls_) interfaces.tables = &calls_->tables();
    if (has_queries_) interfaces.query = std::bind_front(&StateMachine::on_query, this);
    if (calls_ && !event_options_.empty()) interfaces.events = [this] { return calls_->events(); };
    return interfaces;
}

void StateMachine::emit(ConstBytes event) {
    if (event_options_.empty())
        throw Error("emit() needs enable_events() in the service's constructor");
    if (!calls_ || is_saving_)
        throw Error("emit() is allowed only in the callbacks of log entries");
    cluster_->check_may_send();
    auto* const table = calls_->events();
    if (table == nullptr) return;
    table->append(event, cluster_->log_position(), calls_->now_ns());
    calls_->tables().outcomes().add_status(table->newest().checksum);
}

bool StateMachine::events_full() const { return calls_ && calls_->are_events_full(); }

void StateMachine::on_start(Cluster& cluster, client::Image* snapshot) {
    cluster_ = &cluster;
    if (exactly_once_)
        calls_ = std::make_shared<CallDispatcher>(cluster, *exactly_once_, true, event_options_);
    if (snapshot == nullptr) return;
    const std::int32_t version = cluster.service_version();
    bool is_first = true;
    read_snapshot(cluster, *snapshot, [&](ConstBytes record) {
        if (std::exchange(is_first, false) && !calls_ && ReplyTable::is_first_record(record)) {
            throw Error(
                "the snapshot has exactly-once clients or events, so the service must call "
                "enable_exactly_once() or enable_events() in its constructor");
        }
        if (!calls_ || !calls_->tables().load(version, record)) load(record);
    });
    if (calls_) calls_->tables().finish_loading(version);
}

void StateMachine::on_session_message(ClientSession* session, std::int64_t /*timestamp*/,
                                      ConstBytes message, const client::Header& /*header*/) {
    if (calls_) {
        calls_->dispatch(
            session, message, [&](ConstBytes command) { on_message(session, command); },
            stops_on_exception());
    } else {
        on_message(session, message);
    }
}

void StateMachine::on_take_snapshot(client::ExclusivePublication& snapshot) {
    SnapshotWriter writer(*cluster_, snapshot);
    if (calls_)
        calls_->tables().save(cluster_->service_version(),
                              [&](ConstBytes record) { writer.write(record); });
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
