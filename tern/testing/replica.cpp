#include "tern/testing/replica.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/base/error.hpp"
#include "tern/cluster/service/event_table.hpp"
#include "tern/cluster/service/refusal.hpp"
#include "tern/testing/descriptions.hpp"

namespace tern::testkit {
namespace {

void deliver_as_caller(cluster::OfflineHost& host, const LogEntry& entry) {
    std::string principal = entry.caller;
    if (!entry.caller.empty()) host.swap_principal(entry.id, principal);
    host.deliver_message(entry.point, entry.id, as_bytes(entry.message));
    // An exception ends the run, so the session needs its principal back only here.
    if (!entry.caller.empty()) host.swap_principal(entry.id, principal);
}

}  // namespace

Outcome Replica::start(const cluster::OfflineSnapshot* snapshot) {
    return observe(snapshot == nullptr ? "starting" : "loading a snapshot", [&] {
        auto instance = options_.service();
        if (instance && instance == service_) {
            throw Error("the service factory must return a new instance each time");
        }
        service_ = std::move(instance);
        host_.emplace(service_,
                      cluster::OfflineHostOptions{
                          .member_id = member_id_,
                          .on_output = [this](const auto& output) { outputs_.push_back(output); },
                          .snapshot_term_length = options_.snapshot_term_length,
                          .is_new_log = true,
                          .store = {.reverses_unordered_rows = reverses_rows_}});
        snapshot == nullptr ? host_->start() : host_->start(*snapshot);
        cursor_ = events_of(*service_, {.sequence = UINT64_MAX}).cursor;
    });
}

Outcome Replica::restart() {
    const cluster::OfflineSnapshot saved = std::move(snapshot_);
    return start(&saved);
}

Outcome Replica::apply(const LogEntry& entry) {
    return observe("applying the entry", [&] { deliver_entry(host_.value(), entry); });
}

Outcome Replica::change_role(cluster::Role role) {
    return observe("running on_role_change", [&] { host_.value().change_role(role); });
}

Outcome Replica::do_background_work(std::int64_t now_ns) {
    return observe("running do_background_work", [&] { host_.value().do_background_work(now_ns); });
}

Outcome Replica::save() {
    return observe("", [] {});
}

std::string Replica::query(std::string_view caller, ConstBytes request) {
    try {
        return host_.value().query({.request = request, .principal = caller}).reply;
    } catch (const cluster::QueryError& error) {
        if (error.status() == cluster::QueryStatus::refused) throw cluster::Refusal(error.reply());
        throw;
    }
}

Outcome events_of(cluster::ClusteredService& service, cluster::EventCursor after) {
    const auto events = service.service_interfaces().events;
    const cluster::EventTable* const table = events ? events() : nullptr;
    if (table == nullptr) return {};
    if (after.sequence < table->oldest().sequence) after = table->oldest();
    std::string batch;
    if (after.sequence < table->newest().sequence) table->read(after, SIZE_MAX, batch);
    return {.events = cluster::decode_events(as_bytes(batch)), .cursor = table->newest()};
}

void deliver_entry(cluster::OfflineHost& host, const LogEntry& entry) {
    switch (entry.kind) {
        case LogEntry::Kind::session_open:
            return host.open_session(entry.point, entry.session);
        case LogEntry::Kind::session_close:
            return host.close_session(entry.point, entry.id, entry.close_reason);
        case LogEntry::Kind::command:
        case LogEntry::Kind::offered_message:
            return deliver_as_caller(host, entry);
        case LogEntry::Kind::timer:
            return host.fire_timer(entry.point, entry.id);
        case LogEntry::Kind::new_term:
            return host.begin_term(entry.point, entry.term);
    }
}

Outcome Replica::observe(std::string_view callback, FunctionRef<void()> step) {
    Outcome outcome;
    try {
        step();
        outcome = events_of(*service_, cursor_);
        cursor_ = outcome.cursor;
        callback = "saving a snapshot";
        snapshot_ = host_.value().take_snapshot();
        if (options_.compare_snapshots) {
            for (const std::string& part : snapshot_.messages) outcome.state += part;
        }
    } catch (const std::exception& error) {
        outcome.error =
            fmt::format("threw {} while {}", quote(error.what(), kMaxQuotedErrorLength), callback);
    }
    outcome.outputs = std::exchange(outputs_, {});
    return outcome;
}

}  // namespace tern::testkit
