#include "tern/cluster/consensus/stores/store_upkeep.hpp"

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"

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

void StoreUpkeep::yield_to_snapshot(std::int64_t begin_ns) {
    // A snapshot that takes longer may be waiting for the space that the merge frees.
    constexpr std::int64_t kLongestHoldNs = kNanosPerSecond;
    constexpr std::int64_t kResumeAfterNs = 10 * kNanosPerMilli;
    if (replica_.now_ns() - begin_ns > kLongestHoldNs || planted(Fault::merge_during_snapshot))
        return;
    merge_.hold();
    next_merge_check_ns_ = replica_.now_ns() + kResumeAfterNs;
}

void StoreUpkeep::pause() {
    merge_.stop();
    scrub_.reset();
}

}  // namespace tern::cluster
