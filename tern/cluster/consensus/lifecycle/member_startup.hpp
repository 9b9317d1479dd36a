#pragma once
// From a connected archive to a member that can hold an election (CON-2, CON-19, CON-20):
//
//     read the plan -> be admitted -> install a snapshot -> verify it -> load it, start the
//     services
//
// A voter with usable data needs neither admission nor installation. All of this comes before the
// services start, because a service container loads a snapshot only then, and Aeron's would take a
// replay that ends at damage for a complete one.
//
// A state machine; failures are thrown as Error and end the start. Thread safety: the module's
// thread.

#include <cstdint>
#include <optional>
#include <string>

#include "tern/base/retry_delay.hpp"
#include "tern/cluster/consensus/install/recording_cleanup.hpp"
#include "tern/cluster/consensus/install/snapshot_installation.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/recovery.hpp"
#include "tern/cluster/consensus/retention/retention.hpp"
#include "tern/cluster/consensus/scrub/scrubber.hpp"
#include "tern/cluster/consensus/stores/store_startup.hpp"

namespace tern::cluster {

class MemberStartup {
  public:
    MemberStartup(ModuleCore& core, RecordingCleanup& cleanup, Scrubber& scrubber,
                  Retention& retention, PageExchange& pages, StoreUpkeep& upkeep);

    [[nodiscard]] bool poll();
    void on_signal(const archive::RecordingSignal& signal);
    /// Empty until the plan has been read.
    [[nodiscard]] std::optional<rules::LogEnd> log_end() const { return log_end_; }
    [[nodiscard]] bool is_installing() const { return step_ == Step::install; }
    /// Once poll() has returned true.
    [[nodiscard]] const Recovery& recovery() const { return *recovery_; }

  private:
    enum class Step : std::uint8_t {
        plan,
        await_admission,
        install,
        verify,
        make_room,
        load,
        await_copy
    };

    void begin_plan();
    void read_plan();
    void on_missing(const MissingRecording& missing);
    void ask_for_copy(std::string missing, std::string advice);
    void await_copy();
    void await_admission();
    void install();
    void make_room();
    void begin_load();
    void await_space();
    void verify();
    void choose_source();
    void choose_replacement();
    void use_earlier_snapshot();
    void plan_again();
    [[nodiscard]] bool do_others_serve() const;
    [[nodiscard]] bool is_useful(const PeerStatus& source) const;
    [[nodiscard]] std::string reason_to_wait() const;
    void explain(const std::string& reason);

    ModuleCore& core_;
    RecordingCleanup& cleanup_;
    Scrubber& scrubber_;
    Retention& retention_;
    PageExchange& pages_;
    StoreUpkeep& upkeep_;
    StoreStartup stores_{core_, pages_};
    bool have_all_been_asked_ = false;  // for the damaged pages of a store
    Step step_ = Step::plan;
    std::optional<Recovery> recovery_;
    std::optional<rules::LogEnd> log_end_;
    std::optional<SnapshotInstallation> installation_;
    std::string snapshot_damage_;  // It is empty unless the latest snapshot must be replaced.
    std::optional<SnapshotCopy> replacement_;  // replaces the snapshot, but keeps the log
    bool has_installed_ = false;
    std::size_t failures_ = 0;
    RetryDelay retry_delay_;
    std::int64_t retry_ns_ = INT64_MIN;
    std::int64_t begin_ns_;
    std::int64_t next_explanation_ns_;
    std::string explanation_;
    std::string missing_;  // what the member lacks, in the step await_copy
    std::string advice_;
    bool is_log_missing_ = false;
    bool is_log_unlisted_ = false;  // The archive has a log, and recording.log is missing.
};

}  // namespace tern::cluster
