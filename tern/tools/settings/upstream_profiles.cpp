#include "tern/tools/settings/upstream_profiles.hpp"

#include <algorithm>
#include <array>

namespace tern::tools {
namespace {

struct UpstreamProfile {
    std::string_view name;
    std::string_view text;
};

constexpr std::array kUpstreamProfiles{
    UpstreamProfile{"aeron-ipc.properties",
                    "aeron.ipc.mtu.length=8k\n"
                    "aeron.threading.mode=SHARED\n"
                    "aeron.shared.idle.strategy=spin\n"},
    UpstreamProfile{"aeron-throughput.properties",
                    "aeron.term.buffer.sparse.file=false\n"
                    "aeron.mtu.length=8k\n"
                    "aeron.ipc.mtu.length=8k\n"
                    "aeron.socket.so_sndbuf=2m\n"
                    "aeron.socket.so_rcvbuf=2m\n"
                    "aeron.rcv.initial.window.length=2m\n"},
    UpstreamProfile{"debug-loss-10.properties",
                    "aeron.SendChannelEndpoint.supplier="
                    "io.aeron.driver.ext.DebugSendChannelEndpointSupplier\n"
                    "aeron.ReceiveChannelEndpoint.supplier="
                    "io.aeron.driver.ext.DebugReceiveChannelEndpointSupplier\n"
                    "aeron.debug.receive.data.loss.rate=0.10\n"
                    "aeron.debug.receive.data.loss.seed=-1\n"},
    UpstreamProfile{"high-stream-count.properties",
                    "aeron.socket.so_sndbuf=2m\n"
                    "aeron.socket.so_rcvbuf=2m\n"
                    "aeron.term.buffer.length=256k\n"
                    "aeron.conductor.idle.strategy=spin\n"
                    "aeron.term.buffer.sparse.file=true\n"},
    UpstreamProfile{"low-latency.properties",
                    "aeron.term.buffer.sparse.file=false\n"
                    "aeron.pre.touch.mapped.memory=true\n"
                    "aeron.socket.so_sndbuf=2m\n"
                    "aeron.socket.so_rcvbuf=2m\n"
                    "aeron.rcv.initial.window.length=2m\n"
                    "aeron.threading.mode=DEDICATED\n"
                    "aeron.sender.idle.strategy=noop\n"
                    "aeron.receiver.idle.strategy=noop\n"
                    "aeron.conductor.idle.strategy=spin\n"},
};

}  // namespace

std::optional<std::string_view> upstream_profile(std::string_view name) {
    const auto* const found = std::ranges::find(kUpstreamProfiles, name, &UpstreamProfile::name);
    if (found == kUpstreamProfiles.end()) return std::nullopt;
    return found->text;
}

}  // namespace tern::tools
