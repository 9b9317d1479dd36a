#include "tern/cluster/consensus/fitness/fitness.hpp"

#include "tern/base/planted_fault.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::cluster {
namespace {

constexpr std::int64_t kFailedSnapshotsToImpair = 2;
/// A stalled disk counts against its member for this many heartbeat timeouts.
constexpr std::int64_t kSlowDiskTimeouts = 30;
/// The free space is measured at least this often while the log grows by DiskSpace::margin().
constexpr std::int64_t kChecksPerMargin = 8;
/// A client that cannot reach the leader asks a follower again within this time, or after its
/// connect timeout.
constexpr std::int64_t kCallerMemoryNs = 6 * kNanosPerSecond;

}  // namespace

const DiskSpace& Fitness::measure_space() noexcept {
    try {
        if (space_.is_known())
            space_.free = replica_.platform.storage.free_space(replica_.ctx.archive_directory);
    } catch (const std::exception&) {  // The archive reports a disk that has failed.
    }
    return space_;
}

void Fitness::on_disk_stall() {
    slow_disk_until_ns_ =
        replica_.now_ns() + kSlowDiskTimeouts * replica_.ctx.leader_heartbeat_timeout_ns;
}

bool Fitness::has_callers() const { return connect_ns_ > replica_.now_ns() - kCallerMemoryNs; }

void Fitness::poll(const Facts& facts) {
    const auto& ctx = replica_.ctx;
    const auto now_ns = replica_.now_ns();
    const auto position = replica_.commit_position().value();
    if (!facts.lacks_ingress) subscribed_ns_ = now_ns;
    if (now_ns < next_check_ns_ &&
        position - checked_position_ < space_.margin() / kChecksPerMargin)
        return;
    next_check_ns_ = now_ns + ctx.leader_heartbeat_interval_ns;
    checked_position_ = position;
    if (ctx.snapshot_log_length > 0 || ctx.snapshot_interval_ns > 0)
        space_.snapshot_length = facts.snapshot_length;
    check_driver_directory();
    check_reachability();
    Impairments found = 0;
    if (facts.failed_snapshots >= kFailedSnapshotsToImpair) found |= impairment::kSnapshotsFail;
    if (now_ns < slow_disk_until_ns_) found |= impairment::kSlowDisk;
    if (ctx.lacks_shared_memory && ctx.lacks_shared_memory()) found |= impairment::kNoSharedMemory;
    if (is_unreachable_ || now_ns - subscribed_ns_ > ctx.leader_heartbeat_timeout_ns / 2)
        found |= impairment::kUnreachable;
    if (has_certificate_expired()) found |= impairment::kCertificateExpired;
    if (measure_space().is_full()) found |= impairment::kDiskFull;
    if (has_wrong_clock()) found |= impairment::kWrongClock;
    publish(found);

    if (!space_.is_exhausted() || replica_.role() == Role::leader) roomy_position_ = position;
    if (position - roomy_position_ > space_.threshold / kChecksPerMargin) {
        throw RestartNeeded("its disk is too full to record more of the log");
    }
}

/// Open streams outlive their files, but no new one can be opened. A restart helps only a member
/// that has its own driver, which the archive directory shows.
void Fitness::check_driver_directory() {
    const auto& ctx = replica_.ctx;
    if (ctx.archive_directory.empty() || replica_.now_ns() < next_directory_check_ns_) return;
    next_directory_check_ns_ = replica_.now_ns() + kNanosPerSecond;
    for (const std::string_view name : {"cnc.dat", "publications", "images"}) {
        const auto path = platform::join_path(ctx.aeron_directory, name);
        if (!replica_.platform.storage.exists(path))
            throw RestartNeeded(path +
                                " has been deleted. Check systemd's RemoveIPC, and any job that "
                                "cleans that file system");
    }
}

bool Fitness::has_certificate_expired() {
    const auto& counters = replica_.aeron->counters_reader();
    if (!expiry_counter_id_) {
        expiry_counter_id_ = memory::kNullCounterId;
        counters.for_each([&](std::int32_t id) {
            if (counters.type_id(id) == memory::counter_type::kCertificateExpiry)
                expiry_counter_id_ = id;
        });
    }
    return expiry_counter_id_ != memory::kNullCounterId &&
           counters.value(*expiry_counter_id_) < replica_.platform.clock.epoch_ms() / 1'000;
}

/// In a cluster of two voters, both are reported, because neither can tell which clock is right.
bool Fitness::has_wrong_clock() const {
    const auto& peers = standing_.peers();
    const auto others = peers.count([](const PeerStatus& peer) { return peer.has_other_time; });
    return others > 0 && others >= std::min(peers.quorum(), peers.other_voter_count());
}

/// Clients only give the hint. The evidence is that this member reaches another's ingress port,
/// while no other member reaches its own.
void Fitness::check_reachability() {
    const auto now_ns = replica_.now_ns();
    const auto timeout_ns = replica_.ctx.leader_heartbeat_timeout_ns;
    probes_.expire(now_ns);
    const auto& peers = standing_.peers().all();
    const auto find_peer = [&](auto member, auto value) {
        const auto found = std::ranges::find_if(peers, [&](const Peer& peer) {
            return peer.status && peer.status->asked_ns >= now_ns - timeout_ns &&
                   (*peer.status).*member == value;
        });
        return found == peers.end() ? nullptr : find_member(replica_.members(), found->id);
    };
    const auto* redirecting = find_peer(&PeerStatus::has_callers, true);
    if (!replica_.may_append() || has_callers() || redirecting == nullptr) undoubted_ns_ = now_ns;
    const bool is_doubted = redirecting != nullptr && now_ns - undoubted_ns_ > timeout_ns / 2;
    if (has_callers() || find_peer(&PeerStatus::probe_result, ProbeResult::reached) != nullptr) {
        is_unreachable_ = false;
    } else if (is_doubted &&
               (probe(*redirecting) == ProbeResult::reached ||
                planted(Fault::client_deposes_leader)) &&
               find_peer(&PeerStatus::probe_result, ProbeResult::failed) != nullptr) {
        is_unreachable_ = true;
    }
    wants_probe_ = is_doubted || is_unreachable_;
}

/// These are notices, because writing to the error log can wait for the disk.
void Fitness::publish(Impairments found) {
    const auto before = std::exchange(found_, found);
    if (found == before) return;
    replica_.notify(found == 0 ? "this member is no longer impaired"
                               : "this member is impaired: " + describe_impairments(found));
}

}  // namespace tern::cluster
