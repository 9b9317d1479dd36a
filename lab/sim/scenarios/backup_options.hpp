#pragma once
// The settings of a backup that copies a simulated cluster.

#include <string>

#include "lab/sim/actors/backup_actor.hpp"
#include "lab/sim/scenarios/members_stage.hpp"
#include "tern/testing/sim/member_options.hpp"

namespace tern::sim {

inline BackupActorOptions backup_options(const std::string& consensus, virtual_world::Host& host) {
    const std::string ip = ip_of(host);
    return {.layout = member_layout(ip),
            .settings = {{"aeron.cluster.members", ""},
                         {"aeron.cluster.consensus.endpoints", consensus},
                         {"aeron.cluster.consensus.channel", "aeron:udp?endpoint=" + ip + ":9003"},
                         {"aeron.cluster.backup.catchup.endpoint", ip + ":0"},
                         {"aeron.cluster.backup.interval", "1s"},
                         {"aeron.cluster.backup.cool.down.interval", "1s"},
                         {"aeron.cluster.backup.response.timeout", "500ms"},
                         {"aeron.archive.segment.file.length", "64k"},
                         {"aeron.dir.delete.on.shutdown", "true"}}};
}

inline BackupActorOptions backup_options(MembersStage& stage, virtual_world::Host& host) {
    std::string consensus;
    for (const auto& member : stage.members()) {
        consensus += (consensus.empty() ? "" : ",") + member.node->layout().host + ":9003";
    }
    return backup_options(consensus, host);
}

}  // namespace tern::sim
