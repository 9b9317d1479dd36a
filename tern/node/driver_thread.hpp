#pragma once
// The thread behind ClientDriver. It runs a private media driver and the conductor of one Aeron
// client. Thread safety: any thread.

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>

#include "tern/client/aeron.hpp"
#include "tern/driver/media_driver.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/posix/doorbell.hpp"

namespace tern::node {

class DriverThread final : private Agent {
  public:
    /// A thread polls for this long after its last work, because waking it would take longer.
    static constexpr std::int64_t kPollingNs = 2 * kNanosPerMilli;
    /// The interval of a publication's heartbeats.
    static constexpr std::int64_t kLongestSleepNs = 100 * kNanosPerMilli;

    DriverThread(driver::DriverContext driver, client::Context client,
                 const platform::Platform& platform);
    ~DriverThread() override;
    DriverThread(const DriverThread&) = delete;
    DriverThread& operator=(const DriverThread&) = delete;

    [[nodiscard]] client::Aeron& aeron() const { return *aeron_; }
    [[nodiscard]] const platform::Platform& platform() const { return platform_; }
    /// Changes whenever the driver has done something that a client may be waiting for.
    [[nodiscard]] std::uint64_t news() const { return news_.load(); }
    void await_news(std::uint64_t seen, std::int64_t timeout_ns);
    /// Ends the thread. The memory stays valid for clients that are still open.
    void stop();

  private:
    int do_work() override;
    [[nodiscard]] std::string_view role_name() const override { return "aeron-md-shd"; }
    [[nodiscard]] bool has_received_data();
    void announce_news();

    std::unique_ptr<platform::Storage> storage_;
    platform::Platform platform_;
    platform::posix::Doorbell doorbell_;
    std::unique_ptr<platform::IdleStrategy> idle_;
    bool may_sleep_;
    std::unique_ptr<driver::MediaDriver> driver_;
    std::unique_ptr<client::Aeron> aeron_;
    std::int64_t active_ns_ = 0;
    std::int64_t received_bytes_ = 0;

    std::atomic<std::uint64_t> news_{0};
    std::atomic<int> sleepers_{0};
    std::mutex mutex_;
    std::condition_variable has_news_;
    platform::AgentRunner runner_{*this, platform::make_idle_strategy("noop"), client::print_error};
};

}  // namespace tern::node
