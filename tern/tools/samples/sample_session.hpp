#pragma once
// What ping, pong, publish and subscribe have in common: a client of a driver that is found or
// embedded, the stop signal, and a way to idle.
//
// Thread safety: one thread.

#include <fmt/format.h>

#include <memory>
#include <string>

#include "tern/client/aeron.hpp"
#include "tern/driver/media_driver.hpp"
#include "tern/node/runtime/driver_network.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/platform.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/tools/samples/sample_options.hpp"

namespace tern::tools {

/// What ping and pong take from a stream at a time.
inline constexpr int kFragmentLimit = 10;

/// Throws ConfigurationError when a message of this length does not fit the publication.
void check_length(std::size_t length, const client::PublicationBase& publication);

class SampleSession {
  public:
    /// Starts the driver if one is to be embedded, else waits up to two seconds for one. Throws
    /// Error that says where it looked and what to do when there is none.
    explicit SampleSession(const SampleOptions& options);
    ~SampleSession();
    SampleSession(const SampleSession&) = delete;
    SampleSession& operator=(const SampleSession&) = delete;

    [[nodiscard]] client::Aeron& aeron() noexcept { return *aeron_; }
    /// Until SIGINT or SIGTERM, until nobody reads what is told, or until the driver is gone.
    [[nodiscard]] bool is_running() const noexcept {
        return !stop_.is_raised() && !aeron_->is_closed();
    }
    /// Throws Error when the client was closed because the driver went.
    void check_driver() const;
    /// Also runs a driver that was embedded without a thread of its own.
    void idle(int work) { idle_->idle(work + invoke()); }
    /// Waits so long. A signal ends it, but not the one that came before.
    void linger(double seconds) {
        const auto duration_ns = static_cast<std::int64_t>(seconds * 1e9);
        const std::int64_t end_ns = now_ns() + duration_ns;
        stop_.lower();
        while (is_invoked_ && !stop_.is_raised() && now_ns() < end_ns) idle(0);
        if (!is_invoked_) stop_.wait(duration_ns);
    }
    [[nodiscard]] std::int64_t now_ns() const noexcept { return platform_.clock.nano_time(); }
    [[nodiscard]] bool has_driver() const noexcept { return driver_ != nullptr; }

    /// A line on stdout. When nobody takes it any more, that is the end, as by a signal.
    template <typename... Arguments>
    void tell(fmt::format_string<Arguments...> format, Arguments&&... arguments) const {
        if (!say(format, std::forward<Arguments>(arguments)...)) stop_.raise();
    }
    /// A line for people, nothing with --json.
    template <typename... Arguments>
    void note(fmt::format_string<Arguments...> format, Arguments&&... arguments) const {
        if (!json_) tell(format, std::forward<Arguments>(arguments)...);
    }
    /// Handlers that note images as they come and go.
    [[nodiscard]] client::ImageHandlers image_notes(std::string channel) const;

  private:
    void start_driver(const std::string& directory);
    int invoke() { return is_invoked_ ? driver_->invoke() + aeron_->do_work() : 0; }
    void await_driver(const std::string& directory);

    platform::Platform platform_;
    platform::posix::ShutdownSignal& stop_;
    bool json_;
    std::unique_ptr<platform::IdleStrategy> idle_;
    std::unique_ptr<node::DriverNetwork> network_;  // of the embedded driver
    std::unique_ptr<driver::MediaDriver> driver_;
    bool is_invoked_ = false;
    std::unique_ptr<client::Aeron> aeron_;  // closed before the driver
};

}  // namespace tern::tools
