#pragma once
// The media driver: one Aeron directory, its CnC file, and the agents that serve it (DRV-2).
//
//     auto driver = MediaDriver::launch(context, platform);   // clients may connect from here on
//     ...
//     driver->close();                                        // or its destructor
//
// In ThreadingMode::invoker nobody but the caller drives the driver: call invoke() in a loop. A
// client on the same thread must do so while it waits for the driver's answers. The other modes
// run threads of their own.
//
// Thread safety: launch, invoke and close from one thread; the accessors from any.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/base/agent.hpp"
#include "tern/base/peer.hpp"
#include "tern/driver/context.hpp"
#include "tern/memory/counters.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::driver {

class TurnNews;
struct SecurityPolicy;

class MediaDriver {
  public:
    /// Takes over the directory, creates its files and starts the agents. Throws
    /// ConfigurationError when the context cannot work, and Error when another driver is active in
    /// the directory or a file cannot be created; then nothing is left behind but what was there.
    [[nodiscard]] static std::unique_ptr<MediaDriver> launch(
        DriverContext context,
        const platform::Platform& platform = platform::posix::make_platform());

    ~MediaDriver();  ///< closes
    MediaDriver(const MediaDriver&) = delete;
    MediaDriver& operator=(const MediaDriver&) = delete;

    /// One duty cycle of every agent; returns the work done. Only in ThreadingMode::invoker.
    int invoke();
    /// For a member's scheduler: what the latest invoke() has changed for the clients.
    [[nodiscard]] TurnNews news() const noexcept;
    /// For an owner that invokes the driver and waits for its last streams to end: the timer then
    /// has almost no interval.
    void hurry() noexcept;
    /// DriverContext::is_owner_driven: one for each thread there would be. They stay until the
    /// driver is destroyed and do nothing once it is closed; no turn may be under way when close()
    /// begins.
    [[nodiscard]] std::vector<Agent*> agents() const;

    /// Stops the agents, deletes the log buffers, marks the CnC file closed and unmaps it; harmless
    /// when repeated. Clients find out by the heartbeat: close them first.
    void close();

    /// An error of a component that lives with the driver: to the error log, the errors counter and
    /// the handler, as the driver's own. Any thread; not after close().
    void report(const std::exception& error) noexcept;

    [[nodiscard]] const DriverContext& context() const noexcept;
    /// Returns nothing unless the driver has a certificate that its own peers file lists.
    [[nodiscard]] std::optional<PeerIdentity> identity() const;
    /// The certificates and peers that are in force, or null.
    [[nodiscard]] std::shared_ptr<const SecurityPolicy> security_policy() const;
    /// With DriverContext::serves_member: other programs have left no room for a default stream.
    [[nodiscard]] bool lacks_shared_memory() const noexcept;
    [[nodiscard]] const std::string& aeron_directory() const noexcept;
    /// Not after close().
    [[nodiscard]] const memory::CountersReader& counters() const noexcept;
    /// Of another component of this process, into the event log; any thread. Only for components
    /// that context().event_log names.
    void tell_event(std::string_view component, std::string_view event,
                    std::string_view body) noexcept;

  private:
    struct Parts;
    explicit MediaDriver(std::unique_ptr<Parts> parts);
    std::unique_ptr<Parts> parts_;
};

}  // namespace tern::driver
