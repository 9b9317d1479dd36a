#pragma once
// An agent that shares a thread with others, and has one of its own while it would take much of
// their time. While it has little to do that costs a look at the clock after work.
//
// The agent must be one that can run beside the others. It runs on one thread at a time, and what
// it did on one is seen on the next.
//
// Thread safety: all calls from the shared thread.

#include <cstdint>
#include <optional>
#include <string>

#include "tern/base/agent.hpp"
#include "tern/base/duration.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/clock.hpp"

namespace tern::platform {

class BorrowedThread final : public Agent {
  public:
    static constexpr std::int64_t kPeriodNs = 10 * kNanosPerMilli;  ///< over which a share is taken
    static constexpr double kLeavesAbove = 1.0 / 4;                 ///< of the time
    static constexpr double kReturnsBelow = 1.0 / 16;

    /// `busy_ns`: how long the agent has worked in all; it adds to that in do_work(). Where no
    /// thread is to be had `error_handler` hears of it once, and the agent stays.
    BorrowedThread(Agent& agent, const std::int64_t& busy_ns, Clock& clock, std::string thread_name,
                   ErrorHandler error_handler);

    void on_start() override { agent_.on_start(); }
    int do_work() override;
    /// Waits for the agent's duty cycle to end, and closes it on this thread.
    void on_close() override;
    [[nodiscard]] std::string_view role_name() const override { return agent_.role_name(); }

  private:
    /// What the borrowed thread runs.
    class Away final : public Agent {
      public:
        explicit Away(BorrowedThread& home) : home_(home) {}
        int do_work() override;
        [[nodiscard]] std::string_view role_name() const override { return home_.thread_name_; }

      private:
        BorrowedThread& home_;
    };

    /// Of the period that has just ended; nullopt while it lasts.
    std::optional<double> take_share();
    void leave();

    Agent& agent_;
    const std::int64_t& busy_ns_;
    Clock& clock_;
    std::string thread_name_;
    ErrorHandler error_handler_;
    bool may_leave_ = true;
    // When the period began; of the thread that runs the agent.
    std::int64_t begin_ns_;
    std::int64_t begin_busy_ns_;
    Away away_{*this};
    std::optional<AgentRunner> runner_;  // last: its thread ends before the rest
};

}  // namespace tern::platform
