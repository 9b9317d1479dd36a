#pragma once
// The limit that this machine sets for any replicated log: three threads with a blocking UDP socket
// and a file each. The leader forwards a command, syncs it, and replies once a follower has synced
// it too. There is no framing, checksum, flow control, election or service.
//
// Thread safety: one thread. Errors: Error, platform::StorageError.

#include <memory>

#include "lab/bench/bench_directory.hpp"
#include "lab/bench/load_client.hpp"
#include "lab/bench/remote_host.hpp"
#include "tern/platform/platform.hpp"

namespace tern::tools::bench {

struct BareLoad {
    /// The client puts up to 60 KiB of commands in a datagram, instead of one command.
    bool is_batching = false;
    /// Another thread exchanges the heartbeats and status messages of these with a local leader.
    int idle_sessions = 0;
    /// Local members do BareCallWork, and write their log directly to new disk blocks.
    bool works_like_calls = false;
    /// With that, they also count one of so many names for each command.
    std::size_t counted_names = 0;
};

/// Starts the members and returns their client, whose destructor stops them.
[[nodiscard]] std::unique_ptr<LoadClient> start_bare_quorum(const BenchDirectory& directory,
                                                            platform::Platform platform,
                                                            RemoteHosts hosts = {},
                                                            BareLoad load = {});

class BareMember;
/// Runs one member until the result is destroyed. `endpoints` are those of the leader, the two
/// followers and the client.
[[nodiscard]] std::shared_ptr<BareMember> start_bare_member(
    std::size_t id, const std::vector<std::string>& endpoints, const BenchDirectory& directory,
    platform::Platform platform, BareLoad load = {});

}  // namespace tern::tools::bench
