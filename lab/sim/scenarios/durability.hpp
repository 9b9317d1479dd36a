#pragma once
// An archive dies after one single change of its disk, by a kill or by a power failure, and starts
// again: each recording is as it was before the request that was under way or after it, holds what
// was acknowledged, and can be replayed and extended. Then it dies again, as it extends them or
// not.
//
// What it does until then is always the same (lab/sim/actors/archive_script.hpp); the seed draws
// when it dies and how, the sync levels, the checksum and what a power failure leaves.
// every_write_test.cpp goes through all changes in turn. docs/durability.md tells what is promised.

#include "tern/archive/checksum.hpp"
#include "tern/testing/sim/run.hpp"

namespace tern::sim {

struct Death {
    bool is_of_host = false;        ///< the power fails; else the process is killed
    bool is_of_host_again = false;  ///< when it dies for the second time
    int file_sync_level = 0;
    int catalog_file_sync_level = 0;
    archive::Checksum checksum = archive::Checksum::none;
    virtual_world::CrashOptions crash{};
    bool is_extended = true;  ///< between the two; else recordings are only looked at
};

/// Dies after this change of the disk, counted from 1; where there are not so many, it ends well.
/// Returns how many it has seen.
int play_death(Run& run, const Death& death, int last_change);

void play_durability(Run& run);

}  // namespace tern::sim
