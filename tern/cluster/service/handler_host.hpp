#pragma once
// Runs the handlers of one StateMachine: for a call, for a query, and when a delayed command is
// due. Spec: chapter 59.
//
// Thread safety: none; the service's thread.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/client/named_request.hpp"
#include "tern/cluster/service/delayed_commands.hpp"
#include "tern/cluster/service/request_meter.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::cluster {

class HandlerTable;

class HandlerHost {
  public:
    HandlerHost();
    ~HandlerHost();
    HandlerHost(const HandlerHost&) = delete;
    HandlerHost& operator=(const HandlerHost&) = delete;

    /// Throws ConfigurationError.
    void add(Handler&& handler);
    [[nodiscard]] bool has_handlers() const noexcept;
    /// `calls` may be null. The referents must outlive the host.
    void start(Cluster& cluster, CallDispatcher* calls, ServiceMetrics& metrics,
               std::unique_ptr<DelayedCommands> delayed);

    // The handler's exceptions pass, but each Refusal has become a Problem.
    /// `sender` is null for a command from the service. The result is valid until the next call.
    std::string_view run_command(ClientSession* sender, const NamedRequest& request);
    void run_query(std::string_view caller, const NamedRequest& request, std::string& reply);
    // These two do nothing unless the command exists and is due.
    void run_delayed(std::int64_t id);
    void forget_delayed(std::int64_t id);

    /// Returns the id of the delayed command that a timer belongs to, or 0 for another service's.
    [[nodiscard]] std::optional<std::int64_t> command_of(std::int64_t timer) const noexcept;
    [[nodiscard]] DelayedCommands& delayed() noexcept { return *delayed_; }

    // For the running handler. The first three throw Error outside one.
    [[nodiscard]] std::string_view caller() const;
    std::int64_t schedule(std::chrono::nanoseconds delay, std::string_view request);
    bool cancel(std::int64_t id);
    [[nodiscard]] Store& timed(Store& store) noexcept {
        return meter_ ? meter_->timed(store) : store;
    }

  private:
    struct Origin {
        std::string_view caller;
        bool is_query = false;
        ClientSession* sender = nullptr;
    };
    struct TimerChange {
        std::int64_t id;
        std::optional<std::int64_t> deadline;  ///< Without it, the timer is cancelled.
    };

    [[nodiscard]] std::optional<DelayedCommands::Command> find_due(std::int64_t id);
    void run(const Origin& origin, const NamedRequest& request, std::string& reply);
    void record(const Origin& origin, std::string_view name, HandlerCounts::Outcome outcome);
    /// Throws Problem unless a handler would accept the request from the service itself.
    void check_own_command(const NamedRequest& request) const;
    void require_command(std::string_view action) const;

    std::unique_ptr<HandlerTable> table_;
    std::unique_ptr<DelayedCommands> delayed_;
    std::optional<RequestMeter> meter_;  // It exists only in a member.
    Cluster* cluster_ = nullptr;
    CallDispatcher* calls_ = nullptr;
    ServiceMetrics* metrics_ = nullptr;
    std::int64_t first_timer_ = 0;
    const Origin* running_ = nullptr;
    std::vector<TimerChange> timer_changes_;  // They wait until the handler has returned.
    std::string result_;
};

}  // namespace tern::cluster
