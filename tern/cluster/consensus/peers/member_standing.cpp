#include "tern/cluster/consensus/peers/member_standing.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/peers/stored_state.hpp"

namespace tern::cluster {
namespace {

using rules::Standing;

/// A candidate counts no vote after one and a half election timeouts (CON-6.8).
constexpr std::int64_t kElectionTimeoutsToWait = 2;
/// A peer that has replied within this many heartbeat intervals is still the same process.
constexpr std::int64_t kFreshReplyIntervals = 3;
/// A start time that differs in so few bits is taken for a damaged one.
constexpr int kMaxFlippedTimeBits = 2;

std::vector<std::int32_t> other_member_ids(const ReplicaState& replica) {
    std::vector<std::int32_t> ids;
    for (const auto& member : replica.members()) {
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
    replica_.platform.storage.remove(
        platform::join_path(replica_.files.directory(), kBootstrapFileName));
    if (replica_.is_single_member()) return;
    open_file();
    if (!lost_terms_.empty()) {
        if (configuration().id.is_set()) use_configuration();
        return;
    }
    if (const auto* last = replica_.files.recording_log().find_last_term();
        last != nullptr && is_voter()) {
        last_term_base_ = rules::Position(last->term_base_log_position);
    }
    if (configuration().id.is_set()) {
        apply_new_addresses();
        use_configuration();
    }
    file_->save(state_);
    marker_->advance();
    // The state now reflects any terms that were lost, or that an operator has given up.
    if (terms_in(replica_.files.recording_log()).count < file_->terms().count) {
        file_->save(StoredTerms{});
        file_->sync();
    }
    if (configuration().id.is_set()) replica_.files.node_state().set_raised(true);
}

void MemberStanding::open_file() {
    file_.emplace(replica_.platform.storage, replica_.files.directory());
    marker_.emplace(replica_.platform.storage, replica_.files.directory());
    auto start =
        assess_files(*file_, *marker_, replica_.files, replica_.ctx, replica_.platform.storage);
    state_ = std::move(start.state);
    lost_terms_ = std::move(start.lost_terms);
    if (!start.damage.empty()) {
        replica_.errors.event(
            start.damage + ". It will replace its data with a copy from the other members",
            Severity::error);
    } else if (!start.doubt.empty()) {
        replica_.notify("this member will not vote until the others have admitted it, because " +
                        start.doubt);
    }
}

void MemberStanding::store(const Configuration& configuration, ClusterIdentity identity) {
    if (!file_) {  // A file that is left from an earlier cluster says nothing about this one.
        auto& storage = replica_.platform.storage;
        storage.remove(platform::join_path(replica_.files.directory(), kMemberStateFileName));
        replica_.history.clear();
        open_file();
    }
    change([&](MemberState& state) {
        state.configuration = configuration;
        state.identity = identity;
        state.is_sealed = true;
    });
    try {
        if (replica_.is_single_member()) on_term_stored();
        replica_.files.prepare_for_peers();
        replica_.files.node_state().set_raised(true);
    } catch (const platform::StorageError& failure) {  // The next start completes the change.
        throw fatal_error(failure.what());
    }
}

/// A member that is started at a new address takes all addresses from its start command. Who is a
/// member, and who votes, stays as agreed.
void MemberStanding::apply_new_addresses() {
    auto members = configuration().members();
    if (!configuration().contains(replica_.ctx.member_id) ||
        lists_member(members, replica_.own_member()))
        return;
    for (auto& member : members) {
        if (const auto* given = find_member(replica_.members(), member.id))
            member.endpoints = given->endpoints;
    }
    state_.configuration.member_list = encode_cluster_members(members);
    if (const auto problem = configuration().problem(); !problem.empty())
        throw fatal_error("the new addresses cannot be used: " + problem);
    replica_.notify(
        "this member has a new address. Unless a majority has moved with it, run `tern "
        "cluster-tool DIR move-member ID=HOST:PORT` on one of the other members");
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
    peers_.set_members(members, own.id);
    replica_.replace_members(std::move(members));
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
    const auto* peer = peers_.find(sender_id);
    if (stamp == state_.identity || planted(Fault::foreign_message_accepted)) {
        // Only a status reply shows that the two histories agree.
        return peer == nullptr || peer->status || replica_.history.marks().empty();
    }
    if (stamp) {
        // Without an identity of its own, a member waits until a peer's reply offers it one.
        if (!state_.identity.is_set()) return false;
        if (!stamp->is_set() && !state_.is_sealed) return true;
        report_foreign(sender_id, *stamp);
        return false;
    }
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
    // An earlier query did not show this member's history.
    if (!replica_.history.marks().empty() && status.asked_ns <= log_opened_ns_) return;
    const auto& before = peers_.find(sender_id)->status;
    status.known_since_ns =
        before && before->nonce == status.nonce ? before->known_since_ns : replica_.now_ns();
    status.testimony.is_after_wait =
        status.asked_ns >= start_ns_ + kElectionTimeoutsToWait * replica_.ctx.election_timeout_ns;
    peers_.on_status(sender_id, std::move(status));
}

void MemberStanding::on_forked(std::int32_t sender_id) {
    if (peers_.find(sender_id)->is_forked) return;
    peers_.on_forked(sender_id);
    replica_.errors.event(
        fmt::format("ignoring member {}, whose log holds other committed entries than this "
                    "member's. Check whether either runs on a volume from a copy of the cluster",
                    sender_id),
        Severity::error);
}

void MemberStanding::on_claim(ClusterIdentity cluster) {
    claimant_ = cluster;
    claim_end_ns_ = replica_.now_ns() + replica_.ctx.leader_heartbeat_timeout_ns;
}

std::optional<ClusterIdentity> MemberStanding::claimant() const {
    return replica_.now_ns() < claim_end_ns_ ? std::optional(claimant_) : std::nullopt;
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
    check_history();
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

void MemberStanding::check_history() const {
    const auto forked = std::ranges::count_if(
        peers_.all(), [](const Peer& peer) { return peer.is_forked && !peer.is_learner; });
    if (std::cmp_less(forked, peers_.quorum())) return;
    throw fatal_error(fmt::format(
        "the log of {0} holds other committed entries than the logs of a quorum of the members. "
        "Either it comes from a copy of the cluster that ran elsewhere, or the other members have "
        "lost committed entries. Nothing was changed. Check that the right volume is mounted. To "
        "keep this log, stop all members, run `tern cluster-tool {0} recover --accept-loss`, and "
        "move the others' directories away. To give it up, move this member's cluster and archive "
        "directories away",
        replica_.files.directory()));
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

Founders MemberStanding::founders() const {
    const auto& ctx = replica_.ctx;
    const bool is_listening = replica_.now_ns() - log_opened_ns_ < ctx.founding_delay_ns;
    if ((is_listening || claimant()) && !planted(Fault::founder_does_not_listen))
        return Founders::none;
    if (replica_.platform.storage.exists(
            platform::join_path(replica_.files.directory(), kBootstrapFileName))) {
        return Founders::requested;
    }
    if (ctx.only_joins) return Founders::none;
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

void MemberStanding::on_installed(std::int64_t position) {
    change([&](MemberState& state) {
        state.pending = PendingInstall::none;
        state.installed_position = position;
        state.is_diverged = false;
    });
}

void MemberStanding::set_agreeing(std::int64_t position) {
    change([&](MemberState& state) {
        state.is_diverged = false;
        state.agrees_since = position;
    });
}

void MemberStanding::set_diverged(bool is_diverged) {
    change([&](MemberState& state) { state.is_diverged = is_diverged; });
}

void MemberStanding::set_outcomes(OtherOutcomes other, std::int64_t repair_position) {
    if (other != other_outcomes_ || (repair_position > 0) != (repair_position_ > 0)) ++revision_;
    other_outcomes_ = other;
    repair_position_ = repair_position;
}

void MemberStanding::on_term_stored() {
    if (!file_) return;
    file_->save(terms_in(replica_.files.recording_log()));
    if (replica_.ctx.file_sync_level > 0) file_->sync();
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

void MemberStanding::on_log_opened(rules::Position position, bool is_empty) {
    log_opened_ns_ = replica_.now_ns();
    if (file_) replica_.history.load(replica_.files.recording_log(), position);
    if (!replica_.history.marks().empty()) {
        peers_.forget_statuses();
        ++revision_;
    }
    const auto committed = committed_position();
    const auto reached = std::max(committed, std::exchange(last_term_base_, {}));
    if (position >= reached) return;
    change([&](MemberState& state) {
        if (!state.accepts_loss) state.standing = std::max(state.standing, Standing::incomplete);
    });
    replica_.errors.event(
        fmt::format("the log ends at position {}, although it had reached {}. This member "
                    "will fetch the rest from the other members",
                    position, reached));
    if (position >= committed) return;
    // A replication into an empty recording replaces its start time with the source's.
    const std::int32_t start_time = is_empty ? 0 : file_->committed().start_time;
    file_->save(CommittedLog{replica_.log_recording_id(), position.value(), start_time});
}

void MemberStanding::on_committed(rules::Position position,
                                  std::optional<std::int64_t> start_time_ms) {
    if (!file_ || position < committed_position()) return;
    const auto id = replica_.log_recording_id();
    if (position > committed_position()) marker_->advance();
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
    if (!file_ || planted(Fault::replaced_log_remembered)) return;
    replica_.history.clear();
    if (committed_recording_id() == -1 && file_->terms().count == 0) return;
    file_->save(CommittedLog{.position = file_->committed().position});
    file_->save(StoredTerms{});
    file_->sync();
}

void MemberStanding::close() {
    if (state_.boot_id.empty() || !lost_terms_.empty() ||
        !sync_member_files(replica_.files.directory(), replica_.ctx.archive_directory,
                           replica_.platform))
        return;
    change([](MemberState& state) { state.boot_id.clear(); });
}

}  // namespace tern::cluster
