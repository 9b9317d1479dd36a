#include "tern/cluster/service/state_machine.hpp"

#include <utility>

#include "tern/cluster/service/call_dispatcher.hpp"

namespace tern::cluster {

void StateMachine::enable_exactly_once(const ExactlyOnceLimits& limits) {
    if (cluster_ != nullptr) throw Error("call enable_exactly_once() in the service's constructor");
    exactly_once_ = limits;
}

void StateMachine::on_start(Cluster& cluster, client::Image* snapshot) {
    cluster_ = &cluster;
    if (exactly_once_) calls_ = std::make_shared<CallDispatcher>(cluster, *exactly_once_);
    if (snapshot == nullptr) return;
    bool is_first = true;
    bool is_in_table = false;
    read_snapshot(cluster, *snapshot, [&](ConstBytes record) {
        if (std::exchange(is_first, false)) is_in_table = ReplyTable::is_first_record(record);
        if (!is_in_table) {
            load(record);
        } else if (calls_) {
            is_in_table = !calls_->table().load(record);
        } else {
            throw Error(
                "the snapshot has exactly-once clients, so the service must call "
                "enable_exactly_once() in its constructor");
        }
    });
    if (is_in_table) throw Error("the snapshot ends inside its exactly-once table");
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
    if (calls_) calls_->table().save([&](ConstBytes record) { writer.write(record); });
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
