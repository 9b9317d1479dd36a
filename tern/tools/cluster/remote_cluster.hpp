#pragma once
// The connection of `tern status` and `tern admin` to a cluster. Thread safety: none.

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "tern/cluster/tool/status_poll.hpp"
#include "tern/tools/clients/service_client.hpp"

namespace tern::tools {

class RemoteCluster {
  public:
    explicit RemoteCluster(const ServiceOptions& options);

    /// Waits `grace_s` for all members, and up to `timeout_s` for one. Throws if none replies.
    [[nodiscard]] std::vector<cluster::MemberStatus> ask_members(double grace_s, double timeout_s);
    /// Drives the client until `is_done` holds for the current time. Returns false if the timeout
    /// passes or a signal comes first.
    bool await(double timeout_s, const std::function<bool(std::int64_t now_ns)>& is_done);

    [[nodiscard]] const platform::Platform& platform() const { return platform_; }
    [[nodiscard]] client::Aeron& aeron() { return *aeron_; }
    [[nodiscard]] const cluster::ClusterClientContext& context() const { return setup_.context(); }
    [[nodiscard]] std::int32_t consensus_stream_id() const;

  private:
    platform::Platform platform_;
    platform::posix::ShutdownSignal& stop_;
    ClientSetup setup_;
    std::unique_ptr<client::Aeron> aeron_;
};

}  // namespace tern::tools
