#pragma once
// Runs the agents of a media driver or an archive on a scheduler, which their clients wake. It
// keeps the promises of agent_runner.hpp, and closes the agents in their order.
//
// Thread safety: any thread but the agents' own.

#include <memory>
#include <optional>
#include <vector>

#include "tern/platform/agent_runner.hpp"
#include "tern/platform/scheduler.hpp"

namespace tern::platform {

class ScheduledAgents final : private Agent {
  public:
    struct Part {
        Agent* agent;
        ThreadPlace place;
    };

    /// Starts the thread of the first part. The others share it, except under load.
    ScheduledAgents(const std::vector<Part>& parts, Scheduler::Clients clients, const Clock& clock,
                    const ErrorHandler& error_handler);
    ~ScheduledAgents() override { close(); }
    ScheduledAgents(const ScheduledAgents&) = delete;
    ScheduledAgents& operator=(const ScheduledAgents&) = delete;

    void close();

  private:
    void on_start() override;
    int do_work() override;
    void on_close() override;
    [[nodiscard]] std::string_view role_name() const override { return first_.role_name(); }

    const Agent& first_;
    std::vector<std::unique_ptr<AgentInvoker>> invokers_;
    std::optional<Scheduler> scheduler_;
    AgentRunner runner_;
};

}  // namespace tern::platform
