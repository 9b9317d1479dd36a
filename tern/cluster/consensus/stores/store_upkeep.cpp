#include "tern/cluster/consensus/stores/store_upkeep.hpp"

#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

int StoreUpkeep::poll() {
    if (is_copying_()) {
        pause();
        return 0;
    }
    if (replica_.now_ns() >= next_merge_check_ns_) poll_merge();
    return scrub_.poll(space_.is_short());
}

/// Commands read cold pages one at a time, so they would fall behind if each read had to wait for a
/// batch of the merge's writes.
void StoreUpkeep::poll_merge() try {
    constexpr std::int64_t kBatchIntervalNs = 20 * kNanosPerMilli;
    next_merge_check_ns_ = replica_.now_ns() + replica_.ctx.leader_heartbeat_interval_ns;
    const rules::Position position = replica_.commit_position();
    const bool has_commands = std::exchange(seen_position_, position) != position;
    merge_.request(replica_.files.recording_log());
    merge_.set_paced(has_commands && !space_.is_short() && !planted(Fault::merge_not_paced));
    if (merge_.poll()) next_merge_check_ns_ = replica_.now_ns() + kBatchIntervalNs;
} catch (const Error& failure) {
    replica_.errors.event(failure.what());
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
