#include "tern/cluster/service/handler_host.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/call_dispatcher.hpp"
#include "tern/cluster/service/handler_table.hpp"
#include "tern/cluster/service/scoped_value.hpp"

namespace tern::cluster {

HandlerHost::HandlerHost() : table_(std::make_unique<HandlerTable>()) {}
HandlerHost::~HandlerHost() = default;

void HandlerHost::add(Handler&& handler) { table_->add(std::move(handler)); }

bool HandlerHost::has_handlers() const noexcept { return !table_->is_empty(); }

void HandlerHost::start(Cluster& cluster, CallDispatcher* calls, ServiceMetrics& metrics,
                        std::unique_ptr<DelayedCommands> delayed) {
    cluster_ = &cluster;
    calls_ = calls;
    metrics_ = &metrics;
    delayed_ = std::move(delayed);
    first_timer_ = DelayedCommands::first_timer(cluster.store_place().service_id);
    if (const platform::Clock* const clock = cluster.local_clock()) meter_.emplace(*clock);
}

std::string_view HandlerHost::run_command(ClientSession* sender, const NamedRequest& request) {
    result_.clear();
    if (calls_ != nullptr) calls_->begin_timing();
    run({.caller = sender != nullptr ? as_text(sender->encoded_principal()) : "", .sender = sender},
        request, result_);
    return result_;
}

void HandlerHost::run_query(std::string_view caller, const NamedRequest& request,
                            std::string& reply) {
    if (request.name.empty()) {
        reply = table_->describe(cluster_->service_version());
    } else {
        run({.caller = caller, .is_query = true}, request, reply);
    }
}

/// After an import, the timer may be that of another command with the same id.
std::optional<DelayedCommands::Command> HandlerHost::find_due(std::int64_t id) {
    auto command = delayed_->find(id);
    if (command && command->deadline_ns / nanos_per(cluster_->time_unit()) > cluster_->time())
        command.reset();
    return command;
}

void HandlerHost::forget_delayed(std::int64_t id) {
    if (find_due(id)) delayed_->erase(id);
}

void HandlerHost::run_delayed(std::int64_t id) {
    const auto command = find_due(id);
    if (!command) return;
    result_.clear();
    const auto request = NamedRequest::read(as_bytes(command->request)).value_or(NamedRequest{});
    // Nobody would see a refusal, and the handler is not the one that has said no.
    try {
        check_own_command(request);
    } catch (const Problem& problem) {
        cluster_->log_warning(fmt::format(
            "the delayed command {} was dropped, because it no longer fits a handler: {}", id,
            problem.reply()));
        throw;
    }
    run({.caller = command->caller}, request, result_);
}

void HandlerHost::check_own_command(const NamedRequest& request) const {
    static_cast<void>(
        table_->find(request.name, HandlerTable::Use::own_command, cluster_->service_version())
            .read_arguments(request.arguments));
}

std::optional<std::int64_t> HandlerHost::command_of(std::int64_t timer) const noexcept {
    if (!has_handlers() || timer >> 48 != first_timer_ >> 48) return {};
    const std::int64_t id = timer - first_timer_;
    return id > 0 && id <= DelayedCommands::kMaxId ? id : 0;
}

void HandlerHost::run(const Origin& origin, const NamedRequest& request, std::string& reply) {
    using enum HandlerCounts::Outcome;
    using Use = HandlerTable::Use;
    const Use command = origin.sender != nullptr ? Use::command : Use::own_command;
    const auto& entry = table_->find(request.name, origin.is_query ? Use::query : command,
                                     cluster_->service_version());
    // Followers and replays would count each command again.
    const bool is_measured = meter_ && (origin.is_query || cluster_->role() == Role::leader);
    const auto finish = [&](HandlerCounts::Outcome outcome) {
        delayed_->settle(outcome == ok || planted(Fault::refusal_keeps_delayed_commands));
        if (is_measured) record(origin, request.name, outcome);
    };
    const ScopedValue running(running_, &origin);
    timer_changes_.clear();
    if (is_measured) meter_->begin();
    try {
        nlohmann::json arguments = entry.read_arguments(request.arguments);
        entry.handler.run(arguments, reply);
    } catch (const Problem&) {
        finish(refused);
        throw;
    } catch (const Refusal& refusal) {
        finish(refused);
        throw Problem(422, "refused", refusal.reply());
    } catch (...) {
        finish(failed);
        throw;
    }
    finish(ok);
    if (reply.empty()) reply = "null";
    for (const auto& [id, deadline] : timer_changes_) {
        const std::int64_t timer = first_timer_ + id;
        deadline ? cluster_->schedule_timer(timer, *deadline) : cluster_->cancel_timer(timer);
    }
}

void HandlerHost::record(const Origin& origin, std::string_view name,
                         HandlerCounts::Outcome outcome) {
    const std::int64_t run_ns = meter_->end();
    metrics_->of_handler(name).add(outcome, run_ns / 1'000);
    if (calls_ != nullptr && calls_->wants_timing())
        calls_->set_timing(meter_->queue_ns(calls_->now_ns()), run_ns);
    if (run_ns < kSlowRequestNs) return;
    cluster_->log_warning(fmt::format(
        "the {} {} of caller '{}' has run for {} ms at log position {}{}",
        origin.is_query ? "query" : "command", name, origin.caller, run_ns / kNanosPerMilli,
        cluster_->log_position(), meter_->describe_slowest_sql()));
}

std::string_view HandlerHost::caller() const {
    if (running_ == nullptr) throw Error("only a handler has a caller");
    return running_->caller;
}

void HandlerHost::require_command(std::string_view action) const {
    if (running_ == nullptr || running_->is_query)
        throw Error(fmt::format("only the handler of a command can {} a delayed command", action));
}

std::int64_t HandlerHost::schedule(std::chrono::nanoseconds delay, std::string_view request) {
    require_command("schedule");
    const auto named = NamedRequest::read(as_bytes(request));
    if (!named) throw Error("a delayed command must be a named request");
    try {
        check_own_command(*named);
    } catch (const Problem& problem) {  // It is the service's mistake, and not its caller's.
        throw Error(fmt::format("cannot schedule the command: {}", problem.reply()));
    }
    // It rounds up, so that the command never runs early. INT64_MAX is no deadline.
    const std::int64_t unit_ns = nanos_per(cluster_->time_unit());
    const std::int64_t units = delay.count() > 0 ? ((delay.count() - 1) / unit_ns) + 1 : 0;
    const std::int64_t now = cluster_->time();
    const std::int64_t deadline = now + std::min(units, ((INT64_MAX - 1) / unit_ns) - now);
    const std::int64_t id =
        delayed_->add({std::string(request), std::string(running_->caller), deadline * unit_ns});
    timer_changes_.push_back({id, deadline});
    return id;
}

bool HandlerHost::cancel(std::int64_t id) {
    require_command("cancel");
    if (!delayed_->erase(id)) return false;
    timer_changes_.push_back({id, std::nullopt});
    return true;
}

}  // namespace tern::cluster
