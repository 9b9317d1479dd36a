#include "tern/cluster/consensus/stores/store_upkeep.hpp"

namespace tern::cluster {

int StoreUpkeep::poll() {
    if (is_copying_()) {
        pause();
        return 0;
    }
    if (replica_.now_ns() >= next_merge_check_ns_) {
        next_merge_check_ns_ = replica_.now_ns() + replica_.ctx.leader_heartbeat_interval_ns;
        try {
            if (!merge_.poll()) merge_.request(replica_.files.recording_log());
        } catch (const Error& failure) {
            replica_.errors.event(failure.what());
        }
    }
    return scrub_.poll(space_.is_short());
}

void StoreUpkeep::pause() {
    merge_.stop();
    scrub_.reset();
}

}  // namespace tern::cluster
