#pragma once
// The embedded media driver of cluster clients. It uses private memory, is shared by the process's
// clients, and sleeps while they are idle. Thread safety: any thread.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "tern/base/properties.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/client/cluster_client_context.hpp"

namespace tern::platform::posix {
class LoopDescriptor;
}

namespace tern::node {

class DriverThread;

class ClientDriver {
  public:
    /// Takes the work done, and the longest time that it may wait. One thread at a time may call
    /// it.
    using Idle = std::function<void(int work_count, std::int64_t limit_ns)>;

    /// Uses the running driver that has the same settings, or starts one. It ignores aeron.dir. The
    /// last user stops the driver, after up to a second in which its last messages are sent.
    ClientDriver(const Properties& properties, const platform::Platform& platform);

    /// The Aeron client that all users share. They need not invoke it, and must not close it.
    [[nodiscard]] client::Aeron& aeron() const;
    /// These two connect another Aeron client, in invoker mode.
    [[nodiscard]] client::Context context() const;
    [[nodiscard]] platform::Platform platform() const;
    /// Runs the driver on the calling thread, or sleeps, until the driver has news.
    [[nodiscard]] Idle make_idle() const;
    /// For an event loop: raises the descriptor once, when the driver next has news.
    void raise_at_news(const std::shared_ptr<platform::posix::LoopDescriptor>& descriptor) const;

  private:
    std::shared_ptr<DriverThread> thread_;
};

/// Returns "address:0", with the address from which this machine reaches the members. Throws Error
/// if it has a route to none of them.
[[nodiscard]] std::string egress_endpoint_for(std::string_view ingress_endpoints,
                                              platform::Network& network);

/// Fills in the channels that are empty: UDP for ingress, and egress_endpoint_for() for egress.
void choose_default_channels(cluster::ClusterClientContext& context, platform::Network& network);

}  // namespace tern::node
