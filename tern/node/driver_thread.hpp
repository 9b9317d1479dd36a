#pragma once
// Runs a private media driver and the conductor of one Aeron client, for ClientDriver.
//
// A caller that waits for a reply runs the driver itself, and sleeps on its sockets, so that a call
// crosses no other thread. The driver's own thread does the work while no caller waits.
//
// Thread safety: any thread.

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <set>

#include "tern/node/private_driver.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/posix/doorbell.hpp"
#include "tern/platform/posix/loop_descriptor.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::node {

class DriverThread final : private Agent {
  public:
    DriverThread(driver::DriverContext driver, client::Context client,
                 const platform::Platform& platform);
    ~DriverThread() override;
    DriverThread(const DriverThread&) = delete;
    DriverThread& operator=(const DriverThread&) = delete;

    [[nodiscard]] client::Aeron& aeron() const { return driver_.aeron(); }
    [[nodiscard]] const platform::Platform& platform() const { return driver_.platform(); }
    /// Changes whenever the driver has done something that a client may be waiting for.
    [[nodiscard]] std::uint64_t news() const { return news_.load(); }
    /// It may return early, so that the caller can check its own timeouts.
    void await_news(std::uint64_t seen, std::int64_t timeout_ns);
    void raise_at_news(const std::shared_ptr<platform::posix::LoopDescriptor>& descriptor);
    /// Ends the thread. The memory stays valid for clients that are still open.
    void stop();

  private:
    /// The thread polls for this long after its last work, because its clients then do not wait in
    /// await_news(), and may commit a message without a signal.
    static constexpr std::int64_t kPollingNs = 2 * kNanosPerMilli;

    /// With an explicit idle strategy, a caller yields this often before it sleeps.
    static constexpr int kMaxYields = 100;

    struct Cycle {
        int work = 0;
        bool is_active = false;  ///< Data has arrived, or a client has written some.
        std::int64_t now_ns = 0;
        std::int64_t next_ns = 0;  ///< when the next one is due
    };

    client::Context with_hooks(client::Context client);
    int do_work() override;
    [[nodiscard]] std::string_view role_name() const override { return "aeron-md-shd"; }
    Cycle run_cycle(bool has_written, bool reads_sockets);
    void attend(std::uint64_t seen, std::int64_t timeout_ns);
    void flush();
    void announce_news();

    std::unique_ptr<platform::IdleStrategy> idle_;
    const bool may_sleep_;

    // The driver's thread parks on one set and the attending caller on the other. Both contain
    // sockets_, which is muted in the first while there is such a caller.
    platform::posix::WakeSet own_wakes_;
    platform::posix::WakeSet caller_wakes_;
    platform::posix::Doorbell own_bell_;
    platform::posix::Doorbell caller_bell_;
    std::atomic<bool> is_attended_{false};
    std::atomic<bool> may_flush_{false};
    std::atomic<std::int64_t> polling_end_ns_{0};

    std::mutex duty_;  // It guards the next four members.
    platform::posix::WakeSet sockets_{may_sleep_};
    PrivateDriver driver_;
    std::int64_t own_wake_ns_ = INT64_MIN;
    bool is_stopped_ = false;

    std::atomic<std::uint64_t> news_{0};
    std::atomic<int> sleepers_{0};
    std::mutex mutex_;
    std::condition_variable has_news_;
    std::set<std::weak_ptr<platform::posix::LoopDescriptor>, std::owner_less<>>
        loops_;  // They count as sleepers.
    platform::AgentRunner runner_{*this, platform::make_idle_strategy("noop"), client::print_error};
};

}  // namespace tern::node
