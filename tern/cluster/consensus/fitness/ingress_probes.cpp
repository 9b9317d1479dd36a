#include "tern/cluster/consensus/fitness/ingress_probes.hpp"

#include <fmt/format.h>

namespace tern::cluster {

ProbeResult IngressProbes::probe(client::Aeron& aeron, const ClusterMember& member,
                                 std::int64_t now_ns) {
    const auto [entry, is_new] = probes_.try_emplace(member.id);
    auto& probe = entry->second;
    try {
        if (is_new) {
            probe.begin_ns = probe.asked_ns = now_ns;
            const auto channel =
                fmt::format("aeron:udp?endpoint={}|term-length=64k|linger=0|alias=probe",
                            member.endpoints.ingress);
            probe.publication.begin(
                aeron, aeron.async_add_exclusive_publication(channel, ctx_.ingress_stream_id));
        }
        const auto* publication = probe.publication.poll();
        if (publication == nullptr) return ProbeResult::unknown;
        probe.asked_ns = now_ns;
        if (publication->is_connected()) return ProbeResult::reached;
    } catch (const Error&) {  // This member's own failure says nothing about the other.
        return ProbeResult::unknown;
    }
    return now_ns - probe.begin_ns < ctx_.leader_heartbeat_timeout_ns ? ProbeResult::unknown
                                                                      : ProbeResult::failed;
}

void IngressProbes::expire(std::int64_t now_ns) {
    std::erase_if(probes_, [&](const auto& entry) {
        return now_ns - entry.second.asked_ns > ctx_.leader_heartbeat_timeout_ns;
    });
}

}  // namespace tern::cluster
