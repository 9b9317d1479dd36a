#pragma once
// Runs an agent on its own thread, and lends it to the thread of a scheduler, its host. Messages
// between the agent and the host's tasks then need no wake-up of another thread.
//
// The agent returns to its own thread while its load is high, and whenever the host stops visiting.
// It must not depend on the thread that runs it, and must signal all work through a WakeSet.
//
// Thread safety: start() and close() from one thread, and visit() from one host at a time.

#include <atomic>
#include <cstdint>
#include <mutex>

#include "tern/platform/agent_runner.hpp"
#include "tern/platform/clock.hpp"
#include "tern/platform/posix/doorbell.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform {

class LendingRunner final : private Agent {
  public:
    /// `agent` and whatever `error_handler` refers to must last until close() returns.
    LendingRunner(Agent& agent, const Clock& clock, ErrorHandler error_handler);

    void start() { runner_.start(); }
    /// Closes the agent on its own thread. A host may go on visiting.
    void close();
    /// The host calls this at each of its ticks, and whenever one of its descriptors is readable.
    /// It returns 1 if the agent has more work.
    int visit(bool is_welcome);

  private:
    /// A loan ends this long after the host's last tick.
    static constexpr std::int64_t kLoanNs = 2 * Ticks::kQuietIntervalNs;
    /// The host's tasks get their turn after a duty cycle that ends later than this.
    static constexpr std::int64_t kSliceNs = 200 * kNanosPerMicro;
    /// A slice with this much work has served a batch, which is worth a thread of its own.
    static constexpr int kBatchWork = 32;
    static constexpr std::int64_t kAfterBatchNs = 20 * kNanosPerMilli;
    static constexpr std::int64_t kLoadPeriodNs = 100 * kNanosPerMilli;

    struct Slice {
        std::int64_t end_ns;
        std::int64_t next_ns;  ///< when the next one is due
        bool has_more_work;
    };

    int do_work() override;
    void on_close() override;
    [[nodiscard]] std::string_view role_name() const override { return agent_.role_name(); }
    Slice run_slice();
    void measure_load(std::int64_t begin_ns, std::int64_t end_ns, int work);
    void renew_loan(posix::WakeSet& host, bool is_wanted);

    Agent& agent_;
    const Clock& clock_;
    std::atomic<std::int64_t> loan_end_ns_{INT64_MIN};
    std::atomic<bool> may_lend_{true};

    std::mutex duty_;  // It guards this group.
    AgentInvoker invoker_;
    posix::WakeSet events_{true};
    std::int64_t own_wake_ns_ = INT64_MIN;
    std::int64_t period_begin_ns_ = 0;
    std::int64_t busy_ns_ = 0;
    std::int64_t batch_ns_ = INT64_MIN;  // when it last served one
    bool is_busy_ = false;

    // The host uses these.
    // This is the number of the host's WakeSet during a loan, and otherwise 0.
    std::uint64_t host_number_ = 0;
    std::uint64_t host_polls_ = 0;
    bool has_more_work_ = false;

    // The own thread uses these.
    posix::WakeSet own_wakes_{true};
    bool is_lent_ = false;
    posix::Doorbell bell_;
    AgentRunner runner_;
};

}  // namespace tern::platform
