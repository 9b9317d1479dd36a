#pragma once
// How a ServiceContainer works inside: for service_container.cpp (start, duty cycle, close),
// service_log.cpp (joining and reading the log) and service_cluster.cpp (what the service calls).

#include <fmt/format.h>

#include <array>
#include <atomic>
#include <optional>
#include <set>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/applier.hpp"
#include "tern/cluster/service/callback_errors.hpp"
#include "tern/cluster/service/callback_watch.hpp"
#include "tern/cluster/service/change_flow.hpp"
#include "tern/cluster/service/held_effects.hpp"
#include "tern/cluster/service/module_link.hpp"
#include "tern/cluster/service/query_server.hpp"
#include "tern/cluster/service/response_backlog.hpp"
#include "tern/cluster/service/running_record.hpp"
#include "tern/cluster/service/service_container.hpp"
#include "tern/cluster/service/service_counters.hpp"
#include "tern/cluster/service/service_snapshot.hpp"
#include "tern/cluster/service/service_tables.hpp"
#include "tern/cluster/service/undone_commands.hpp"
#include "tern/memory/cluster_mark_file.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/memory/written_publications.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/wire/cluster_client_messages.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {

class ServiceContainer::Impl final : public Applier, public SessionHost {
  public:
    Impl(ServiceContainerContext context, platform::Platform platform);
    ~Impl() override;

    int do_work();
    void quiesce() noexcept;
    void close() noexcept;
    void interrupt_after(std::int64_t timeout_ns) noexcept {
        interrupt_ns_.store(platform_.clock.nano_time() + timeout_ns, std::memory_order_relaxed);
    }
    SlowCallback watch() { return watch_.check(interrupt_ns_.load(std::memory_order_relaxed)); }
    void set_callback_error_handler(ErrorHandler handler) {
        callback_error_handler_ = std::move(handler);
    }
    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    [[nodiscard]] ServiceContainerStatus status() const;
    [[nodiscard]] std::int64_t last_sign_of_life_ms() const noexcept {
        return mark_file_->activity_timestamp_ms();
    }

    // Cluster, for the service.
    [[nodiscard]] std::int32_t member_id() const override { return member_id_; }
    [[nodiscard]] Role role() const override { return role_; }
    [[nodiscard]] client::Aeron& aeron() override { return *aeron_; }
    [[nodiscard]] ClientSession* session(std::int64_t id) override;
    void for_each_session(const std::function<void(ClientSession&)>& action) override;
    bool schedule_timer(std::int64_t id, std::int64_t deadline) override;
    bool cancel_timer(std::int64_t id) override;
    std::int64_t offer(ConstBytes message) override;
    void idle(int work_count) override;
    bool wait_for(ClientSession& session) override;
    [[nodiscard]] bool offers_calls() const override { return context_.offers_calls; }
    [[nodiscard]] const ServiceInterfaces* predecessor() const override {
        return interfaces_.store ? &interfaces_ : nullptr;
    }
    [[nodiscard]] StorePlace store_place() const override;
    [[nodiscard]] const platform::Clock* local_clock() const override { return &platform_.clock; }
    void log_warning(const std::string& line) override {
        if (context_.on_warning) context_.on_warning(line);
    }
    void hold_effects(HeldEffects* effects) noexcept override { held_effects_ = effects; }

    // SessionHost.
    void on_written(const client::Publication& publication) noexcept override {
        if (context_.written_publications)
            context_.written_publications->mark(publication.position_limit_id());
    }
    void check_may_send() const override;
    [[nodiscard]] bool is_answering() const override {
        if (callback_ != Callback::none) check_may_send();
        return is_leader() && !outcomes_->has_diverged();
    }
    [[nodiscard]] Stamp stamp() const override {
        return {leadership_term_id_, cluster_time_, outcomes_->unconfirmed(log_position_)};
    }
    bool request_close(std::int64_t session_id) override;
    ResponseBacklog& backlog() override { return backlog_; }
    void report(const std::exception& error) noexcept override;

  private:
    enum class State : std::uint8_t {
        open_streams,
        await_commit_position,
        await_recovery_state,
        load_snapshot,
        start_service,
        close_snapshot,
        acknowledge_start,
        active,
        take_snapshot,
        terminate,
        closed,
    };
    enum class JoinStep : std::uint8_t {
        none,
        add_subscription,
        await_image,
        acknowledge,
        open_responses,
    };
    /// The callback that runs now, where it restricts what the service may do.
    enum class Callback : std::uint8_t {
        none,
        start,
        terminate,
        role_change,
        background_work,
        query
    };

    struct Counters {
        std::unique_ptr<client::Counter> errors, max_cycle, slow_cycles, max_snapshot,
            slow_snapshots;
    };

    [[nodiscard]] bool is_leader() const noexcept {
        return role_ == Role::leader || planted(Fault::followers_answer);
    }

    // service_container.cpp
    void open_files();
    void connect();
    void install_handlers();
    bool tick();
    void update_mark_file(std::int64_t now_ns);
    int do_state();
    int open_streams();
    void create_service();
    [[nodiscard]] bool are_streams_open();
    int await_commit_position();
    int await_recovery_state();
    [[nodiscard]] bool declare_versions();
    int load_snapshot();
    void start_service();
    void fail_start(const std::string& why);
    int close_snapshot();
    int acknowledge_start();
    int do_active();
    int handle_requests();
    int take_snapshot();
    [[nodiscard]] bool is_flushing_before_termination();
    void begin_termination();
    int terminate();
    void end(const std::string& why, bool expected);
    void call_on_terminate() noexcept;
    void track_cycle(std::int64_t started_ns);
    void wait_idle(int work_count);
    void count_error() noexcept;
    void report_callback_error(const CallbackSite& site, const std::exception& error) noexcept;
    template <typename Step>
    void try_step(Step&& step) noexcept;

    // service_cluster.cpp
    template <typename Attempt>
    bool hand_over(std::string_view request, const Attempt& attempt);
    /// Returns false if the request must be carried out at once.
    bool hold(const HeldEffects::Effect& effect, ConstBytes bytes = {});
    /// Idles once, and returns the time that counts as waited.
    std::int64_t timed_idle();
    void note_snapshot_progress();
    int flush_responses();
    [[nodiscard]] bool is_in_snapshot_pause() const;
    bool is_store_busy();

    // service_reads.cpp
    void declare_interfaces();
    void attach_service();
    void run_query(FunctionRef<void()> query);
    void tick_reads();

    // service_outcomes.cpp
    void declare_outcomes();
    /// Returns false while the module has no room for the report.
    bool report_outcomes();
    [[nodiscard]] OutcomeProgress progress();
    void open_running_record();
    void note_last_outcome();
    void on_recalled_entry() override;
    void on_tables_changed() override;
    void on_marks(const MarksNotice& notice);
    void require_witnesses() noexcept;
    int confirm_outcomes();

    // service_undo.cpp
    [[nodiscard]] std::int64_t to_millis(std::int64_t time) const noexcept {
        return time_unit_ == TimeUnit::milliseconds
                   ? time
                   : time / (kNanosPerMilli / nanos_per(time_unit_));
    }
    [[nodiscard]] CommandPoint current_command() const noexcept {
        return {log_position_, to_millis(cluster_time_)};
    }
    bool begin_command() override;
    void end_command() noexcept override;
    [[nodiscard]] bool may_undo(CommandPoint command) const;
    void remember_failure(std::string_view cause);
    void undo_command(std::string_view cause) override;
    void on_undo_logged(std::int64_t position) override { unlogged_undos_.erase(position); }
    void on_erasure() override;
    int await_restart();
    [[nodiscard]] std::int64_t unlogged_undo() const;

    // service_changes.cpp
    /// It needs a new instance of the service for each leader, or a service without a cache.
    [[nodiscard]] bool can_replicate_changes();
    [[nodiscard]] bool may_answer_queries() const;
    int lead_changes(ChangeFlow& flow);
    void renew_service_if_stale();
    void read_ahead(ChangeFlow& flow);
    int send_changes(ChangeFlow& flow);

    // service_log.cpp
    void begin_join();
    int do_join();
    void attach_image();
    void finish_join();
    bool are_responses_open();
    void set_role(Role role);
    int poll_log();
    void leave_log();
    void note_latency();
    bool prepare_session(const wire::cluster::SessionOpenEvent& open) override;
    ClientSession& add_session(const wire::cluster::SessionOpenEvent& open) override;
    std::shared_ptr<ClientSession> remove_session(
        const wire::cluster::SessionCloseEvent& close) override;
    void batch_replies(ClientSession* session) override;
    void require_version(std::int32_t app_version) override;
    bool on_action(const wire::cluster::ClusterActionRequest& action) override;
    void on_failure(const CallbackSite& site, const std::exception& error) override;
    void on_error(const std::exception& error) override { report(error); }
    void on_slow_callback() override { tick(); }
    void close_responses() noexcept;

    /// Runs a callback under its restriction and puts back the one from before.
    template <typename Action>
    void within(Callback callback, Action&& action) {
        struct Restore {
            Callback& current;
            Callback before;
            ~Restore() { current = before; }
        } restore{callback_, std::exchange(callback_, callback)};
        static constexpr std::array kNames{
            "", "on_start", "on_terminate", "on_role_change", "do_background_work", "on_query"};
        const CallbackWatch::Scope watched(&watch_, kNames[static_cast<std::size_t>(callback)],
                                           log_position_);
        action();
    }

    ServiceContainerContext context_;
    platform::Platform platform_;
    std::string name_;
    std::unique_ptr<platform::IdleStrategy> idle_strategy_;

    std::optional<memory::ClusterMarkFile> mark_file_;
    std::optional<memory::DistinctErrorLog> error_log_;
    std::shared_ptr<client::Aeron> aeron_;
    bool is_aeron_owned_ = false;
    std::int64_t counter_handler_id_ = kNullValue;
    std::array<std::int64_t, 5> counter_registrations_{};
    Counters counters_;
    std::int64_t error_count_ = 0;
    CallbackErrorBudget callback_errors_;
    ErrorHandler callback_error_handler_;
    CallbackWatch watch_{platform_.clock, context_.cluster_id, context_.service_id};
    CallBatch replies_;  // It collects the replies to the current batch.
    std::optional<ContainerSession::BatchedReplies> batched_replies_;
    bool owns_service_ = false;

    State state_ = State::open_streams;
    Callback callback_ = Callback::none;
    std::atomic<std::int64_t> interrupt_ns_{INT64_MAX};
    bool is_active_ = false;
    bool is_commit_position_lost_ = false;
    bool is_terminate_called_ = false;
    std::int64_t last_tick_ns_ = 0;
    std::int64_t mark_file_deadline_ns_ = INT64_MIN;

    std::unique_ptr<ModuleLink> module_;
    ModuleRequests requests_;
    std::optional<std::int64_t> snapshot_recording_id_;
    std::unique_ptr<ServiceSnapshotLoader> loader_;
    std::string start_error_;
    std::unique_ptr<ServiceSnapshotTaker> taker_;
    const client::ExclusivePublication* saved_snapshot_ = nullptr;  // during on_take_snapshot
    std::int64_t snapshot_started_ns_ = 0;
    std::int64_t termination_deadline_ns_ = 0;
    std::optional<std::int64_t> last_flush_since_ns_;
    bool is_termination_expected_ = false;

    // The log.
    std::int32_t commit_position_id_ = -1;
    std::int64_t commit_position_registration_ = kNullValue;
    JoinStep join_step_ = JoinStep::none;
    JoinRequest joining_;
    std::int64_t log_subscription_id_ = kNullValue;
    std::unique_ptr<client::Subscription> log_subscription_;
    std::shared_ptr<client::Image> log_image_;
    struct LogHandler {
        Impl* container;
        client::ControlledAction operator()(ConstBytes message,
                                            const client::Header& header) const {
            return container->read(message, header);
        }
    };
    client::ImageControlledFragmentAssembler<LogHandler> log_assembler_{LogHandler{this}};
    // A leader whose store replicates its changes also reads the entries that are not committed.
    client::ImageControlledFragmentAssembler<> ahead_assembler_{
        [this](ConstBytes entry, const client::Header& header) {
            return changes()->read_ahead(entry, header) ? client::ControlledAction::continue_
                                                        : client::ControlledAction::abort;
        }};
    std::int64_t ahead_position_ = 0;
    std::int64_t joined_term_id_ = kNullValue;  // the last term before the log that is being read
    std::int64_t max_log_position_ = 0;
    std::int32_t snapshot_flag_mask_ = 0;
    std::unique_ptr<ContainerSession> opening_;  // its response publication is being added

    // Queries and events.
    std::optional<QueryServer> queries_;
    ServiceCounters service_counters_{context_.cluster_id, context_.service_id};
    std::int64_t service_counters_due_ns_ = INT64_MIN;
    CommandLatency latency_;
    CommandLatency query_latency_;

    // Outcomes.
    OutcomeProgress reported_;
    bool is_report_due_ = false;
    bool offers_changes_ = false;
    std::size_t witnesses_ = SIZE_MAX;  // as in MarksNotice
    std::int64_t started_ms_ = platform_.clock.epoch_ms();
    std::optional<RunningRecord> running_;
    bool cannot_record_ = false;

    // Failed commands.
    std::optional<UndoneCommands> undone_;
    std::set<std::int64_t> unlogged_undos_;
    std::int64_t restart_ns_ = 0;

    // Cluster state.
    SessionMap sessions_;
    ResponseBacklog backlog_{context_.slow_session_limit_ns,
                             [this](const std::exception& error) { report(error); },
                             [this](const client::Publication& written) { on_written(written); }};
    std::int32_t member_id_ = -1;
    Role role_ = Role::follower;
    // The log position at which this service last began a snapshot.
    std::optional<std::int64_t> snapshot_position_;
    ServiceVersions versions_;
};

}  // namespace tern::cluster
