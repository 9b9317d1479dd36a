#include "tern/tools/cluster/remote_cluster.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/base/duration.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::tools {

RemoteCluster::RemoteCluster(const ServiceOptions& options)
    : platform_(platform::posix::make_platform()),
      stop_(platform::posix::ShutdownSignal::of_process()),
      setup_(options, platform_),
      aeron_(client::Aeron::connect(setup_.aeron_context(), setup_.platform())) {}

std::int32_t RemoteCluster::consensus_stream_id() const {
    return static_cast<std::int32_t>(setup_.properties().get_int(
        "aeron.cluster.consensus.stream.id", cluster::kConsensusStreamId, INT32_MIN, INT32_MAX));
}

bool RemoteCluster::await(double timeout_s,
                          const std::function<bool(std::int64_t now_ns)>& is_done) {
    const auto idle = platform::make_idle_strategy("backoff");
    const auto end_ns =
        platform_.clock.nano_time() + static_cast<std::int64_t>(timeout_s * kNanosPerSecond);
    while (!is_done(platform_.clock.nano_time())) {
        if (stop_.is_raised() || platform_.clock.nano_time() >= end_ns) return false;
        if (const auto& wake = aeron_->context().wake_driver) wake();
        idle->idle(aeron_->do_work());
    }
    return true;
}

std::vector<cluster::MemberStatus> RemoteCluster::ask_members(double grace_s, double timeout_s) {
    cluster::StatusPoll poll(*aeron_, context(), consensus_stream_id(),
                             platform_.clock.nano_time());
    await(grace_s, [&](std::int64_t now_ns) { return poll.poll(now_ns); });
    await(timeout_s - grace_s,
          [&](std::int64_t now_ns) { return poll.poll(now_ns) || !poll.statuses().empty(); });
    if (stop_.is_raised()) throw Error("interrupted");
    if (!poll.statuses().empty()) return poll.statuses();
    throw TimeoutError(fmt::format(
        "no member at {} has replied within {} s. Check that they are running, and that UDP is "
        "allowed in both directions. Aeron does not reply",
        context().ingress_endpoints, timeout_s));
}

}  // namespace tern::tools
