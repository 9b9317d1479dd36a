#include "tern/cluster/consensus/peers/member_standing.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {
namespace {

using rules::Standing;

constexpr const char* kBootIdPath = "/proc/sys/kernel/random/boot_id";
/// A candidate counts no vote after one and a half election timeouts (CON-6.8).
constexpr std::int64_t kElectionTimeoutsToWait = 2;
/// A peer that has replied within this many heartbeat intervals is still the same process.
constexpr std::int64_t kFreshReplyIntervals = 3;
/// A start time that differs in so few bits is taken for a damaged one.
constexpr int kMaxFlippedTimeBits = 2;

/// Where the kernel does not say, a power failure cannot be told from a crash of the process.
std::string read_boot_id(platform::Platform platform) {
    if (!platform.storage.exists(kBootIdPath)) return "unknown";
    std::array<char, MemberState::kMaxBootIdLength> text{};
    const auto length = platform.storage.open(kBootIdPath, platform::Access::read_only)
                            ->read_at(0, std::as_writable_bytes(std::span(text)));
    return {text.data(), length};
}

std::vector<std::int32_t> other_member_ids(const ReplicaState& replica) {
    std::vector<std::int32_t> ids;
    for (const auto& member : replica.members) {
        if (member.id != replica.ctx.member_id) ids.push_back(member.id);
    }
    return ids;
}

}  // namespace

/// The state in memory follows the file, so that no peer hears of a change that is not durable.
void MemberStanding::change(auto&& edit) {
    auto next = state_;
    edit(next);
    if (next == state_ || !file_) return;
    file_->save(next);
    state_ = std::move(next);
    ++revision_;
}

MemberStanding::MemberStanding(ReplicaState& replica)
    : replica_(replica), peers_(other_member_ids(replica)), start_ns_(replica.now_ns()) {
    if (replica_.is_single_member()) return;
    auto& storage = replica_.platform.storage;
    storage.remove(platform::join_path(replica_.files.directory(), kBootstrapFileName));
    file_.emplace(storage, replica_.files.directory());
    if (is_state_lost()) {
        replica_.errors.event(
            fmt::format(
                "{} is damaged or missing, so this member cannot tell whose data it holds. It will "
                "replace its data with a copy from the other members",
                file_->path()),
            Severity::error);
    }
    state_ = state_at_start();
    if (configuration().id.is_set()) use_configuration();
    file_->save(state_);
    if (configuration().id.is_set()) replica_.files.node_state().set_raised(true);
}

/// At level 1, the file is the only record of who the members are.
bool MemberStanding::is_state_lost() const {
    return file_->is_damaged() || (replica_.files.node_state().is_raised() &&
                                   !(file_->state() && file_->state()->configuration.id.is_set()));
}

void MemberStanding::store(const Configuration& configuration, ClusterIdentity identity) {
    if (!file_) {  // A file that is left from an earlier cluster says nothing about this one.
        auto& storage = replica_.platform.storage;
        storage.remove(platform::join_path(replica_.files.directory(), kMemberStateFileName));
        file_.emplace(storage, replica_.files.directory());
        state_ = state_at_start();
    }
    change([&](MemberState& state) {
        state.configuration = configuration;
        state.identity = identity;
        state.is_sealed = true;
    });
    try {
        replica_.files.prepare_for_peers();
        replica_.files.node_state().set_raised(true);
    } catch (const platform::StorageError& failure) {  // The next start completes the change.
        throw fatal_error(failure.what());
    }
}

void MemberStanding::use_configuration() {
    auto members = configuration().members();
    const auto& own = replica_.own_member();
    const auto* listed = find_member(members, own.id);
    if (listed == nullptr) {
        throw fatal_error(fmt::format(
            "member {} has been removed from the cluster whose data is in {}. To use this machine "
            "again, add it with a new id, and start it with empty directories",
            own.id, replica_.files.directory()));
    }
    if (listed->endpoints != own.endpoints) {
        throw fatal_error(
            fmt::format("the cluster knows member {} by the endpoints {}, but it was started with "
                        "{}. To move a member, run `tern cluster-tool DIR replace-member`",
                        own.id, listed->endpoints.mandatory(), own.endpoints.mandatory()));
    }
    peers_.set_members(members, own.id);
    replica_.set_members(std::move(members));
}

MemberState MemberStanding::state_at_start() const {
    const auto& log = replica_.files.recording_log();
    const auto own_id = replica_.ctx.member_id;
    // A directory from Aeron or an earlier release has no file. Its member has forgotten nothing.
    auto state = file_->state().value_or(MemberState{.member_id = own_id});
    const auto demote = [&](Standing standing) {
        state.standing = std::max(state.standing, standing);
    };
    if (planted(Fault::standing_forgotten)) state.standing = Standing::voter;
    if (is_state_lost()) state.pending = PendingInstall::everything;
    const bool is_log_gone = log.is_new() || !file_->state() || file_->committed().position > 0;
    if (state.pending == PendingInstall::everything || (!has_data() && is_log_gone)) {
        demote(Standing::lost);
    }
    if (const auto stored_id = std::exchange(state.member_id, own_id);
        stored_id != own_id && stored_id != -1) {  // The directory is a copy of another member's.
        demote(Standing::incomplete);
        state.accepts_loss = false;
    }
    const bool are_votes_gone = file_->state() && !state.accepts_loss &&
                                log.find_last_term() != nullptr &&
                                replica_.files.node_state().is_new();
    const auto boot_id = read_boot_id(replica_.platform);
    const bool has_lost_power =
        !state.boot_id.empty() && state.boot_id != boot_id && !planted(Fault::power_loss_unnoticed);
    if (are_votes_gone || has_lost_power) demote(Standing::incomplete);
    state.boot_id = replica_.ctx.file_sync_level == 0 ? boot_id : "";
    return state;
}

bool MemberStanding::has_data() const {
    return replica_.log_recording_id() != -1 || state_.pending != PendingInstall::none ||
           !replica_.files.recording_log().entries().empty();
}

OwnView MemberStanding::view() const {
    return {.member_id = replica_.ctx.member_id,
            .state = state_,
            .has_data = has_data(),
            .fresh_since_ns = replica_.now_ns() - replica_.ctx.leader_heartbeat_timeout_ns};
}

bool MemberStanding::is_cluster_mixed() const {
    return peers_.hears_unstamped(view().fresh_since_ns) ||
           peers_.count([](const auto& status) { return status.has(status_flags::kMixed); }) > 0;
}

bool MemberStanding::is_unrecognised() const {
    return is_voter() && !state_.identity.is_set() && !offered_identity(view(), peers_) &&
           peers_.count([](const auto& status) { return status.identity.is_set(); }) > 0;
}

std::uint8_t MemberStanding::status_flags_for(std::int64_t nonce) const {
    const auto flag = [](bool is_set, std::uint8_t value) { return is_set ? value : 0; };
    const bool is_founder = std::ranges::find(founder_nonces_, nonce) != founder_nonces_.end();
    return static_cast<std::uint8_t>(
        flag(has_data(), status_flags::kHasData) |
        flag(state_.accepts_loss, status_flags::kAcceptsLoss) |
        flag(state_.is_sealed, status_flags::kSealed) |
        flag(peers_.hears_unstamped(view().fresh_since_ns), status_flags::kMixed) |
        flag(replica_.role() == Role::leader, status_flags::kElected) |
        flag(is_founder, status_flags::kFounder) |
        flag(!is_voter() && !(admission_ && admission_->is_needed), status_flags::kAbstains));
}

// --- messages

bool MemberStanding::accepts(std::int32_t sender_id, std::optional<ClusterIdentity> stamp) {
    if (stamp == state_.identity || planted(Fault::foreign_message_accepted)) return true;
    if (stamp) {
        // Without an identity of its own, a member waits until a peer's reply offers it one.
        if (!state_.identity.is_set()) return false;
        if (!stamp->is_set() && !state_.is_sealed) return true;
        report_foreign(sender_id, *stamp);
        return false;
    }
    const auto* peer = peers_.find(sender_id);
    if (peer == nullptr || replica_.files.node_state().is_raised()) return false;
    const auto now_ns = replica_.now_ns();
    const auto fresh_ns = kFreshReplyIntervals * replica_.ctx.leader_heartbeat_interval_ns;
    if (peer->status && now_ns - peer->status->asked_ns < fresh_ns) return false;
    peers_.on_unstamped(sender_id, now_ns);
    if (state_.is_sealed) change([](MemberState& state) { state.is_sealed = false; });
    return true;
}

void MemberStanding::on_query(std::int32_t sender_id, ClusterIdentity stamp) {
    if (stamp.is_set() && state_.identity.is_set() && stamp != state_.identity) {
        return report_foreign(sender_id, stamp);
    }
    peers_.on_stamped(sender_id);
}

void MemberStanding::on_status(std::int32_t sender_id, PeerStatus status) {
    status.testimony.is_after_wait =
        status.asked_ns >= start_ns_ + kElectionTimeoutsToWait * replica_.ctx.election_timeout_ns;
    peers_.on_status(sender_id, std::move(status));
}

void MemberStanding::report_foreign(std::int32_t sender_id, ClusterIdentity stamp) {
    if (replica_.now_ns() < next_report_ns_) return;
    next_report_ns_ = replica_.now_ns() + replica_.ctx.leader_heartbeat_timeout_ns;
    replica_.errors.event(fmt::format(
        "ignoring messages from another cluster: a process that calls itself member {} has cluster "
        "identity {}, but this cluster's is {}. Check that member's directories, and whether "
        "another cluster lists this member's address in aeron.cluster.members",
        sender_id, to_string(stamp), to_string(state_.identity)));
}

// --- conclusions

void MemberStanding::update(rules::LogEnd log, std::optional<rules::LogEnd> committed) {
    if (!file_) return;
    check_identity();
    if (!is_admitted()) seek_admission();
    if (!is_admitted()) return;
    settle_identity();
    if (is_voter() || state_.pending != PendingInstall::none) return;
    if (admission_->is_caught_up(log, committed)) {
        change([](MemberState& state) { state.standing = Standing::voter; });
        if (has_data()) {
            replica_.notify(replica_.is_learner()
                                ? "this learner has caught up, and can be promoted"
                                : "this member has caught up, and is a voter");
        }
    }
}

void MemberStanding::check_identity() {
    if (planted(Fault::foreign_message_accepted)) return;
    const auto own = view();
    if (const auto rival = rival_to_join(own, peers_)) {
        change([&](MemberState& state) { state.identity = *rival; });
        founder_nonces_.clear();
        throw RestartNeeded("another member founded the cluster at the same time");
    }
    if (gives_up_identity(own, peers_)) {
        replica_.files.node_state().set_raised(false);
        change([](MemberState& state) {
            state.identity = {};
            state.configuration = {};
            state.standing = Standing::lost;
        });
        admission_.reset();
        founder_nonces_.clear();
        throw RestartNeeded("the other members have founded the cluster without it");
    }
    const auto other = majority_identity(view(), peers_);
    if (!other || !has_data() || (!state_.identity.is_set() && !is_unrecognised())) return;
    throw fatal_error(fmt::format(
        "the data in {} has cluster identity {}, but the other members have {}. Nothing was "
        "changed. Check that the right volume is mounted. To join with no data, move this member's "
        "cluster and archive directories away{}",
        replica_.files.directory(), to_string(state_.identity), to_string(*other),
        state_.identity.is_set()
            ? ""
            : ". If the data is a backup of this cluster, run `tern cluster-tool DIR "
              "mark-recovering` and start again"));
}

Founders MemberStanding::founders() {
    const auto& ctx = replica_.ctx;
    if (replica_.platform.storage.exists(
            platform::join_path(replica_.files.directory(), kBootstrapFileName))) {
        return Founders::requested;
    }
    const bool is_late = replica_.now_ns() >= start_ns_ + ctx.startup_canvass_timeout_ns;
    return is_late && !ctx.does_founding_need_all ? Founders::majority : Founders::all;
}

void MemberStanding::seek_admission() {
    const auto own = view();
    auto enrolment = enrol_as_founder(own, peers_, founders());
    if (!enrolment) enrolment = enrol_safely(own, peers_);
    const bool is_trusted =
        (replica_.ctx.does_recovering_member_vote || planted(Fault::recovering_member_votes)) &&
        peers_.count([](const auto& status) { return status.testimony.has_data; }) > 0;
    // Damaged data is given up only for a copy that is known to be complete.
    if (!enrolment && (is_trusted || is_cluster_mixed()) &&
        state_.pending != PendingInstall::everything) {
        enrolment = enrol_at_once(own, peers_);
    }
    if (!enrolment) return;
    if (enrolment->is_founding && !enrolment->identity.is_set()) {
        enrolment->identity = ClusterIdentity::generate(replica_.platform.random);
    }
    replica_.files.node_state().propose_max(enrolment->admission.term.value(), kNullPosition,
                                            replica_.platform.clock.epoch_ms());
    change([&](MemberState& state) {
        state.identity = enrolment->identity;
        state.is_sealed = enrolment->is_sealed;
    });
    admission_ = enrolment->admission;
    ++revision_;
    if (!enrolment->is_founding) return;
    for (const auto& peer : peers_.all()) {
        if (peer.status) founder_nonces_.push_back(peer.status->nonce);
    }
}

void MemberStanding::settle_identity() {
    if (!state_.identity.is_set()) {
        auto identity = offered_identity(view(), peers_);
        if (!identity && chooses_identity(view(), peers_)) {
            identity = ClusterIdentity::generate(replica_.platform.random);
        }
        if (identity) change([&](MemberState& state) { state.identity = *identity; });
        return;
    }
    const auto is_ours = [&](const PeerStatus& status) {
        return status.identity == state_.identity;
    };
    if (!state_.is_sealed && peers_.are_all(is_ours)) {
        change([](MemberState& state) { state.is_sealed = true; });
    }
    const auto is_our_voter = [&](const PeerStatus& status) {
        return is_ours(status) && status.testimony.standing == Standing::voter;
    };
    if (state_.accepts_loss && peers_.count(is_our_voter) + 1 >= peers_.quorum()) {
        change([](MemberState& state) { state.accepts_loss = false; });
    }
}

// --- the rest of the file

void MemberStanding::set_pending(PendingInstall pending) {
    change([&](MemberState& state) {
        state.pending = pending;
        if (pending == PendingInstall::everything) state.standing = Standing::lost;
    });
}

void MemberStanding::set_disposable_recordings(std::vector<std::int64_t> ids) {
    ids.resize(std::min(ids.size(), MemberState::kMaxDisposableRecordings));
    change([&](MemberState& state) { state.disposable_recordings = std::move(ids); });
}

void MemberStanding::add_disposable_recording(std::int64_t id) {
    const auto& known = state_.disposable_recordings;
    if (id == -1 || std::ranges::find(known, id) != known.end()) return;
    auto ids = known;
    ids.push_back(id);
    set_disposable_recordings(std::move(ids));
}

rules::Position MemberStanding::committed_position() const {
    if (!file_ || planted(Fault::committed_position_forgotten)) return {};
    const auto committed = file_->committed();
    return rules::Position(
        committed.recording_id == replica_.log_recording_id() ? committed.position : 0);
}

void MemberStanding::check_log_length(rules::Position position) {
    const auto committed = committed_position();
    if (position >= committed) return;
    change([&](MemberState& state) {
        if (!state.accepts_loss) state.standing = std::max(state.standing, Standing::incomplete);
    });
    replica_.errors.event(
        fmt::format("the log ends at position {}, although it was committed up to {}. This member "
                    "will fetch the rest from the other members",
                    position, committed));
    file_->save(
        CommittedLog{replica_.log_recording_id(), position.value(), file_->committed().start_time});
}

void MemberStanding::on_committed(rules::Position position,
                                  std::optional<std::int64_t> start_time_ms) {
    if (!file_ || position < committed_position()) return;
    const auto id = replica_.log_recording_id();
    const auto known = id == committed_recording_id() ? file_->committed().start_time : 0;
    file_->save(CommittedLog{id, position.value(),
                             static_cast<std::int32_t>(start_time_ms.value_or(known))});
}

void MemberStanding::check_is_own(const archive::RecordingDescriptor& log) const {
    if (!file_ || planted(Fault::foreign_archive_accepted)) return;
    const auto own = file_->committed();
    if (own.recording_id != log.recording_id || own.start_time == 0 ||
        own.start_time == static_cast<std::int32_t>(log.start_timestamp_ms)) {
        return;
    }
    // The catalog may be damaged beyond its own repair. Either way the recording is left alone.
    const auto difference = static_cast<std::uint32_t>(own.start_time ^ log.start_timestamp_ms);
    if (std::popcount(difference) <= kMaxFlippedTimeBits) throw MissingRecording(log.recording_id);
    throw fatal_error(fmt::format(
        "the archive holds another member's log: its recording {} was not started at the same time "
        "as the log that belongs to {}. Nothing was changed. Check aeron.archive.dir, and that the "
        "right volume is mounted. To join with no data, move this member's cluster and archive "
        "directories away",
        log.recording_id, replica_.files.directory()));
}

/// The position stays, because it shows that the member has had a log.
void MemberStanding::forget_log() {
    if (!file_ || committed_recording_id() == -1 || planted(Fault::replaced_log_remembered)) return;
    file_->save(CommittedLog{.position = file_->committed().position});
    file_->sync();
}

void MemberStanding::close() {
    change([](MemberState& state) { state.boot_id.clear(); });
}

}  // namespace tern::cluster
