#pragma once
// Tests whether another member's ingress port answers, by connecting a publication that sends no
// message (CON-28.3). Thread safety: the module's thread.

#include <map>

#include "tern/client/async_resource.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/cluster/consensus/peers/peer_messages.hpp"

namespace tern::cluster {

class IngressProbes {
  public:
    explicit IngressProbes(const ConsensusModuleContext& context) : ctx_(context) {}

    /// Starts a probe of this member unless one is running, and returns its result so far.
    [[nodiscard]] ProbeResult probe(client::Aeron& aeron, const ClusterMember& member,
                                    std::int64_t now_ns);
    /// Ends the probes that nobody has asked about recently.
    void expire(std::int64_t now_ns);
    void close() noexcept { probes_.clear(); }

  private:
    struct Probe {
        client::AsyncResource<client::ExclusivePublication> publication;
        std::int64_t begin_ns = 0;
        std::int64_t asked_ns = 0;
    };

    const ConsensusModuleContext& ctx_;
    std::map<std::int32_t, Probe> probes_;
};

}  // namespace tern::cluster
