#include "tern/cluster/consensus/consensus_module.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/access/message_sender.hpp"
#include "tern/cluster/consensus/election/election.hpp"
#include "tern/cluster/consensus/ingress.hpp"
#include "tern/cluster/consensus/install/snapshot_fetch.hpp"
#include "tern/cluster/consensus/invariants.hpp"
#include "tern/cluster/consensus/lifecycle/close_steps.hpp"
#include "tern/cluster/consensus/lifecycle/member_startup.hpp"
#include "tern/cluster/consensus/lifecycle/module_connection.hpp"
#include "tern/cluster/consensus/membership/configuration_exchange.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/node_requests.hpp"
#include "tern/cluster/consensus/outcomes/outcome_watch.hpp"
#include "tern/cluster/consensus/peers/member_messages.hpp"
#include "tern/cluster/consensus/peers/status_exchange.hpp"
#include "tern/cluster/consensus/retention/retention.hpp"
#include "tern/cluster/consensus/roles/leader.hpp"
#include "tern/cluster/consensus/service_messages.hpp"
#include "tern/cluster/consensus/snapshotting.hpp"
#include "tern/cluster/control/requests.hpp"
#include "tern/cluster/spare_file.hpp"

namespace tern::cluster {

namespace {

constexpr std::int64_t kMarkFileUpdateIntervalNs = 1'000'000'000;

}  // namespace

class ConsensusModule::Impl {
  public:
    Impl(ConsensusModuleContext context, platform::Platform platform)
        : io_(std::move(context), platform) {}

    int do_work();
    bool prepare_to_stop() {
        is_stop_near_ = true;
        return !has_open_log_;
    }
    [[nodiscard]] bool awaits_successor() const { return awaits_successor_; }
    [[nodiscard]] bool is_steady() const {
        return phase_ == Phase::running && election_ == nullptr &&
               core_.state() == ModuleState::active;
    }
    void quiesce();
    void close();
    [[nodiscard]] std::string_view role_name() const { return name_; }
    [[nodiscard]] ConsensusModuleStatus status() const;
    void check_invariants();

  private:
    enum class Phase : std::uint8_t { starting, running };

    [[nodiscard]] ModuleConnection::Handlers handlers();
    /// A single member listens to others only before it has founded its cluster.
    [[nodiscard]] bool hears_members() const {
        return !core_.is_single_member() ||
               (phase_ == Phase::starting && !core_.standing.has_data());
    }
    [[nodiscard]] bool is_between_ticks() const {
        return core_.platform.clock.is_between_ticks() && is_steady();
    }
    int recover();
    int run();

    int slow_tick();
    void check_services_have_log();
    void report_each_second();
    void save_committed_position();
    void announce_retention();
    void drive_bucket();
    void refresh_spare();
    [[nodiscard]] std::optional<StatusExchange::OwnLog> own_log() const;
    [[nodiscard]] RecoveryStage recovery_stage() const;
    void publish_standing();
    int follow();
    int begin_election();
    void start_election(std::optional<RecoveryPlan> plan, std::int32_t closed_leader_id);
    void on_service_gone(std::int64_t service_id);
    void on_error(const std::exception& error);
    /// Returns the reason to exit with.
    [[nodiscard]] std::string prepare_restart(const std::exception& error);
    /// A start deletes what it can, and then waits for space.
    [[nodiscard]] bool has_run_out_of_space() {
        return phase_ == Phase::running && !core_.fitness.measure_space().can_record();
    }
    /// Housekeeping would get in the way of an election's truncations and replays. It goes on
    /// during
    /// a catch-up, which comes after those, and can last indefinitely under load.
    [[nodiscard]] bool may_do_housekeeping() const {
        return election_ == nullptr || is_catching_up();
    }
    [[nodiscard]] bool is_catching_up() const {
        return election_ != nullptr && election_->state() == ElectionState::follower_catchup;
    }
    void pause_housekeeping() {
        integrity_.scrubber().pause();
        retention_.cancel();
        fetch_.cancel();
    }

    [[nodiscard]] bool repairs_in_place(const std::exception& error);
    [[nodiscard]] std::optional<ServingWatch::Office> office() const;
    [[nodiscard]] bool are_successors_saving() const;
    void leave_log();

    ModuleIo io_;
    ModuleCore core_{io_};
    std::string name_ = core_.ctx.name();
    Phase phase_ = Phase::starting;
    ServiceMessages service_messages_{
        core_, [this](const auto& request) { configurations_.on_tool_request(request); }};
    ReadRounds read_rounds_{core_, core_.standing, core_.terms, core_.links};
    Readers readers_{core_, core_.standing, core_.conditions, read_rounds_, core_.event_rights};
    Ingress ingress_{core_, readers_, [this](ConstBytes request, const client::Header& header) {
                         outside_requests_.on_message(request, header);
                     }};
    TerminationDuty termination_{core_};
    Snapshotting snapshotting_{core_, termination_};
    LogReader reader_{core_};
    CatchupReplays catchups_{
        core_, [this](std::int64_t position) { integrity_.scrubber().check_log_from(position); }};
    RecordingCleanup cleanup_{core_, core_.standing};
    PageExchange pages_{core_, core_.links,
                        [this](std::int64_t position) { retention_.hold(position); }};
    StoreUpkeep stores_{core_, [this] { return fetch_.is_copying(); }, core_.fitness.space(),
                        core_.log_extent, pages_};
    SnapshotFetch fetch_{core_, core_.standing, core_.conditions, pages_, core_.snapshots};
    LogRepair log_repair_{core_, core_.standing, core_.links, [this] {
                              const auto log = own_log();
                              return log ? log->end.position : rules::Position{};
                          }};

    // Each of these exists only while the member has that role.
    std::optional<MemberStartup> startup_;
    std::optional<Follower> follower_;
    std::optional<Leader> leader_;
    std::unique_ptr<Election> election_;

    MemberMessages member_messages_{core_,     catchups_,    termination_, election_,
                                    follower_, read_rounds_, log_repair_};
    ConfigurationExchange configurations_{core_, election_, leader_};
    DataIntegrity integrity_{core_,       core_.standing, core_.conditions, core_.log_extent,
                             log_repair_, stores_};
    StatusExchange exchange_{core_, integrity_, [this] { return own_log(); }};
    Retention retention_{core_,
                         core_.standing,
                         core_.conditions,
                         core_.fitness.space(),
                         core_.log_extent,
                         integrity_.scrubber(),
                         stores_,
                         core_.retention};
    BackupSessions backups_{core_, retention_};
    Requests outside_requests_{core_, leader_, backups_, readers_, core_.sessions, core_.retention};
    NodeRequests requests_{core_};
    OutcomeWatch outcomes_{core_, core_.standing, core_.confirmations, core_.links};
    ConsensusInvariants invariants_;
    ModuleConnection connection_{io_, core_, handlers()};
    CloseSteps closing_{core_};

    std::int64_t slow_tick_deadline_ns_ = 0;
    std::int64_t mark_file_deadline_ns_ = 0;
    std::int64_t cycle_begin_ns_ = 0;
    bool are_services_leaving_ = false;  // they were asked to because this module closes
    bool is_quiet_ = false;
    bool is_closed_ = false;
    std::atomic<bool> is_stop_near_ = false;
    std::atomic<bool> awaits_successor_ = false;
    std::atomic<bool> has_open_log_ = false;  // It leads, and may have outcomes without a verdict.
};

// --- start

ModuleConnection::Handlers ConsensusModule::Impl::handlers() {
    const auto on_member_message = [this](ConstBytes message, const client::Header& header) {
        if (outside_requests_.on_message(message, header) || !hears_members()) return;
        if (const PeerIdentity peer = header.context()->peer(); !is_own_message(message, peer)) {
            return core_.errors.event(fmt::format(
                "ignoring {}, which speaks as a member that its certificate does not stand for; "
                "check its role in the peers file",
                peer.describe()));
        }
        if (exchange_.on_message(message) || configurations_.on_message(message) ||
            pages_.on_message(message) || core_.revocations.on_message(message) ||
            core_.retention.on_message(message))
            return;
        if (!core_.is_single_member()) member_messages_.on_message(message);
    };
    const auto on_signal = [this](const archive::RecordingSignal& signal) {
        if (election_ != nullptr) election_->on_recording_signal(signal);
        if (startup_) startup_->on_signal(signal);
        requests_.on_signal(signal);
        fetch_.on_signal(signal);
    };
    return {on_member_message, on_signal, [this](std::int64_t id) { on_service_gone(id); }};
}

int ConsensusModule::Impl::recover() {
    service_messages_.poll(connection_.control());
    core_.links->poll_connect(core_.now_ns());
    const int work = hears_members() ? core_.links->poll() + configurations_.poll() +
                                           exchange_.poll() + pages_.poll()
                                     : 0;
    report_each_second();
    publish_standing();
    outside_requests_.process(core_.now(), false);
    if (!requests_.poll_start()) return work;
    if (!startup_)
        startup_.emplace(core_, cleanup_, integrity_.scrubber(), retention_, pages_, stores_);
    if (!startup_->poll()) return work + (integrity_.scrubber().has_just_read() ? 1 : 0);
    const auto& recovery = startup_->recovery();
    connection_.watch_services(recovery.service_client_ids());
    core_.join.readers().watch(core_.aeron->counters_reader(), recovery.service_client_ids());
    core_.terms = {rules::Term(core_.files.node_state().candidate_term_id()),
                   rules::Term(recovery.plan().last_leadership_term_id)};
    outcomes_.on_started(recovery.plan().appended_log_position);
    start_election(recovery.plan(), -1);
    startup_.reset();
    core_.tell_of_election("node started");
    core_.activate();
    phase_ = Phase::running;
    return 1;
}

// --- duty cycle

int ConsensusModule::Impl::do_work() {
    if (is_closed_) return 0;
    if (is_quiet_) return closing_.keep_alive();
    const auto begin_ns = core_.now_ns();
    if (cycle_begin_ns_ != 0 && core_.counters.is_ready()) {
        const auto cycle_ns = begin_ns - cycle_begin_ns_;
        core_.counters.at(ModuleCounter::max_cycle_time).propose_max(cycle_ns);
        if (cycle_ns > core_.ctx.cycle_threshold_ns) {
            core_.counters.at(ModuleCounter::cycle_threshold_exceeded).increment();
        }
    }
    cycle_begin_ns_ = begin_ns;
    try {
        const int client_work = is_between_ticks() ? 0 : connection_.drive();
        if (phase_ == Phase::running) return client_work + run();
        return client_work + (connection_.is_connected() ? recover() : connection_.connect());
    } catch (const AgentTermination& termination) {
        if (!termination.expected()) core_.errors.record(termination);
        if (!termination.expected() && has_run_out_of_space() && core_.ctx.on_restart_needed)
            core_.ctx.on_restart_needed();
        if (core_.ctx.termination_hook) core_.ctx.termination_hook();
        throw;
    } catch (const std::exception& error) {
        on_error(error);
        return 1;
    }
}

/// What cannot be trusted or started ends the node; an election starts over; the rest is told.
void ConsensusModule::Impl::on_error(const std::exception& error) {
    const auto* known = dynamic_cast<const Error*>(&error);
    // A failed allocation may have left a log entry half applied.
    const bool is_fatal = (known != nullptr && known->severity() == Severity::fatal) ||
                          dynamic_cast<const std::bad_alloc*>(&error) != nullptr;
    if (phase_ != Phase::running || (is_fatal && !repairs_in_place(error))) {
        core_.errors.report(error);
        const auto reason = prepare_restart(error);
        connection_.fail(reason);
        try {
            core_.terminate_unexpectedly(reason);
        } catch (const AgentTermination& termination) {
            core_.errors.record(termination);
            if (core_.ctx.termination_hook) core_.ctx.termination_hook();
            throw;
        }
    }
    if (election_ != nullptr) {
        if (const auto end = election_->known_log_end();
            end && election_->state() == ElectionState::follower_log_replication) {
            exchange_.on_failed_fetch(end->position.value());
            integrity_.check_log_end(end->position.value());
        }
        election_->on_error(error);
    } else {
        core_.errors.report(error);
    }
}

bool ConsensusModule::Impl::repairs_in_place(const std::exception& error) {
    const auto end = election_ != nullptr ? election_->known_log_end() : std::nullopt;
    return end && dynamic_cast<const DamagedData*>(&error) != nullptr &&
           integrity_.repair_for_election(error.what(), end->position.value());
}

/// A member with damaged data replaces it at its next start, once the others can do without it.
std::string ConsensusModule::Impl::prepare_restart(const std::exception& error) {
    std::string reason = error.what();
    const bool has_copy =
        core_.standing.peers().other_voter_count() > 0 && !core_.standing.state().accepts_loss;
    if (dynamic_cast<const DamagedData*>(&error) != nullptr && has_copy &&
        !planted(Fault::damage_not_repaired)) {
        try {
            // Without that file, the next start finds out by itself what is missing.
            if (core_.platform.storage.exists(
                    platform::join_path(core_.files.directory(), kMemberStateFileName)))
                core_.standing.set_pending(PendingInstall::everything);
        } catch (const Error& failure) {
            core_.errors.report(failure);
            return reason;
        }
        reason =
            RestartNeeded(reason + ". It will replace its data with a copy from the other members")
                .what();
    } else if (dynamic_cast<const RestartNeeded*>(&error) == nullptr && !has_run_out_of_space()) {
        return reason;
    }
    if (core_.ctx.on_restart_needed) core_.ctx.on_restart_needed();
    return reason;
}

int ConsensusModule::Impl::run() {
    const bool has_all_duties = !is_between_ticks();
    int work = 0;
    int heartbeat_work = 0;  // It may be no more than heartbeats, and notes other activity itself.
    if (has_all_duties && core_.now_ns() >= slow_tick_deadline_ns_) {
        const auto now_ns = core_.now_ns();
        work = slow_tick();
        slow_tick_deadline_ns_ = now_ns + (work > 0 ? 1 : kSlowTickIntervalNs);
    }
    if (core_.links != nullptr) heartbeat_work += core_.links->poll();
    if (has_all_duties) {
        if (core_.links != nullptr) work += catchups_.poll();
        exchange_.set_successor(leader_ ? leader_->successor_id() : -1);
        work += configurations_.poll() + pages_.poll() + outside_requests_.supply_pages();
        heartbeat_work += exchange_.poll();
        work += integrity_.poll(may_do_housekeeping() && !termination_.is_pending());
    }
    work += begin_election();
    if (!may_do_housekeeping()) pause_housekeeping();
    work += service_messages_.poll(connection_.control());
    work += core_.confirmations.poll() + outcomes_.poll();
    work += snapshotting_.poll(is_catching_up() && core_.committed_log().has_value());
    if (election_ != nullptr) {
        termination_.leave_if_stranded();
        if (!integrity_.blocks_election() || !election_->has_withdrawn())
            work += election_->do_work();
        if (election_->is_closed()) {
            election_.reset();
            if (core_.role() == Role::leader)
                leader_.emplace(core_, ingress_, termination_, fetch_);
            core_.serving.poll(office());
        }
    } else {
        heartbeat_work += leader_ ? leader_->work() : follow();
    }
    const bool is_open =
        leader_ && core_.outcomes.is_logged() &&
        !(is_stop_near_.load(std::memory_order_relaxed) && leader_->prepare_to_stop());
    has_open_log_.store(is_open, std::memory_order_relaxed);
    work += readers_.poll();
    work += begin_election();
    if (core_.state() == ModuleState::snapshot)
        stores_.yield_to_snapshot(core_.snapshot_action().begin_ns);
    if (core_.sessions.has_new_callers(core_.now_ns())) {
        constexpr std::int64_t kConnectStepNs = 200'000;
        slow_tick_deadline_ns_ = std::min(slow_tick_deadline_ns_, core_.now_ns() + kConnectStepNs);
        core_.platform.clock.wake_by(slow_tick_deadline_ns_);
    }
    if (work > 0) core_.platform.clock.note_activity();
    return work + heartbeat_work;
}

int ConsensusModule::Impl::follow() {
    if (core_.state() == ModuleState::terminating) {
        return (configurations_.is_relaying_stop() ? 0 : termination_.work()) + follower_->report();
    }
    if (termination_.is_reached()) {
        termination_.stop_work();
        return 1;
    }
    if (planted(Fault::commands_wait_for_ticks) && is_between_ticks()) return 0;
    int work = follower_->work();
    // While it saves for the leader, it still sends clients and readers there.
    if (core_.may_apply() || core_.conditions.own().has(rules::flaw::kSaving)) {
        ingress_.poll_connect();
        work += ingress_.poll();
    }
    return work;
}

int ConsensusModule::Impl::slow_tick() {
    const auto now = core_.now();
    check_services_have_log();
    report_each_second();
    if (core_.history.is_mark_due() || core_.standing.lacks_log_start_time())
        save_committed_position();
    integrity_.slow_tick(termination_.is_pending());
    outcomes_.tick();
    readers_.slow_tick();
    if (!core_.standing.is_voter()) {
        exchange_.review();
    } else if (may_do_housekeeping() && !snapshotting_.has_unlisted_recordings()) {
        fetch_.poll(core_.committed_log());
        // An archive that was lost or rolled back gives a disposable id to a new recording.
        if (election_ == nullptr && !fetch_.is_copying()) cleanup_.poll();
    }
    publish_standing();
    if (core_.ctx.bucket) drive_bucket();
    if (core_.retention.has_news()) announce_retention();
    refresh_spare();
    int work = core_.sessions.process_turned_away(now);
    if (core_.links != nullptr) core_.links->poll_connect(now.monotonic_ns);
    const bool is_serving = election_ == nullptr && core_.state() == ModuleState::active;
    work += outside_requests_.process(now, is_serving);
    if (is_serving) work += requests_.poll();
    // A member that lags may need old data to reach the final position of a shutdown.
    if (may_do_housekeeping() && core_.conditions.may(rules::Permission::purge) &&
        !termination_.is_pending() && !fetch_.is_repairing()) {
        work += retention_.poll();
    }
    if (election_ == nullptr) {
        if (leader_) {
            // The archive must be woken for whatever the housekeeping appends to the log.
            const auto appended = [&log = core_.log_publisher] {
                return log.is_connected() ? log.position() : 0;
            };
            const auto before = appended();
            work += leader_->slow_tick(now);
            if (appended() > before) ++work;
        } else {
            core_.counters.set(ModuleCounter::requested_version, kNoServiceVersion);
            follower_->check_leader();
            // In a shutdown, the leader may exit while this member still records the last entries.
            if (!termination_.is_pending()) follower_->check_leader_gone();
        }
    }
    core_.counters.set(
        ModuleCounter::leader_commit_position,
        (leader_ ? core_.commit_position() : core_.terms.notified_commit_position()).value());
    core_.counters.set(ModuleCounter::commands, core_.log_publisher.command_count());
    core_.counters.at(ModuleCounter::timed_out_clients).add(core_.sessions.take_timed_out());
    return work;
}

/// No request makes a service read a part of the log again, so only a restart helps.
void ConsensusModule::Impl::check_services_have_log() {
    const auto committed = core_.commit_position().value();
    const auto lost = core_.join.readers().poll_loss(committed, core_.now_ns());
    if (!lost || termination_.is_pending() || planted(Fault::gap_in_log_awaited)) return;
    throw RestartNeeded(
        fmt::format("a service lost its log at position {}, before the committed position {}",
                    *lost, committed));
}

void ConsensusModule::Impl::report_each_second() {
    if (core_.now_ns() < mark_file_deadline_ns_) return;
    mark_file_deadline_ns_ = core_.now_ns() + kMarkFileUpdateIntervalNs;
    core_.files.update_activity();
    core_.revocations.announce();
    if (const auto problem = core_.callers.reload(); !problem.empty()) core_.errors.event(problem);
    const bool is_faulty =
        core_.callers.has_faulty_file() ||
        (core_.ctx.has_faulty_http_authority && core_.ctx.has_faulty_http_authority());
    core_.counters.set(ModuleCounter::faulty_access_file, is_faulty ? 1 : 0);
    const auto progress = election_ == nullptr ? std::nullopt : election_->progress();
    if (progress && core_.ctx.on_progress) core_.ctx.on_progress(*progress);
    save_committed_position();
    announce_retention();
}

void ConsensusModule::Impl::announce_retention() try {
    core_.retention.announce();
} catch (const platform::StorageError& failure) {
    core_.errors.report(failure);
}

/// A snapshot whose outcomes a quorum has not confirmed, or has outvoted, must not reach the
/// bucket.
void ConsensusModule::Impl::drive_bucket() {
    const auto committed = core_.committed_log();
    const bool may_supply =
        core_.is_single_member() || core_.conditions.may(rules::Permission::supply);
    core_.retention.drive_bucket(
        committed ? committed->position.value() : -1,
        may_supply ? std::min(core_.reports.certain_until(), core_.latest_snapshot_position())
                   : -1);
}

/// A failure is no reason for an election, or against one.
void ConsensusModule::Impl::save_committed_position() {
    if (phase_ != Phase::running) return;
    try {
        core_.save_committed_position();
    } catch (const platform::StorageError& failure) {
        core_.errors.report(failure);
    }
}

void ConsensusModule::Impl::refresh_spare() {
    try {
        core_.files.refresh_spare(core_.standing.revision());
    } catch (const Error& failure) {
        core_.errors.event(fmt::format("{} was not updated: {}", kSpareFileName, failure.what()));
    }
}

std::optional<StatusExchange::OwnLog> ConsensusModule::Impl::own_log() const {
    if (phase_ != Phase::running || election_ != nullptr) {
        const auto end = election_ != nullptr ? election_->known_log_end()
                                              : startup_.and_then(&MemberStartup::log_end);
        return end ? std::optional(StatusExchange::OwnLog{*end}) : std::nullopt;
    }
    const auto position = leader_ ? core_.published_position() : core_.append_position();
    if (!position) return std::nullopt;
    return {{{core_.terms.term(), *position},
             leader_ ? rules::Office::leader : rules::Office::follower}};
}

RecoveryStage ConsensusModule::Impl::recovery_stage() const {
    const auto& standing = core_.standing;
    if (!standing.is_admitted()) return RecoveryStage::awaiting_admission;
    if (startup_ && startup_->is_installing()) return RecoveryStage::copying_snapshot;
    if (!standing.is_voter()) return RecoveryStage::catching_up;
    if (core_.conditions.is_damaged()) return RecoveryStage::damaged;
    return standing.is_unrecognised() ? RecoveryStage::unrecognised : RecoveryStage::voter;
}

void ConsensusModule::Impl::publish_standing() {
    const auto snapshot_length = integrity_.scrubber().snapshot_length();
    core_.fitness.poll(
        {.snapshot_length = snapshot_length + stores_.lengths().changed,
         .failed_snapshots = snapshotting_.failures(),
         .lacks_ingress = ingress_.lacks_subscription() && core_.state() == ModuleState::active});
    integrity_.scrubber().set_urgent(core_.fitness.space().is_short());
    core_.counters.set(ModuleCounter::recovery_stage, std::to_underlying(recovery_stage()));
    core_.counters.set(ModuleCounter::voters, std::ssize(core_.voters()));
    core_.counters.set(ModuleCounter::is_learner, core_.is_learner() ? 1 : 0);
    core_.counters.set(ModuleCounter::service_version, core_.versions.in_force());
    if (const auto versions = core_.versions.supported())
        core_.counters.set(ModuleCounter::newest_version, versions->newest);
    core_.counters.set(ModuleCounter::snapshot_length, snapshot_length + stores_.lengths().total);
    core_.serving.poll(office());
    awaits_successor_.store(leader_ && are_successors_saving(), std::memory_order_relaxed);
}

std::optional<ServingWatch::Office> ConsensusModule::Impl::office() const {
    if (phase_ != Phase::running || election_ != nullptr) return std::nullopt;
    if (leader_)
        return {{.log_session_id = core_.leader_log()->publication()->session_id(),
                 .committed = core_.commit_position().value(),
                 .lacks_space = leader_->lacks_space()}};
    return {{.log_session_id = core_.follower_log()->session_id(),
             .committed = core_.terms.notified_commit_position().value(),
             .leader_silence_ns = follower_->leader_silence_ns()}};
}

/// Any follower may win the election, and would then make the clients wait for its snapshot.
bool ConsensusModule::Impl::are_successors_saving() const {
    return core_.state() == ModuleState::active &&
           core_.snapshots.delegated_position() > core_.latest_snapshot_position() &&
           core_.has_quorum() &&
           std::ranges::any_of(core_.voters(), [&](const ClusterMember& member) {
               return member.is_busy &&
                      member.is_active(core_.now_ns(), core_.ctx.leader_heartbeat_timeout_ns);
           });
}

// --- what happens to a running module

int ConsensusModule::Impl::begin_election() {
    const auto cause = core_.take_election_cause();
    if (!cause || election_ != nullptr) return 0;
    const auto reachable = follower_ ? follower_->reachable_position() : core_.commit_position();
    if (termination_.is_irrevocable(reachable)) return 0;
    // A leader that tells the end of its log leaves as it should.
    if (cause->closed_leader_id == -1 && !cause->is_expected) core_.errors.event(cause->reason);
    core_.tell_of_election(cause->reason);
    save_committed_position();
    termination_.cancel();
    readers_.close_all("this member is in an election");
    start_election(std::nullopt, cause->closed_leader_id);
    leader_.reset();  // Only now, so that a tool that awaits a transfer sees the election.
    core_.serving.poll(std::nullopt);
    return 1;
}

void ConsensusModule::Impl::start_election(std::optional<RecoveryPlan> plan,
                                           std::int32_t closed_leader_id) {
    election_ = std::make_unique<Election>(
        core_, Election::Parts{ingress_, reader_, follower_, catchups_, termination_},
        std::move(plan), closed_leader_id);
}

void ConsensusModule::Impl::on_service_gone(std::int64_t service_id) {
    if (core_.state() == ModuleState::closed) return;
    if (core_.state() == ModuleState::terminating) return termination_.on_service_gone(service_id);
    connection_.fail(service_has_gone(service_id));
    core_.errors.event(service_has_gone(service_id));
}

// --- close

/// Nothing is done for the cluster any more, and nothing is asked of the archive but to stop.
void ConsensusModule::Impl::quiesce() {
    if (is_quiet_) return;
    is_quiet_ = true;
    readers_.disconnect();
    closing_.start_timeout();
    if (core_.aeron == nullptr || core_.aeron->is_closed()) return;
    closing_.attempt("counter handler", [&] { connection_.stop_watching_services(); });
    // Those in other processes then end as they should, and not because the module is gone.
    const bool are_services_told =
        core_.state() == ModuleState::closed || termination_.are_services_told();
    if (phase_ == Phase::running && !are_services_told) {
        are_services_leaving_ =
            core_.services.termination_position(core_.commit_position().value(), false);
    }
    // A service that is joining the log waits for it, and would miss the request to stop.
    if (!core_.join.is_awaited()) leave_log();
}

/// Harmless when repeated.
void ConsensusModule::Impl::leave_log() {
    closing_.attempt("log publication", [&] { core_.close_leader_log(); });
    closing_.attempt("log subscription", [&] {
        follower_.reset();
        core_.close_follower_log();
    });
    closing_.attempt("log replays", [&] {
        election_.reset();
        if (core_.archive != nullptr) catchups_.stop_all();
    });
    closing_.attempt("recovery and snapshot", [&] {
        startup_.reset();
        pause_housekeeping();
        cleanup_.cancel();
        core_.log_extent.cancel();
        requests_.cancel();
        snapshotting_.cancel();
    });
    closing_.attempt("log recording", [&] { closing_.stop_log_recording(); });
}

void ConsensusModule::Impl::close() {
    if (is_closed_) return;
    is_closed_ = true;
    quiesce();
    closing_.start_timeout();
    const bool has_client = core_.aeron != nullptr && !core_.aeron->is_closed();
    if (has_client) {
        if (are_services_leaving_)
            closing_.attempt("services", [&] { closing_.await_services(connection_.control()); });
        leave_log();
        // In every ownership mode: the archive hears of it before its client's streams vanish.
        closing_.attempt("archive client", [&] { closing_.close_archive(); });
        closing_.attempt("state", [&] { core_.close(); });
    }
    // What belongs to the client is given up in any case, and before the client.
    leader_.reset();
    election_.reset();
    startup_.reset();
    pause_housekeeping();
    stores_.pause();
    requests_.cancel();
    snapshotting_.cancel();
    core_.close_leader_log();
    follower_.reset();
    core_.close_follower_log();
    core_.close_recording();
    io_.links.reset();
    core_.fitness.close();
    io_.archive.reset();
    outside_requests_.close();
    ingress_.disconnect();
    connection_.disconnect();
    if (core_.ctx.aeron == nullptr && core_.aeron != nullptr) {
        closing_.attempt("Aeron client", [&] { core_.aeron->close(); });
    }
    closing_.attempt("member state", [&] {
        save_committed_position();
        core_.standing.close();
        if (phase_ == Phase::running) refresh_spare();
    });
    core_.files.close();
    io_.aeron.reset();
}

// --- inspection

ConsensusModuleStatus ConsensusModule::Impl::status() const {
    const auto* last_term = is_closed_ ? nullptr : core_.files.recording_log().find_last_term();
    const auto& identity = core_.standing.state().identity;
    return {
        .state = core_.state(),
        .role = core_.role(),
        .election_state = election_ == nullptr ? (phase_ == Phase::running ? ElectionState::closed
                                                                           : ElectionState::init)
                                               : election_->state(),
        .leadership_term_id = core_.term().value(),
        .last_recorded_term_id = last_term == nullptr ? -1 : last_term->leadership_term_id,
        .commit_position = core_.commit_position().value(),
        .append_position = core_.append_position().value_or(rules::Position(kNullPosition)).value(),
        .log_recording_id = core_.log_recording_id(),
        .snapshot_count = core_.snapshots.count(),
        .error_count = core_.errors.count(),
        .open_session_count = core_.sessions.session_count(),
        .timer_count = core_.timers->size(),
        .is_closed = is_closed_,
        .is_voter = core_.standing.is_voter(),
        .has_damage = core_.conditions.is_damaged(),
        .scrub_passes = integrity_.scrubber().passes(),
        .identity = {identity.high, identity.low},
        .is_learner = core_.is_learner(),
        .voter_count = core_.voters().size(),
        .membership_version = core_.standing.configuration().id.version.value(),
        .read_rounds = read_rounds_.count()};
}

void ConsensusModule::Impl::check_invariants() {
    if (is_quiet_ || is_closed_ || phase_ != Phase::running) return;
    const bool has_log = core_.log_publisher.is_connected();
    const bool follows = election_ == nullptr && core_.role() == Role::follower;
    invariants_.check(
        {.state = core_.state(),
         .role = core_.role(),
         .election_state = election_ == nullptr ? ElectionState::closed : election_->state(),
         .leadership_term_id = core_.term().value(),
         .candidate_term_id = core_.files.node_state().candidate_term_id(),
         .commit_position = core_.commit_position().value(),
         .notified_commit_position =
             follows ? core_.terms.notified_commit_position().value() : INT64_MAX,
         .append_position = core_.append_position().value_or(core_.commit_position()).value(),
         .log_publication_position = has_log ? core_.log_publisher.position() : kNullPosition,
         .next_session_id = core_.sessions.next_session_id(),
         .next_committed_session_id = core_.sessions.next_committed_session_id(),
         .highest_session_id = core_.sessions.highest_session_id(),
         .expected_ack_id = core_.acks.expected_ack_id(),
         .recording_log = core_.files.recording_log().entries()});
}

// --- the agent

ConsensusModule::ConsensusModule(ConsensusModuleContext context, platform::Platform platform)
    : impl_(std::make_unique<Impl>(std::move(context), platform)) {}

ConsensusModule::~ConsensusModule() { impl_->close(); }

int ConsensusModule::do_work() { return impl_->do_work(); }

bool ConsensusModule::prepare_to_stop() { return impl_->prepare_to_stop(); }

bool ConsensusModule::awaits_successor() const { return impl_->awaits_successor(); }
bool ConsensusModule::is_steady() const { return impl_->is_steady(); }
void ConsensusModule::quiesce() { impl_->quiesce(); }

void ConsensusModule::on_close() { impl_->close(); }

std::string_view ConsensusModule::role_name() const { return impl_->role_name(); }

ConsensusModuleStatus ConsensusModule::status() const { return impl_->status(); }

void ConsensusModule::check_invariants() { impl_->check_invariants(); }

}  // namespace tern::cluster
