#include "tern/cluster/consensus/consensus_module.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/archive/error_codes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/archive_refusal.hpp"
#include "tern/cluster/consensus/backup_sessions.hpp"
#include "tern/cluster/consensus/election/election.hpp"
#include "tern/cluster/consensus/ingress.hpp"
#include "tern/cluster/consensus/invariants.hpp"
#include "tern/cluster/consensus/leader.hpp"
#include "tern/cluster/consensus/member_messages.hpp"
#include "tern/cluster/consensus/member_startup.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/node_requests.hpp"
#include "tern/cluster/consensus/peers/status_exchange.hpp"
#include "tern/cluster/consensus/service_messages.hpp"
#include "tern/cluster/consensus/snapshotting.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

namespace {

constexpr std::int64_t kSlowTickIntervalNs = 10'000'000;
constexpr std::int64_t kMarkFileUpdateIntervalNs = 1'000'000'000;
/// More than the driver's default client liveness timeout.
constexpr std::int64_t kPredecessorTimeoutNs = 12 * kNanosPerSecond;
/// How long a closing module keeps its streams open for services in other processes.
constexpr std::int64_t kServicesExitTimeoutNs = 2 * kNanosPerSecond;
/// RecordingSignal STOP.
constexpr std::int32_t kSignalStop = 1;

}  // namespace

class ConsensusModule::Impl {
  public:
    Impl(ConsensusModuleContext context, platform::Platform platform);

    int do_work();
    void quiesce();
    void close();
    [[nodiscard]] std::string_view role_name() const { return name_; }
    [[nodiscard]] ConsensusModuleStatus status() const;
    void check_invariants();

  private:
    enum class Phase : std::uint8_t {
        connect_client,
        await_resources,
        connect_archive,
        recover,
        running,
    };
    int step();
    int connect_client();
    bool is_alone();
    int await_resources();
    int connect_archive();
    int recover();
    int run();

    void open_resources();
    [[nodiscard]] archive::ArchiveClientContext archive_context();
    int drive_client();
    int slow_tick();
    void report_each_second();
    void save_committed_position();
    [[nodiscard]] std::optional<StatusExchange::OwnLog> own_log() const;
    [[nodiscard]] RecoveryStage recovery_stage() const;
    int consensus_work();
    int follow();
    int begin_election();
    void on_unavailable_counter(std::int64_t registration_id);
    void on_error(const std::exception& error);
    void prepare_restart(const std::exception& error);

    void close_step(const char* what, const std::function<void()>& step);
    void idle();
    void await(const char* what, const std::function<bool()>& is_done);
    int keep_alive();
    void leave_log();
    void await_services();
    void stop_log_recording();
    void close_archive();

    ModuleCore core_;
    std::string name_;
    Phase phase_ = Phase::connect_client;
    std::optional<client::AsyncConnect> connecting_;
    client::AsyncResource<client::Subscription> control_;
    client::AsyncResource<client::Publication> service_publication_;
    ServiceMessages service_messages_;
    Ingress ingress_;
    Snapshotting snapshotting_;
    LogReader reader_;
    Follower follower_;
    CatchupReplays catchups_;
    TerminationDuty termination_;
    std::optional<Leader> leader_;  // from the end of an election that it has won to the next one
    RecordingCleanup cleanup_{core_};
    std::optional<MemberStartup> startup_;
    std::unique_ptr<Election> election_;
    MemberMessages member_messages_;
    DataIntegrity integrity_{core_};
    StatusExchange exchange_{core_, integrity_, [this] { return own_log(); }};
    BackupSessions backups_;
    NodeRequests requests_;
    ConsensusInvariants invariants_;

    std::optional<std::int64_t> predecessor_deadline_ns_;
    std::int64_t unavailable_counter_handler_ = -1;
    std::int64_t slow_tick_deadline_ns_ = 0;
    std::int64_t mark_file_deadline_ns_ = 0;
    std::int64_t cycle_begin_ns_ = 0;
    std::optional<std::string> lost_;  // why the node must end at the next tick
    std::int64_t close_deadline_ns_ = 0;
    std::unique_ptr<platform::IdleStrategy> close_idle_ = platform::make_idle_strategy("yield");
    bool are_services_leaving_ = false;  // they were asked to because this module closes
    bool is_quiet_ = false;
    bool is_closed_ = false;
};

// --- construction and start

ConsensusModule::Impl::Impl(ConsensusModuleContext context, platform::Platform platform)
    : core_(std::move(context), platform),
      name_(core_.ctx.name()),
      service_messages_(core_),
      ingress_(core_),
      snapshotting_(core_),
      reader_(core_),
      follower_(core_, reader_),
      catchups_(core_),
      termination_(core_),
      member_messages_(core_, catchups_, termination_, election_),
      backups_(core_),
      requests_(core_) {
    if (!core_.owns_aeron) {
        if (!core_.aeron->context().use_conductor_invoker) {
            throw ConfigurationError("Aeron client must use conductor agent invoker");
        }
        return;
    }
    client::Context client;
    client.aeron_directory = core_.ctx.aeron_directory;
    client.driver_timeout_ns = core_.ctx.driver_timeout_ns;
    client.client_name = name_;
    client.use_conductor_invoker = true;
    client.error_handler = [this](const std::exception& error) { core_.errors.report(error); };
    connecting_.emplace(std::move(client), platform);
}

int ConsensusModule::Impl::connect_client() {
    if (core_.aeron == nullptr) {
        core_.aeron = connecting_->poll();
        if (core_.aeron == nullptr) return 0;
        connecting_.reset();
    }
    if (!is_alone()) return 0;
    open_resources();
    phase_ = Phase::await_resources;
    return 1;
}

/// The counters of a module that has just closed go when the driver gets to it, and those of one
/// that died when its client is timed out. Another that stays is a mistake of configuration.
bool ConsensusModule::Impl::is_alone() {
    const auto& counters = core_.aeron->counters_reader();
    const bool has_twin = has_module(counters, core_.ctx.cluster_id);
    if (!has_twin && !is_control_stream_taken(counters, core_.ctx)) return true;
    const auto now_ns = core_.now_ns();
    if (!predecessor_deadline_ns_) predecessor_deadline_ns_ = now_ns + kPredecessorTimeoutNs;
    if (now_ns < *predecessor_deadline_ns_) return false;
    if (!has_twin) {
        throw Error(fmt::format(
            "another cluster on this media driver uses control stream {}: give each cluster its "
            "own aeron.cluster.service.stream.id and aeron.cluster.consensus.module.stream.id",
            core_.ctx.service_stream_id));
    }
    throw Error(
        fmt::format("existing consensus module detected for clusterId={}: it is still running "
                    "after {} s; two modules of one cluster cannot share a media driver",
                    core_.ctx.cluster_id, kPredecessorTimeoutNs / kNanosPerSecond));
}

void ConsensusModule::Impl::open_resources() {
    auto& aeron = *core_.aeron;
    const auto& ctx = core_.ctx;
    core_.counters.begin(aeron, ctx);
    core_.sessions.set_aeron(aeron);
    control_.begin(
        aeron, aeron.async_add_subscription(ctx.control_channel, ctx.consensus_module_stream_id));
    service_publication_.begin(
        aeron, aeron.async_add_publication(ctx.control_channel, ctx.service_stream_id));
    core_.links = std::make_unique<MemberLinks>(
        aeron, ctx, core_.members, core_.own_index, core_.errors, core_.standing.state().identity,
        [this](ConstBytes message, const client::Header& header) {
            if (backups_.on_message(message, header) || core_.is_single_member()) return;
            if (!exchange_.on_message(message)) member_messages_.on_message(message);
        });
}

/// Without them there is no module: it ends, and says why.
int ConsensusModule::Impl::await_resources() {
    try {
        const bool has_counters = core_.counters.poll();
        const bool has_control = control_.poll() != nullptr;
        const bool has_publication = service_publication_.poll() != nullptr;
        const bool has_links = core_.links == nullptr || core_.links->poll_connect(core_.now_ns());
        if (!has_counters || !has_control || !has_publication || !has_links) return 0;
    } catch (const Error& error) {
        throw AgentTermination(
            fmt::format("unexpected termination: cannot start: {}", error.what()), false);
    }
    core_.errors.set_counter([this] { core_.counters.at(ModuleCounter::errors).increment(); });
    core_.services.connect(*service_publication_.get());
    core_.set_state(ModuleState::init);
    core_.set_role(Role::follower);
    core_.files.signal_ready();
    if (!core_.is_single_member() && core_.ctx.file_sync_level == 0) {
        core_.notify(
            "this member does not sync its log to disk, so a power failure can lose acknowledged "
            "commands. Set aeron.archive.file.sync.level=1 and "
            "aeron.archive.catalog.file.sync.level=1 (docs/durability.md)");
    }
    core_.archive = std::make_unique<archive::AsyncArchiveClient>(archive_context(), *core_.aeron,
                                                                  core_.platform);
    phase_ = Phase::connect_archive;
    return 1;
}

archive::ArchiveClientContext ConsensusModule::Impl::archive_context() {
    auto context = core_.ctx.archive;
    if (context.control_response_stream_id == 0) {
        context.control_response_stream_id = core_.ctx.cluster_id * 100 + 120;
    }
    const auto with_alias = [&](std::string& channel, std::string_view direction) {
        const auto alias = fmt::format("cm-archive-ctrl-{}-cluster-{}-member-{}", direction,
                                       core_.ctx.cluster_id, core_.ctx.member_id);
        channel = wire::ChannelUri::parse(channel)
                      .put_if_absent(wire::uri_key::kAlias, alias)
                      .to_string();
    };
    with_alias(context.control_request_channel, "req");
    with_alias(context.control_response_channel, "resp");
    context.client_name = name_;
    context.error_handler = [this](const std::exception& error) {
        core_.errors.report(error);
        // A recording or a replication that has ended for this would only be tried again.
        const auto* refusal = dynamic_cast<const archive::ArchiveError*>(&error);
        if (refusal != nullptr && refusal->code() == archive::error_code::kStorageSpace) {
            lost_ = refusal->what();
        }
    };
    context.on_signal = [this](const archive::RecordingSignal& signal) {
        if (signal.signal == kSignalStop && core_.recording) {
            core_.recording->on_stopped(signal.subscription_id);
        }
        if (election_ != nullptr) election_->on_recording_signal(signal);
        if (startup_) startup_->on_signal(signal);
        requests_.on_signal(signal);
    };
    return context;
}

int ConsensusModule::Impl::connect_archive() {
    if (!core_.archive->is_connected()) return 0;
    unavailable_counter_handler_ = core_.aeron->add_unavailable_counter_handler(
        [this](const auto&, std::int64_t registration_id, std::int32_t) {
            on_unavailable_counter(registration_id);
        });
    phase_ = Phase::recover;
    return 1;
}

int ConsensusModule::Impl::recover() {
    service_messages_.poll(*control_.get());
    core_.links->poll_connect(core_.now_ns());
    const int work = core_.is_single_member() ? 0 : core_.links->poll() + exchange_.poll();
    report_each_second();
    core_.counters.set(ModuleCounter::recovery_stage, std::to_underlying(recovery_stage()));
    if (!requests_.poll_start()) return work;
    if (!startup_) startup_.emplace(core_, cleanup_, integrity_.scrubber());
    if (!startup_->poll()) return work + (integrity_.scrubber().has_just_read() ? 1 : 0);
    core_.terms = {rules::Term(core_.files.node_state().candidate_term_id()),
                   rules::Term(startup_->plan().last_leadership_term_id)};
    election_ = std::make_unique<Election>(
        core_, Election::Parts{ingress_, reader_, follower_, catchups_}, startup_->plan(), -1);
    startup_.reset();
    core_.tell_of_election("node started");
    core_.set_state(ModuleState::active);
    phase_ = Phase::running;
    return 1;
}

// --- duty cycle

int ConsensusModule::Impl::do_work() {
    if (is_closed_) return 0;
    if (is_quiet_) return keep_alive();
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
        const int client_work = drive_client();
        return client_work + step();
    } catch (const AgentTermination& termination) {
        if (!termination.expected()) core_.errors.record(termination);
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
    const bool is_fatal = known != nullptr && known->severity() == Severity::fatal;
    if (phase_ != Phase::running || is_fatal) {
        core_.errors.report(error);
        lost_ = error.what();
        prepare_restart(error);
        try {
            core_.terminate_unexpectedly(*lost_);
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
        }
        election_->on_error(error);
    } else {
        core_.errors.report(error);
    }
}

/// A member with damaged data replaces it at its next start, once the others can do without it.
void ConsensusModule::Impl::prepare_restart(const std::exception& error) {
    const bool has_copy = !core_.is_single_member() && !core_.standing.state().accepts_loss;
    if (dynamic_cast<const DamagedData*>(&error) != nullptr && has_copy &&
        !planted(Fault::damage_not_repaired)) {
        try {
            core_.standing.set_pending(PendingInstall::everything);
        } catch (const Error& failure) {
            return core_.errors.report(failure);
        }
        lost_ = RestartNeeded(fmt::format("{}. It will replace its data with a copy from the other "
                                          "members",
                                          error.what()))
                    .what();
    } else if (dynamic_cast<const RestartNeeded*>(&error) == nullptr) {
        return;
    }
    if (core_.ctx.on_restart_needed) core_.ctx.on_restart_needed();
}

int ConsensusModule::Impl::drive_client() {
    if (core_.aeron == nullptr) return 0;
    int work = core_.aeron->do_work();
    if (core_.aeron->is_closed()) throw AgentTermination("unexpected Aeron close", false);
    if (core_.archive != nullptr) {
        work += core_.archive->do_work();
        if (core_.archive->is_failed()) {
            const auto reason = phase_ == Phase::connect_archive
                                    ? "failed to connect to the local archive: "
                                    : "local archive is not connected: ";
            core_.terminate_unexpectedly(reason + core_.archive->error());
        }
    }
    if (lost_) core_.terminate_unexpectedly(*lost_);
    return work;
}

int ConsensusModule::Impl::step() {
    switch (phase_) {
        case Phase::connect_client:
            return connect_client();
        case Phase::await_resources:
            return await_resources();
        case Phase::connect_archive:
            return connect_archive();
        case Phase::recover:
            return recover();
        case Phase::running:
            return run();
    }
    return 0;
}

int ConsensusModule::Impl::run() {
    int work = 0;
    const auto now_ns = core_.now_ns();
    if (now_ns >= slow_tick_deadline_ns_) {
        const auto ticked = slow_tick();
        slow_tick_deadline_ns_ = now_ns + (ticked > 0 ? 1 : kSlowTickIntervalNs);
        work += ticked;
    }
    if (core_.links != nullptr) work += core_.links->poll() + catchups_.poll();
    work += exchange_.poll() + integrity_.poll();
    work += begin_election();
    work += service_messages_.poll(*control_.get());
    work += snapshotting_.poll();
    if (election_ != nullptr) {
        work += election_->do_work();
        if (election_->is_closed()) {
            election_.reset();
            if (core_.role == Role::leader) leader_.emplace(core_, ingress_, termination_);
        }
    } else {
        work += consensus_work();
    }
    return work + begin_election();
}

int ConsensusModule::Impl::consensus_work() { return leader_ ? leader_->work() : follow(); }

int ConsensusModule::Impl::follow() {
    if (core_.state == ModuleState::terminating) {
        return termination_.work() + follower_.report();
    }
    if (termination_.is_reached()) {
        core_.set_state(ModuleState::terminating);
        return 1;
    }
    int work = follower_.work();
    if (core_.may_apply()) {
        ingress_.poll_connect();
        work += ingress_.poll();
    }
    return work;
}

int ConsensusModule::Impl::slow_tick() {
    const auto now = core_.now();
    report_each_second();
    integrity_.slow_tick();
    if (!core_.standing.is_voter()) {
        exchange_.review();
    } else if (election_ == nullptr) {
        cleanup_.poll();
    }
    core_.counters.set(ModuleCounter::recovery_stage, std::to_underlying(recovery_stage()));
    int work = core_.sessions.process_turned_away(now);
    if (core_.links != nullptr) core_.links->poll_connect(now.monotonic_ns);
    const bool is_serving = election_ == nullptr && core_.state == ModuleState::active;
    work += backups_.process(now, is_serving);
    if (is_serving) work += requests_.poll();
    if (election_ == nullptr) {
        if (leader_) {
            work += leader_->slow_tick(now);
        } else {
            follower_.check_leader();
        }
    }
    core_.counters.set(ModuleCounter::leader_commit_position,
                       leader_ ? core_.commit_position : core_.notified_commit_position());
    core_.counters.set(ModuleCounter::commands, core_.log_publisher.command_count());
    core_.counters.at(ModuleCounter::timed_out_clients).add(core_.sessions.take_timed_out());
    return work;
}

void ConsensusModule::Impl::report_each_second() {
    if (core_.now_ns() < mark_file_deadline_ns_) return;
    mark_file_deadline_ns_ = core_.now_ns() + kMarkFileUpdateIntervalNs;
    core_.files.update_activity();
    const auto progress = election_ == nullptr ? std::nullopt : election_->progress();
    if (progress && core_.ctx.on_progress) core_.ctx.on_progress(*progress);
    save_committed_position();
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

std::optional<StatusExchange::OwnLog> ConsensusModule::Impl::own_log() const {
    if (phase_ != Phase::running || election_ != nullptr) {
        const auto end = election_ != nullptr ? election_->known_log_end()
                                              : startup_.and_then(&MemberStartup::log_end);
        return end ? std::optional(StatusExchange::OwnLog{*end}) : std::nullopt;
    }
    const auto position = leader_ ? core_.log_publisher.position() : core_.append_position();
    if (!position) return std::nullopt;
    return {{{core_.terms.term(), rules::Position(*position)},
             leader_ ? rules::Office::leader : rules::Office::follower}};
}

RecoveryStage ConsensusModule::Impl::recovery_stage() const {
    const auto& standing = core_.standing;
    if (!standing.is_admitted()) return RecoveryStage::awaiting_admission;
    if (startup_ && startup_->is_installing()) return RecoveryStage::copying_snapshot;
    if (!standing.is_voter()) return RecoveryStage::catching_up;
    if (integrity_.has_damage()) return RecoveryStage::damaged;
    return standing.is_unrecognised() ? RecoveryStage::unrecognised : RecoveryStage::voter;
}

// --- what happens to a running module

int ConsensusModule::Impl::begin_election() {
    if (!core_.election_cause) return 0;
    const auto cause = *std::exchange(core_.election_cause, std::nullopt);
    if (election_ != nullptr || termination_.is_irrevocable()) return 0;
    // A leader that tells the end of its log leaves as it should.
    if (cause.closed_leader_id == -1) core_.errors.event(cause.reason);
    core_.tell_of_election(cause.reason);
    save_committed_position();
    core_.termination.reset();
    leader_.reset();
    election_ =
        std::make_unique<Election>(core_, Election::Parts{ingress_, reader_, follower_, catchups_},
                                   std::nullopt, cause.closed_leader_id);
    return 1;
}

void ConsensusModule::Impl::on_unavailable_counter(std::int64_t registration_id) {
    if (core_.state == ModuleState::closed) return;
    const auto found = std::ranges::find(core_.service_client_ids, registration_id);
    if (found == core_.service_client_ids.end()) return;
    const auto service_id = found - core_.service_client_ids.begin();
    if (core_.state == ModuleState::terminating) {
        core_.termination->services_gone.push_back(service_id);
        return;
    }
    lost_ = service_has_gone(service_id);  // taken up outside of this callback
    core_.errors.event(*lost_);
}

// --- close

void ConsensusModule::Impl::close_step(const char* what, const std::function<void()>& step) {
    try {
        step();
    } catch (const std::exception& error) {
        core_.errors.event(fmt::format("close, {}: {}", what, error.what()));
    }
}

void ConsensusModule::Impl::idle() {
    if (core_.ctx.close_idle) {
        core_.ctx.close_idle();
    } else {
        close_idle_->idle(0);
    }
}

/// Waits for the others to act; at the deadline says what was missing, and goes on.
void ConsensusModule::Impl::await(const char* what, const std::function<bool()>& is_done) {
    while (!is_done()) {
        if (core_.aeron->is_closed()) return;
        if (core_.now_ns() >= close_deadline_ns_) {
            throw TimeoutError(fmt::format("timed out waiting for {} after {} ms", what,
                                           core_.ctx.close_timeout_ns / 1'000'000));
        }
        core_.aeron->do_work();
        core_.archive->do_work();
        idle();
    }
}

void ConsensusModule::Impl::stop_log_recording() {
    if (core_.archive == nullptr || !core_.archive->is_connected() || !core_.recording) return;
    const auto subscription_id = core_.recording->subscription_id();
    core_.recording->forget();
    if (subscription_id == -1) return;
    const auto request = core_.archive->stop_recording(subscription_id);
    await("the archive to stop the log recording", [&] {
        const auto outcome = core_.archive->take_outcome(request);
        if (outcome && !is_stopped(*outcome)) {
            core_.errors.event("failed to stop log recording: " + outcome->message);
        }
        return outcome.has_value() || !core_.archive->is_connected();
    });
}

void ConsensusModule::Impl::close_archive() {
    if (core_.archive == nullptr || planted(Fault::skip_archive_client_close)) return;
    if (planted(Fault::close_aeron_before_archive_client)) core_.aeron->close();
    core_.archive->begin_close();
    await("the archive's control session to close", [&] { return core_.archive->is_closed(); });
}

/// Nothing is done for the cluster any more, and nothing is asked of the archive but to stop.
void ConsensusModule::Impl::quiesce() {
    if (is_quiet_) return;
    is_quiet_ = true;
    close_deadline_ns_ = core_.now_ns() + core_.ctx.close_timeout_ns;
    if (core_.aeron == nullptr || core_.aeron->is_closed()) return;
    close_step("counter handler", [&] {
        core_.aeron->remove_unavailable_counter_handler(unavailable_counter_handler_);
    });
    // Those in other processes then end as they should, and not because the module is gone.
    const bool are_services_told = core_.state == ModuleState::closed ||
                                   (core_.termination && core_.termination->are_services_told);
    if (phase_ == Phase::running && !are_services_told) {
        are_services_leaving_ = core_.services.termination_position(core_.commit_position, false);
    }
    // A service that is joining the log waits for it, and would miss the request to stop.
    if (!core_.join.is_awaited()) leave_log();
}

/// Harmless when repeated.
void ConsensusModule::Impl::leave_log() {
    close_step("log publication", [&] {
        core_.log_publisher.disconnect();
        if (core_.leader_log) core_.leader_log->close();
    });
    close_step("log subscription", [&] { core_.follower_log.reset(); });
    close_step("log replays", [&] {
        election_.reset();
        if (core_.archive != nullptr) catchups_.stop_all();
    });
    close_step("recovery and snapshot", [&] {
        startup_.reset();
        integrity_.scrubber().pause();
        cleanup_.cancel();
        core_.log_extent.cancel();
        requests_.cancel();
        snapshotting_.cancel();
    });
    close_step("log recording", [&] { stop_log_recording(); });
}

/// A service reports an error if the control stream is gone when it sends a request or an
/// acknowledgement, so the stream is drained until every service has closed its end.
void ConsensusModule::Impl::await_services() {
    auto& control = *control_.get();
    const auto has_ended = [](const auto& image) {
        return image->is_closed() || image->is_end_of_stream();
    };
    const auto deadline_ns = core_.now_ns() + kServicesExitTimeoutNs;
    await("the services' control stream to close", [&] {
        (void)control.poll([](ConstBytes, const client::Header&) {},
                           ServiceMessages::kFragmentLimit);
        return std::ranges::all_of(control.images(), has_ended) || core_.now_ns() >= deadline_ns;
    });
}

/// Between quiesce() and close(): others are closing, which may take them a while.
int ConsensusModule::Impl::keep_alive() {
    if (core_.aeron == nullptr || core_.aeron->is_closed()) return 0;
    int work = 0;
    close_step("keepalive", [&] {
        work += core_.aeron->do_work();
        if (core_.archive != nullptr) work += core_.archive->do_work();
    });
    return work;
}

void ConsensusModule::Impl::close() {
    if (is_closed_) return;
    is_closed_ = true;
    quiesce();
    close_deadline_ns_ = core_.now_ns() + core_.ctx.close_timeout_ns;
    const bool has_client = core_.aeron != nullptr && !core_.aeron->is_closed();
    if (has_client) {
        if (are_services_leaving_) close_step("services", [&] { await_services(); });
        leave_log();
        // In every ownership mode: the archive hears of it before its client's streams vanish.
        close_step("archive client", [&] { close_archive(); });
        close_step("state", [&] { core_.set_state(ModuleState::closed); });
    }
    // What belongs to the client is given up in any case, and before the client.
    election_.reset();
    startup_.reset();
    integrity_.scrubber().pause();
    requests_.cancel();
    snapshotting_.cancel();
    core_.leader_log.reset();
    core_.follower_log.reset();
    core_.recording.reset();
    core_.links.reset();
    core_.archive.reset();
    backups_.close();
    ingress_.disconnect();
    core_.services.disconnect();
    service_publication_.close();
    control_.close();
    core_.sessions.close_all();
    core_.errors.set_counter({});
    core_.counters.close();
    connecting_.reset();
    if (core_.owns_aeron && core_.aeron != nullptr) {
        close_step("Aeron client", [&] { core_.aeron->close(); });
    }
    close_step("member state", [&] {
        save_committed_position();
        core_.standing.close();
    });
    core_.files.close();
    core_.aeron.reset();
}

// --- inspection

ConsensusModuleStatus ConsensusModule::Impl::status() const {
    const auto* last_term = is_closed_ ? nullptr : core_.files.recording_log().find_last_term();
    const auto& identity = core_.standing.state().identity;
    return {.state = core_.state,
            .role = core_.role,
            .election_state =
                election_ == nullptr
                    ? (phase_ == Phase::running ? ElectionState::closed : ElectionState::init)
                    : election_->state(),
            .leadership_term_id = core_.leadership_term_id,
            .last_recorded_term_id = last_term == nullptr ? -1 : last_term->leadership_term_id,
            .commit_position = core_.commit_position,
            .append_position = core_.append_position().value_or(kNullPosition),
            .log_recording_id = core_.log_recording_id,
            .snapshot_count = core_.snapshot_count,
            .error_count = core_.errors.count(),
            .open_session_count = core_.sessions.session_count(),
            .timer_count = core_.timers->size(),
            .is_closed = is_closed_,
            .is_voter = core_.standing.is_voter(),
            .has_damage = integrity_.has_damage(),
            .scrub_passes = integrity_.scrubber().passes(),
            .identity = {identity.high, identity.low}};
}

void ConsensusModule::Impl::check_invariants() {
    if (is_quiet_ || is_closed_ || phase_ != Phase::running) return;
    const bool has_log = core_.log_publisher.is_connected();
    const bool follows = election_ == nullptr && core_.role == Role::follower;
    invariants_.check(
        {.state = core_.state,
         .role = core_.role,
         .election_state = election_ == nullptr ? ElectionState::closed : election_->state(),
         .leadership_term_id = core_.leadership_term_id,
         .candidate_term_id = core_.files.node_state().candidate_term_id(),
         .commit_position = core_.commit_position,
         .notified_commit_position = follows ? core_.notified_commit_position() : INT64_MAX,
         .append_position = core_.append_position().value_or(core_.commit_position),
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

void ConsensusModule::quiesce() { impl_->quiesce(); }

void ConsensusModule::on_close() { impl_->close(); }

std::string_view ConsensusModule::role_name() const { return impl_->role_name(); }

ConsensusModuleStatus ConsensusModule::status() const { return impl_->status(); }

void ConsensusModule::check_invariants() { impl_->check_invariants(); }

}  // namespace tern::cluster
