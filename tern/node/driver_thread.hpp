#pragma once
// The thread behind ClientDriver. It runs a private media driver and the conductor of one Aeron
// client. Thread safety: any thread.

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>

#include "tern/node/private_driver.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/posix/doorbell.hpp"

namespace tern::node {

class DriverThread final : private Agent {
  public:
    /// A thread polls for this long after its last work, because waking it would take longer.
    static constexpr std::int64_t kPollingNs = 2 * kNanosPerMilli;
    static constexpr std::int64_t kLongestSleepNs = PrivateDriver::kLongestSleepNs;

    DriverThread(driver::DriverContext driver, client::Context client,
                 const platform::Platform& platform);
    ~DriverThread() override;
    DriverThread(const DriverThread&) = delete;
    DriverThread& operator=(const DriverThread&) = delete;

    [[nodiscard]] client::Aeron& aeron() const { return driver_.aeron(); }
    [[nodiscard]] const platform::Platform& platform() const { return driver_.platform(); }
    /// Changes whenever the driver has done something that a client may be waiting for.
    [[nodiscard]] std::uint64_t news() const { return news_.load(); }
    void await_news(std::uint64_t seen, std::int64_t timeout_ns);
    /// Ends the thread. The memory stays valid for clients that are still open.
    void stop();

  private:
    int do_work() override;
    [[nodiscard]] std::string_view role_name() const override { return "aeron-md-shd"; }
    void announce_news();

    platform::posix::Doorbell doorbell_;
    std::unique_ptr<platform::IdleStrategy> idle_;
    bool may_sleep_;
    PrivateDriver driver_;
    std::int64_t active_ns_ = 0;
    std::atomic<std::uint64_t> news_{0};
    std::atomic<int> sleepers_{0};
    std::mutex mutex_;
    std::condition_variable has_news_;
    platform::AgentRunner runner_{*this, platform::make_idle_strategy("noop"), client::print_error};
};

}  // namespace tern::node
