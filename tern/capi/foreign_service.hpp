#pragma once
// A StateMachine whose behaviour is a table of C callbacks.
//
// What a callback sends is queued, and carried out after it has returned. So nothing waits or
// throws while the user's frames are on the stack, and a callback that fails has sent nothing.
//
// Thread safety: as for any service.

#include <cstdint>
#include <exception>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "tern/capi/callback.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::capi {

/// A tern_service that owns its event options, its schema and the description of its handlers.
struct ServiceTable : tern_service {
    std::vector<cluster::EventOptions> event_options;
    std::vector<std::string> schema_steps;
    std::string handler_list{};
};

/// Returns a copy of the table. Throws if it cannot be used. With `has_schema`, it inherits one.
[[nodiscard]] ServiceTable checked_service(const tern_service* service, bool has_schema = false);

/// What the latest tern_sql_result points to.
struct SqlOutput {
    cluster::SqlResult result;
    std::vector<tern_sql_value> values;
    std::vector<tern_bytes> columns;
};

class ForeignService final : public cluster::StateMachine {
  public:
    enum class Request : std::uint8_t {
        answer,
        offer,
        schedule_timer,
        cancel_timer,
        close_session,
        record,
    };

    /// The user's instance is created by on_start(). `owner` is for is_inside_callback_of().
    explicit ForeignService(ServiceTable table, const void* owner = nullptr);
    ~ForeignService() override;
    ForeignService(const ForeignService&) = delete;
    ForeignService& operator=(const ForeignService&) = delete;

    /// Creates the instance before on_start(), so that it can choose its options.
    void create_and_configure();

    [[nodiscard]] void* instance() const noexcept { return instance_; }
    /// Why a callback has failed, or empty.
    [[nodiscard]] const std::string& failure() const noexcept { return failure_; }
    /// Throws CallbackError if one has.
    void check_not_failed() const;

    // For the functions that take a context.
    void queue(Request kind, std::int64_t id, ConstBytes bytes = {}, std::int64_t deadline_ns = 0);
    /// It is not queued, so that events_full() and a failed entry behave as in C++.
    void emit_now(ConstBytes event);
    /// The refusal is thrown when the callback has returned.
    void refuse(const auto& refusal) { refusal_ = std::make_exception_ptr(refusal); }
    using StateMachine::caller;
    using StateMachine::cancel_command;
    using StateMachine::events_full;
    using StateMachine::schedule_command;
    using StateMachine::set_metric;
    using StateMachine::store;
    [[nodiscard]] SqlOutput& sql_output() noexcept { return sql_output_; }
    [[nodiscard]] tern_cluster_info cluster_info();
    [[nodiscard]] std::span<const std::int64_t> session_ids();
    [[nodiscard]] cluster::ClientSession* find_session(std::int64_t id);

    void on_start(cluster::Cluster& cluster, client::Image* snapshot) override;
    void on_message(cluster::ClientSession* sender, ConstBytes message) override;
    void save(cluster::SnapshotWriter& snapshot) override;
    void load(ConstBytes record) override;
    void on_query(std::string_view caller, ConstBytes request, std::string& reply) const override;
    void on_timer_event(std::int64_t id, std::int64_t timestamp) override;
    void on_session_open(cluster::ClientSession& session, std::int64_t timestamp) override;
    void on_session_close(cluster::ClientSession& session, std::int64_t timestamp,
                          cluster::CloseReason reason) override;
    void on_new_leadership_term_event(std::int64_t term_id, std::int64_t log_position,
                                      std::int64_t timestamp, std::int64_t term_base_log_position,
                                      std::int32_t leader_id, std::int32_t log_session_id,
                                      cluster::TimeUnit time_unit,
                                      std::int32_t app_version) override;
    void on_service_version_change(std::int32_t previous_version) override;
    void on_role_change(cluster::Role role) override;
    [[nodiscard]] std::optional<cluster::ServiceVersions> implemented_versions() const override;
    [[nodiscard]] bool canonical_snapshots() const override {
        return table_.canonical_snapshots != 0 || table_.save == nullptr;
    }
    [[nodiscard]] bool reads_only_store() const override { return table_.reads_only_store != 0; }
    [[nodiscard]] bool replies_depend_on_member() const override {
        return table_.replies_depend_on_member != 0;
    }
    [[nodiscard]] bool throws_before_changes() const override {
        return table_.fails_before_changes != 0;
    }
    [[nodiscard]] cluster::ServiceInterfaces service_interfaces() override {
        cluster::ServiceInterfaces interfaces = StateMachine::service_interfaces();
        interfaces.has_events = !table_.event_options.empty();
        return interfaces;
    }

  private:
    [[nodiscard]] bool saves_state() const override { return table_.save != nullptr; }

    struct QueuedRequest {
        Request kind;
        std::int64_t id;
        std::int64_t deadline_ns;
        std::size_t length;  ///< of its part of queued_bytes_
    };
    struct Site {
        std::string_view name;
        Callback::Kind kind = Callback::Kind::log_entry;
        cluster::ClientSession* session = nullptr;
        std::string* output = nullptr;
    };

    /// Calls `function` unless it is null, and then carries out what it queued.
    template <typename Function, typename... Arguments>
    void notify(const Site& site, Function* function, Arguments... arguments);
    /// Returns TERN_OK, or TERN_AGAIN from `save`. Any other result fails the service.
    std::int32_t invoke(const Site& site, FunctionRef<std::int32_t(tern_context)> call);
    /// The same for a query, whose failure fails nothing else.
    void ask(std::string_view name, std::string& reply,
             FunctionRef<std::int32_t(tern_context)> call);
    void add_handlers();
    void create();
    void carry_out_requests(cluster::SnapshotWriter* snapshot);
    [[noreturn]] void fail(std::string_view callback, std::string_view why);

    ServiceTable table_;
    const void* owner_;
    void* instance_ = nullptr;
    bool is_created_ = false;
    bool is_started_ = false;
    bool is_queueing_ = false;  // It stays set if an allocation for a request fails.
    std::string failure_;
    std::exception_ptr refusal_;  // if the last callback has refused

    cluster::ClientSession* subject_ = nullptr;  // the session that the last callback was about
    std::vector<QueuedRequest> requests_;
    std::vector<std::byte> queued_bytes_;
    std::vector<std::int64_t> session_ids_;
    SqlOutput sql_output_;
};

}  // namespace tern::capi
