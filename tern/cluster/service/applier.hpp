#pragma once
// The one interpreter of the log: it turns entries into a service's callbacks. The container and
// the offline host derive from it, and supply the sessions and the effects. Spec: CST-4, CHG-1.
//
// Thread safety: none; the service's thread.

#include <cstdint>
#include <exception>
#include <memory>
#include <optional>
#include <string>

#include "tern/client/header.hpp"
#include "tern/cluster/service/callback_errors.hpp"
#include "tern/cluster/service/callback_watch.hpp"
#include "tern/cluster/service/clustered_service.hpp"
#include "tern/cluster/service/held_effects.hpp"
#include "tern/cluster/service/service_tables.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {

class ChangeFlow;

/// An entry cannot be decoded.
class MalformedEntry : public Error {
  public:
    using Error::Error;
};

class Applier : public Cluster {
  public:
    ~Applier() override;
    Applier(const Applier&) = delete;
    Applier& operator=(const Applier&) = delete;

    [[nodiscard]] std::int64_t log_position() const final { return log_position_; }
    [[nodiscard]] std::int64_t time() const final { return cluster_time_; }
    [[nodiscard]] TimeUnit time_unit() const final { return time_unit_; }
    [[nodiscard]] std::int32_t service_version() const final { return service_version_; }

    /// Takes the next committed entry. After `abort`, it must be offered again.
    client::ControlledAction read(ConstBytes entry, const client::Header& header) {
        if (must_pause()) return client::ControlledAction::abort;  // Ends the duty cycle.
        if (changes_ || !is_session_message(entry)) return read_event(entry, header);
        on_message(session_header_of(entry), entry.subspan(kSessionHeaderLength), header);
        return client::ControlledAction::continue_;
    }

    // These apply an entry that is already decoded, and ends at `position`.
    void on_message(const wire::cluster::SessionMessageHeader& from, ConstBytes payload,
                    const client::Header& header, std::int64_t position = kNullPosition);
    void on_session_open(const wire::cluster::SessionOpenEvent& open, std::int64_t position);
    void on_session_close(const wire::cluster::SessionCloseEvent& close, std::int64_t position);
    void on_timer(const wire::cluster::TimerEvent& timer, std::int64_t position);
    void on_new_term(const wire::cluster::NewLeadershipTermEvent& term);
    void on_outcome_entry(ConstBytes entry, std::int64_t position);

  protected:
    /// The watch is null if no other thread sends heartbeats during a long callback.
    Applier(std::int32_t service_id, CallbackWatch* watch);

    /// Call it after the service's on_start(), and again for each instance that replaces it.
    void attach(ClusteredService& service);
    void detach() noexcept;
    /// Where the log has been read up to. Entries before it may still wait for their changes.
    [[nodiscard]] std::int64_t read_position() const noexcept;
    /// Moves on to a position that no entry for the service precedes.
    void pass_to(std::int64_t position) noexcept;
    /// Whether the state is that of read_position(), as a snapshot needs.
    [[nodiscard]] bool is_state_committed() const noexcept;
    /// It is null until the log carries the changes of the service's store.
    [[nodiscard]] ChangeFlow* changes() const noexcept { return changes_.get(); }
    /// Runs a callback. Its exception goes to on_failure(), and the next entry follows.
    void call_service(const CallbackSite& site, FunctionRef<void()> callback);

    /// Returns false until the session can be opened.
    virtual bool prepare_session(const wire::cluster::SessionOpenEvent& /*open*/) { return true; }
    /// These two throw Error if the session exists already, or does not.
    virtual ClientSession& add_session(const wire::cluster::SessionOpenEvent& open) = 0;
    virtual std::shared_ptr<ClientSession> remove_session(
        const wire::cluster::SessionCloseEvent& close) = 0;
    /// Until the next call, the replies to this session may travel together. It may be null.
    virtual void batch_replies(ClientSession* /*session*/) {}
    /// Throws AgentTermination unless the service implements this packed version.
    virtual void require_version(std::int32_t app_version) = 0;
    /// Returns true if the host has begun a snapshot, and must read no further for now.
    virtual bool on_action(const wire::cluster::ClusterActionRequest& /*action*/) { return false; }
    /// These two are called while the exception is being handled.
    virtual void on_failure(const CallbackSite& site, const std::exception& error) = 0;
    virtual void on_error(const std::exception& error) = 0;
    virtual void on_termination(const CallbackSite& /*site*/) noexcept {}
    /// The tables have applied an entry, which may have confirmed outcomes.
    virtual void on_tables_changed() {}
    /// The entry at `recalled_position_` has been applied.
    virtual void on_recalled_entry() {}
    virtual void on_slow_callback() {}
    // These surround each command that can be undone (ONC-18).
    /// Returns false if the command has been undone, and must fail without running.
    virtual bool begin_command() = 0;
    virtual void end_command() noexcept {}
    /// The command has thrown, and may have spoilt the state.
    virtual void undo_command(std::string_view cause) = 0;
    virtual void on_undo_logged(std::int64_t /*position*/) {}
    virtual void on_erasure() {}

    /// A host resets these when it begins to read.
    struct Turn {
        int batched_calls = 0;
        int max_batched_calls = INT32_MAX;
        std::uint64_t commands = 0;
        std::int64_t first_timestamp = 0;
    };

    ServiceInterfaces interfaces_;
    OutcomeLedger* outcomes_ = &unused_outcomes_;
    Turn turn_;
    bool was_callback_slow_ = false;
    bool is_halted_ = false;          ///< The host reads no further entry.
    bool is_failure_undone_ = false;  ///< It is valid during on_failure().
    std::int64_t log_position_ = kNullPosition;
    std::int64_t recalled_position_ = 0;
    std::optional<std::int64_t> outcome_time_;  ///< of the last entry with an outcome
    std::int64_t cluster_time_ = 0;
    std::int64_t leadership_term_id_ = kNullValue;
    TimeUnit time_unit_ = TimeUnit::milliseconds;
    std::int32_t service_version_ = kNoServiceVersion;

  private:
    friend class ChangeFlow;

    [[nodiscard]] bool must_pause() const noexcept { return was_callback_slow_ || is_halted_; }
    void run_undoably(FunctionRef<void()> command, bool is_harmless) final;
    client::ControlledAction read_event(ConstBytes entry, const client::Header& header);
    [[nodiscard]] bool begins_changes(ConstBytes entry);
    client::ControlledAction apply(ConstBytes entry, const client::Header& header);
    client::ControlledAction on_batch(ConstBytes entry, const client::Header& header);
    client::ControlledAction on_cluster_action(const wire::cluster::ClusterActionRequest& action);
    void on_store_entry(const OutcomeEntry& entry);
    void change_version(std::int32_t version);
    ClientSession* find_speaker(std::int64_t session_id);
    template <typename Callback>
    void call(const CallbackSite& site, const Callback& callback);
    /// The same for an entry other than a message, which the service makes atomic by itself.
    void call_for_entry(const CallbackSite& site, FunctionRef<void()> callback);
    void end_callback();

    std::int32_t service_id_;
    CallbackWatch* watch_;
    ClusteredService* service_ = nullptr;
    ClientSession* last_speaker_ = nullptr;  // Messages come in runs.
    std::int64_t last_speaker_id_ = 0;
    OutcomeLedger unused_outcomes_;  // A service without calls has a ledger that is never on.
    std::unique_ptr<ChangeFlow> changes_;
};

}  // namespace tern::cluster
