#include "tern/cluster/consensus/lifecycle/member_startup.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/install/snapshot_sources.hpp"
#include "tern/cluster/tool/snapshot_fallback.hpp"

namespace tern::cluster {

MemberStartup::MemberStartup(ModuleCore& core, RecordingCleanup& cleanup, Scrubber& scrubber,
                             Retention& retention, PageExchange& pages, StoreUpkeep& upkeep)
    : core_(core),
      cleanup_(cleanup),
      scrubber_(scrubber),
      retention_(retention),
      pages_(pages),
      upkeep_(upkeep),
      retry_delay_(
          core.ctx.election_status_interval_ns,
          std::max(core.ctx.election_status_interval_ns, core.ctx.leader_heartbeat_timeout_ns)),
      begin_ns_(core.now_ns()),
      next_explanation_ns_(begin_ns_ + kNanosPerSecond) {
    if (core_.standing.state().pending == PendingInstall::everything) {
        log_end_ = kEmptyLog;
        step_ = Step::await_admission;
    } else if (!core_.standing.lost_terms().empty()) {
        ask_for_copy(core_.standing.lost_terms(), "Put the original file back, or");
    } else {
        begin_plan();
    }
}

bool MemberStartup::poll() {
    try {
        if (step_ == Step::plan) read_plan();
        if (step_ == Step::await_admission) await_admission();
        if (step_ == Step::install) install();
        if (step_ == Step::verify) verify();
        if (step_ == Step::make_room) make_room();
    } catch (const MissingRecording& missing) {
        const auto& state = core_.standing.state();
        if (!state.identity.is_set() || state.accepts_loss || planted(Fault::damage_not_repaired)) {
            throw;
        }
        on_missing(missing);
    } catch (const UnlistedLog& unlisted) {
        if (core_.is_single_member()) throw;
        is_log_unlisted_ = is_log_missing_ = true;
        ask_for_copy(unlisted.what(), "");
    }
    if (step_ == Step::await_copy) await_copy();
    return step_ == Step::load && recovery_->poll();
}

void MemberStartup::on_signal(const archive::RecordingSignal& signal) {
    if (installation_) installation_->on_signal(signal);
    if (replacement_) replacement_->on_signal(signal);
}

void MemberStartup::begin_plan() {
    recovery_.emplace(core_, [this](const auto& log) { core_.standing.check_is_own(log); });
    step_ = Step::plan;
}

void MemberStartup::on_missing(const MissingRecording& missing) {
    is_log_missing_ = step_ == Step::plan;
    ask_for_copy(fmt::format("the archive lacks the {} that recording.log lists ({})",
                             is_log_missing_ ? "log" : "snapshot", missing.what()),
                 "Check aeron.archive.dir, and");
}

/// The member stops answering the others, who must not take it for a source.
void MemberStartup::ask_for_copy(std::string missing, std::string advice) {
    missing_ = std::move(missing);
    advice_ = std::move(advice);
    scrubber_.pause();
    log_end_.reset();
    step_ = Step::await_copy;
    core_.notify(missing_ + ". This member is asking the others whether they have a copy");
}

/// All members may have been given the wrong archive directory, so a voter gives up nothing before
/// it knows that the others have their data.
void MemberStartup::await_copy() {
    auto& standing = core_.standing;
    const auto& peers = standing.peers();
    const auto copies = peers.count([&](const PeerStatus& peer) {
        const bool is_own_cluster = peer.identity == standing.state().identity ||
                                    (is_log_unlisted_ && !standing.state().identity.is_set());
        return is_own_cluster && peer.testimony.has_data &&
               peer.testimony.standing != rules::Standing::lost;
    });
    const bool has_copies =
        copies > 0 && copies >= std::min(peers.quorum(), peers.other_voter_count());
    // A member without a cluster directory is no voter, but must not help to found a new cluster.
    if (has_copies || (!standing.is_voter() && !is_log_unlisted_)) {
        standing.set_pending(PendingInstall::everything);
        if (is_log_missing_) {  // The archive may be somebody else's, so nothing in it is deleted.
            standing.set_disposable_recordings({});
            standing.forget_log();
            core_.files.replace_recording_log({});
        }
        if (is_log_unlisted_)
            throw DamagedData(
                "recording.log is missing. The old recordings stay in the archive, and can be "
                "deleted with `tern archive-tool`");
        throw DamagedData(missing_);
    }
    if (core_.now_ns() < begin_ns_ + core_.ctx.startup_canvass_timeout_ns) return;
    if (is_log_unlisted_) throw fatal_error(missing_);
    throw fatal_error(
        fmt::format("{}, and too few other members have a copy. Nothing was changed. {} start the "
                    "other members",
                    missing_, advice_));
}

void MemberStartup::read_plan() {
    if (!recovery_->poll_plan()) return;
    const auto& plan = recovery_->plan();
    log_end_ = {rules::Term(plan.last_leadership_term_id),
                rules::Position(plan.appended_log_position)};
    core_.log_extent.set(recovery_->extent());
    const bool is_empty = plan.appended_log_position == core_.log_extent.get().start_position;
    core_.standing.on_log_opened(log_end_->position, is_empty);
    step_ = has_installed_ ? Step::verify : Step::await_admission;
}

void MemberStartup::await_admission() {
    const auto& standing = core_.standing;
    const bool waits_to_found =
        core_.is_single_member() && !standing.has_data() && standing.founders() == Founders::none;
    if (!standing.is_admitted() || waits_to_found) {
        if (core_.now_ns() >= next_explanation_ns_) explain(reason_to_wait());
        return;
    }
    const bool needs_data =
        standing.state().pending != PendingInstall::none || !standing.has_data();
    step_ = needs_data ? Step::install : Step::verify;
    if (!core_.is_single_member()) return;
    step_ = Step::verify;
    if (core_.fitness.space().can_record() && !stores_.has_marked_store()) begin_load();
}

void MemberStartup::verify() {
    try {
        if (scrubber_.verify_latest_snapshot() && stores_.verify()) step_ = Step::make_room;
    } catch (const DamagedData& damage) {
        const auto& standing = core_.standing;
        if (standing.peers().other_voter_count() == 0 || standing.state().accepts_loss ||
            planted(Fault::damage_not_repaired) || planted(Fault::damaged_snapshot_costs_vote))
            throw;
        scrubber_.pause();
        snapshot_damage_ = damage.what();
        core_.conditions.set_damaged(true);
        core_.errors.event(
            fmt::format(
                "this member's data is damaged: {}. The member will copy another member's snapshot",
                snapshot_damage_),
            Severity::error);
        retry_ns_ = core_.now_ns() + retry_delay_.next(core_.now_ns());
        next_explanation_ns_ = core_.now_ns() + core_.ctx.leader_heartbeat_timeout_ns;
        step_ = Step::install;
    }
}

/// The archive would refuse to record the log, so the member deletes what it may, and then waits.
void MemberStartup::make_room() {
    if (core_.fitness.space().can_record() && !retention_.is_deleting()) return begin_load();
    upkeep_.poll();
    if (core_.conditions.may(rules::Permission::purge)) retention_.poll();
    await_space();
}

void MemberStartup::begin_load() {
    upkeep_.pause();
    stores_.remove_leftovers();
    step_ = Step::load;
}

/// What fills the disk may be data that the member must replace in any case, or a log that it could
/// delete only after a snapshot, for which it has no room. Deleting its data is like losing the
/// disk, so the others must be able to do without this member.
void MemberStartup::await_space() {
    if (core_.now_ns() < next_explanation_ns_) return;
    if (core_.files.listed_recordings().empty()) stores_.remove_stores();
    auto& standing = core_.standing;
    const auto would_make_room = [&](const PeerStatus& peer) {
        if (core_.ctx.retained_snapshots <= 0 || peer.snapshot.empty()) return false;
        const auto position = std::min(snapshot_end(peer).position, log_end_->position).value();
        DiskSpace space = core_.fitness.space();
        space.free += position - core_.log_extent.get().start_position;
        return position > core_.latest_snapshot_position() && !space.is_full();
    };
    const auto has_moved_on = [&](const PeerStatus& peer) {
        return peer.identity == standing.state().identity &&
               peer.testimony.office == rules::Office::leader &&
               condition_of(peer).may(rules::Permission::supply) &&
               (is_before_log_of(peer, *log_end_) || would_make_room(peer));
    };
    if (!core_.files.listed_recordings().empty() && !retention_.is_deleting() &&
        standing.peers().count(has_moved_on) > 0 && do_others_serve() &&
        !standing.is_cluster_mixed() && !planted(Fault::outdated_data_fills_disk)) {
        standing.set_pending(PendingInstall::everything);
        replace_data(core_, standing, {});
        throw RestartNeeded(
            "it needs a snapshot from the others, and its disk has no room beside its old data. It "
            "will delete that data first");
    }
    explain(
        fmt::format("this member is waiting until {} has more than {} bytes of free space "
                    "(aeron.archive.low.storage.space.threshold)",
                    core_.ctx.archive_directory, core_.fitness.space().threshold));
}

void MemberStartup::install() {
    if (!installation_ && !replacement_)
        return snapshot_damage_.empty() ? choose_source() : choose_replacement();
    try {
        if (!(installation_ ? installation_->poll() : replacement_->poll())) return;
        if (replacement_) {
            for (const auto& entry : core_.files.recording_log().entries()) {
                if (entry.is_valid_snapshot())
                    core_.standing.add_disposable_recording(entry.recording_id);
            }
            replace_snapshots(core_, core_.standing, replacement_->entries());
        }
        plan_again();
    } catch (const Error& failure) {
        // After a storage error, recording.log may be the old one or the new one.
        if (failure.severity() == Severity::fatal ||
            dynamic_cast<const platform::StorageError*>(&failure) != nullptr) {
            throw;
        }
        installation_.reset();
        replacement_.reset();
        ++failures_;
        retry_ns_ = core_.now_ns() + retry_delay_.next(core_.now_ns());
        core_.errors.event(
            fmt::format("could not copy the snapshot: {}. Trying again, from another "
                        "member if one has a snapshot",
                        failure.what()));
    }
}

bool MemberStartup::do_others_serve() const {
    const auto fresh_ns = core_.now_ns() - core_.ctx.leader_heartbeat_timeout_ns;
    const auto& peers = core_.standing.peers();
    return peers.count([&](const PeerStatus& peer) {
        return peer.asked_ns >= fresh_ns && peer.testimony.office != rules::Office::none;
    }) >= peers.quorum();
}

bool MemberStartup::is_useful(const PeerStatus& source) const {
    if (planted(Fault::snapshot_not_installed)) return false;
    if (core_.standing.state().pending == PendingInstall::snapshot) {
        return snapshot_end(source) > *log_end_;
    }
    // An Aeron member can only catch up from a leader that has the log from its beginning.
    return !core_.standing.is_cluster_mixed() || source.log.start_position > 0 ||
           source.snapshot.front().log_position == 0;
}

void MemberStartup::choose_source() {
    if (core_.now_ns() < retry_ns_) return;
    auto& standing = core_.standing;
    const auto pending = standing.state().pending;
    const auto sources = snapshot_sources(standing.peers(), standing.state().identity,
                                          [&](const auto& source) { return is_useful(source); });
    if (!sources.empty()) {
        if (!cleanup_.poll()) return;
        if (!core_.fitness.space().can_record()) return await_space();
        installation_.emplace(core_, standing, pages_, sources[failures_ % sources.size()]);
    } else if (pending == PendingInstall::everything) {
        replace_data(core_, standing, {});  // The whole log will come from the leader.
        plan_again();
    } else if (pending == PendingInstall::none ||
               core_.now_ns() >= begin_ns_ + core_.ctx.leader_heartbeat_timeout_ns) {
        // If the member with the snapshot has gone, the others may need this one's vote.
        standing.set_pending(PendingInstall::none);
        if (!standing.has_data()) standing.forget_log();
        step_ = Step::verify;
    }
}

/// Either kind of copy leaves the member with every entry that may be committed, so it keeps its
/// vote.
void MemberStartup::choose_replacement() {
    if (core_.now_ns() < retry_ns_) return;
    auto& standing = core_.standing;
    const auto fresh_ns = core_.now_ns() - core_.ctx.leader_heartbeat_timeout_ns;
    const auto is_beyond_log = [&](const PeerStatus& peer) {
        return snapshot_end(peer) > *log_end_;
    };
    const auto sources =
        snapshot_sources(standing.peers(), standing.state().identity, [&](const PeerStatus& peer) {
            return peer.asked_ns >= fresh_ns && condition_of(peer).may(rules::Permission::supply) &&
                   snapshot_end(peer).position.value() >= core_.latest_snapshot_position() &&
                   (is_beyond_log(peer) ||
                    holds_snapshot_entry(peer, core_.files.recording_log(), *log_end_));
        });
    if (sources.empty() || !core_.fitness.space().can_record()) {
        if (core_.now_ns() < next_explanation_ns_) return;
        if (do_others_serve() || standing.is_cluster_mixed()) throw DamagedData(snapshot_damage_);
        const bool are_all_up = standing.peers().are_all(
            [&](const PeerStatus& peer) { return peer.asked_ns >= fresh_ns; });
        // A member that offers no snapshot may still have the pages, and may have just returned.
        if (stores_.has_marked_store() &&
            !(std::exchange(have_all_been_asked_, are_all_up) && are_all_up)) {
            snapshot_damage_.clear();
            core_.conditions.set_damaged(false);
            step_ = Step::verify;
            return;
        }
        if (sources.empty() && are_all_up) return use_earlier_snapshot();
        return explain(
            "this member is waiting for one that has an intact copy of its latest snapshot. If "
            "there is none, stop it and run `tern cluster-tool DIR invalidate-latest-snapshot`");
    }
    if (!cleanup_.poll()) return;
    const Peer& source = sources[failures_ % sources.size()];
    if (is_beyond_log(*source.status)) {
        installation_.emplace(core_, standing, pages_, source);
    } else {
        replacement_.emplace(core_, standing, pages_, source);
    }
}

/// It is the last resort, because a new build of the service may replay the older log differently.
void MemberStartup::use_earlier_snapshot() {
    auto& log = core_.files.recording_log();
    const auto obstacle = why_latest_snapshot_is_needed(
        log, core_.platform.storage, core_.files.directory(), core_.ctx.archive_directory);
    if (!obstacle.empty()) {
        return explain(fmt::format(
            "no member has an intact copy of this member's latest snapshot, and {}. If no "
            "other member can start, restore the cluster from a backup",
            obstacle));
    }
    core_.errors.event(
        "no member has an intact copy of the latest snapshot, so this member "
        "starts from the one before it, or from the start of the log");
    log.invalidate_latest_snapshot();
    plan_again();
}

void MemberStartup::plan_again() {
    installation_.reset();
    replacement_.reset();
    snapshot_damage_.clear();
    core_.conditions.set_damaged(false);
    has_installed_ = true;
    have_all_been_asked_ = false;
    log_end_.reset();
    begin_plan();
}

std::string MemberStartup::reason_to_wait() const {
    const auto& standing = core_.standing;
    const auto& peers = standing.peers();
    std::vector<std::int32_t> silent;
    for (const auto& peer : peers.all()) {
        if (!peer.status) silent.push_back(peer.id);
    }
    const auto missing = silent.empty()
                             ? std::string()
                             : fmt::format(" No reply from member {}.", fmt::join(silent, " or "));
    const auto holds_data = [](const PeerStatus& peer) { return peer.testimony.has_data; };
    if (!standing.has_data() && peers.count(holds_data) == 0 &&
        !standing.configuration().id.is_set()) {
        if (const auto claimant = standing.claimant()) {
            return fmt::format(
                "this member has no data, and will not found a cluster, because the running "
                "cluster {} lists its address. Start it with that cluster's member list, or give "
                "it another address",
                to_string(*claimant));
        }
        return fmt::format(
            "this member has no data, and is waiting for {}.{} If it had data, check that its "
            "volume is mounted. To join a running cluster as a new member, run `tern cluster-tool "
            "DIR add-member` on one of its members. Only if the cluster has never run, found it "
            "with a majority of its members by running `tern cluster-tool {} bootstrap`",
            core_.ctx.only_joins || core_.is_single_member() ? "a cluster to join"
                                                             : "the others to start",
            missing, core_.files.directory());
    }
    if (standing.is_cluster_mixed()) {
        return "this member's data is damaged, and it cannot confirm that the other members have a "
               "complete copy, because one of them runs Aeron. When they are "
               "serving, move this member's cluster and archive directories away and start it "
               "again";
    }
    const auto is_lost = [](const PeerStatus& peer) {
        return peer.testimony.standing == rules::Standing::lost;
    };
    const bool is_own_lost =
        standing.state().standing == rules::Standing::lost && !core_.is_learner();
    if (peers.count(is_lost) + (is_own_lost ? 1U : 0U) >= peers.quorum()) {
        return "a majority of the members have lost their data, so acknowledged commands may be "
               "gone. To go on from the best remaining log, stop the member that has it and run "
               "`tern cluster-tool DIR recover --accept-loss` there";
    }
    return fmt::format(
        "this member may have forgotten votes or log entries, so it is waiting until a quorum of "
        "the other members has a leader.{}",
        missing);
}

/// Each reason is logged once.
void MemberStartup::explain(const std::string& reason) {
    next_explanation_ns_ = core_.now_ns() + kNanosPerSecond;
    if (std::exchange(explanation_, reason) != reason) core_.notify(reason);
}

}  // namespace tern::cluster
