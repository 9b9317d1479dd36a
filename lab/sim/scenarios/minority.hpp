#pragma once
// Faults that stay on a minority for good, while the cluster must go on serving.

#include "lab/sim/scenarios/members_stage.hpp"

namespace tern::sim {

enum class LastingFault : std::uint8_t {
    frozen_host,
    deaf,
    mute,
    ingress_blocked,
    small_mtu,
    slow_disk,
    failing_disk,
    full_disk,
    full_shared_memory,
    deleted_file,
    deleted_directory
};

/// The defaults and the timeouts of `--data`, for disks of a few megabytes.
[[nodiscard]] MembersSpec with_default_timeouts(MembersSpec spec = {});

void inflict(Run& run, MembersStage& stage, MembersStage::Member& member, LastingFault fault);
void heal_lasting_faults(Run& run, MembersStage& stage);
/// The first client is restarted, so that both a new client and an old one must be served.
void expect_prompt_service(Run& run, MembersStage& stage);

void play_minority(Run& run);

}  // namespace tern::sim
