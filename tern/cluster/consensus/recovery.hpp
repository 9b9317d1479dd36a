#pragma once
// From a connected archive to services that stand where the log will go on (CON-2.3, CON-2.5):
//
//     stop a stale recording of the log -> plan -> recovery counter -> module snapshot -> services
//
// Where recording.log knows of no log there is no recording to stop; instead the archive is asked
// for one: a log that the archive has and recording.log has not means that recording.log was lost,
// and a start would forget what was acknowledged. It is refused (fatal), unless
// context.is_new_log_allowed or the file was seeded from a snapshot. A leader writes a term's row
// before the first byte of its log, so a crash never looks like this. Of a member among others a
// crash may, when it has just begun to follow for the first time; but then the file is there, and
// empty, and what the archive has counted for nobody.
//
// A state machine; failures are thrown as Error and end the start. No log is replayed here: that is
// part of the election.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "tern/archive/client/async_archive_client.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/cluster/consensus/recovery_plan_query.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/consensus/snapshot_loader.hpp"

namespace tern::cluster {

/// The archive has a log, but recording.log lists none.
class UnlistedLog : public Error {
    using Error::Error;
};

class Recovery {
  public:
    Recovery(ReplicaState& core, LogCheck check_log);
    ~Recovery();
    Recovery(const Recovery&) = delete;
    Recovery& operator=(const Recovery&) = delete;

    /// Goes as far as the plan, of which the services notice nothing.
    [[nodiscard]] bool poll_plan();
    [[nodiscard]] bool poll();
    /// Once poll_plan() was true.
    [[nodiscard]] const RecoveryPlan& plan() const { return plan_; }
    [[nodiscard]] const LogRecordingExtent& extent() const { return extent_; }
    /// The Aeron client of each service, once poll() has returned true.
    [[nodiscard]] const std::vector<std::int64_t>& service_client_ids() const {
        return service_client_ids_;
    }

  private:
    enum class State : std::uint8_t {
        stop_stale_recording,
        look_for_lost_log,
        plan,
        planned,
        await_recovery_counter,
        load_snapshot,
        await_services,
        done,
    };
    [[nodiscard]] bool is_seeded() const;
    void stop_stale_recording();
    [[nodiscard]] bool may_be_own(const archive::RecordingDescriptor& log) const;
    void begin_look_for_lost_log();
    void look_for_lost_log();
    void begin_plan();
    void make_plan();
    void check_log_reaches_snapshot() const;
    void begin_recovery_counter();
    void await_recovery_counter();
    void load_snapshot();
    void await_services();
    void check_services_are_there() const;

    ReplicaState& core_;
    LogCheck check_log_;
    State state_ = State::stop_stale_recording;
    std::int64_t request_id_ = -1;
    std::optional<archive::RecordingDescriptor> lost_log_;
    std::optional<RecoveryPlanQuery> query_;
    RecoveryPlan plan_;
    LogRecordingExtent extent_;
    client::AsyncResource<client::Counter> recovery_counter_;
    std::unique_ptr<SnapshotLoader> loader_;
    std::optional<std::int32_t> snapshot_app_version_;
    std::vector<std::int64_t> service_client_ids_;
};

}  // namespace tern::cluster
