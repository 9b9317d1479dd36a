#pragma once
// A replay of the log would keep three terms in memory, which is more than a member with a store
// may add to its cache. Other members keep them, because reusing the pages is faster.

#include <string>

#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/cluster/store/checkpoint/store_directory.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

/// Adds `lean=true` to a channel on which a member with a store replays its log (DRV-12.6).
[[nodiscard]] inline std::string lean_replay_channel(const std::string& channel,
                                                     const ConsensusModuleContext& context,
                                                     platform::Storage& storage) {
    if (!context.has_lean_sessions ||
        !StoreDirectory::any_exists(storage, context.cluster_directory))
        return channel;
    return wire::ChannelUri::parse(channel).put_bool(wire::uri_key::kLean, true).to_string();
}

}  // namespace tern::cluster
