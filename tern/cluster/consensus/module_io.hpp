#pragma once
// What a member reads from and writes to: its files, its counters, and its connections. None of it
// is the replica's state, so a part that may only read that state can still use all of this.
//
// ConsensusModule owns it, and ModuleConnection opens the connections.
// Thread safety: the module's thread.

#include <memory>

#include "tern/archive/client/async_archive_client.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/consensus/module_errors.hpp"
#include "tern/cluster/consensus/module_events.hpp"
#include "tern/cluster/consensus/module_files.hpp"
#include "tern/cluster/consensus/peers/member_links.hpp"
#include "tern/cluster/consensus/service_proxy.hpp"
#include "tern/cluster/consensus/toggle_counter.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

struct ModuleIo {
    /// Throws ConfigurationError, and whatever ModuleFiles throws.
    ModuleIo(ConsensusModuleContext context, platform::Platform host);

    const ConsensusModuleContext ctx;
    const platform::Platform platform;
    ModuleErrors errors;
    ModuleEvents events{ctx};
    ModuleFiles files;
    std::shared_ptr<client::Aeron> aeron = ctx.aeron;  ///< It is null until connected.
    ModuleCounters counters;
    ToggleCounter toggle{counters};
    std::unique_ptr<archive::AsyncArchiveClient> archive;
    ServiceProxy services;
    std::unique_ptr<MemberLinks> links;
};

}  // namespace tern::cluster
