#include "tern/platform/scheduled_agents.hpp"

#include <utility>

namespace tern::platform {

ScheduledAgents::ScheduledAgents(const std::vector<Part>& parts, Scheduler::Clients clients,
                                 const Clock& clock, const ErrorHandler& error_handler)
    : first_(*parts.front().agent), runner_(*this, make_idle_strategy("noop"), error_handler) {
    Scheduler::Options options{
        .tasks = {}, .order = {}, .error_handler = error_handler, .clients = std::move(clients)};
    for (auto [agent, place] : parts) {
        AgentInvoker& invoker =
            *invokers_.emplace_back(std::make_unique<AgentInvoker>(*agent, error_handler));
        Task task{.work = [&invoker] { return invoker.invoke(); }};
        if (agent != &first_) {
            if (place.name.empty()) place.name = agent->role_name();
            task.place = std::move(place);
            options.spreading = Scheduler::Spreading::under_load;
        }
        options.order.push_back(options.tasks.size());
        options.tasks.push_back(std::move(task));
    }
    scheduler_.emplace(std::move(options), clock);
    runner_.start(parts.front().place);
}

void ScheduledAgents::close() {
    runner_.request_stop();
    if (scheduler_) scheduler_->wake();
    runner_.close();
}

void ScheduledAgents::on_start() {
    for (const auto& invoker : invokers_) invoker->start();
}

/// Agents on different threads pass work to each other without a signal.
int ScheduledAgents::do_work() {
    scheduler_->set_polling(scheduler_->is_spread());
    return scheduler_->run();
}

void ScheduledAgents::on_close() {
    scheduler_->stop_spreading();
    for (const auto& invoker : invokers_) scheduler_->run_as_task([&] { invoker->close(); });
    scheduler_->stop_spreading();
}

}  // namespace tern::platform
