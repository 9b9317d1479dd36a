#pragma once
// The counters of a consensus module (CLF-14.2), allocated in upstream's order without waiting.
//
// begin() asks the driver for all of them; poll() until it says true; then at() gives each. close()
// removes them. Thread safety: none.

#include <array>
#include <cstdint>
#include <string>

#include "tern/client/aeron.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"

namespace tern::cluster {

/// How far a member is from being a voter. The values are those of a counter.
enum class RecoveryStage : std::uint8_t {
    voter,
    awaiting_admission,
    copying_snapshot,
    catching_up,
    unrecognised,  ///< Its log has no cluster identity, and the other members' logs have one.
    damaged,       ///< It still serves, and is waiting for a moment to replace its data.
};
inline constexpr std::int32_t kRecoveryStageTypeId = 292;

/// The result of the last comparison of the members' snapshots. The values are those of a counter.
enum class ComparisonResult : std::uint8_t { not_compared, equal, different };
inline constexpr std::int32_t kSnapshotComparisonTypeId = 293;
inline constexpr std::int32_t kComparedPositionTypeId = 294;
inline constexpr std::int32_t kDifferingMemberTypeId = 295;
/// A clause for people. `member_id` is -1 if no quorum agrees.
[[nodiscard]] std::string describe_difference(std::int64_t member_id, std::int64_t position);

/// How the outcomes of a member's log entries compare with the others'. The values are those of a
/// counter.
enum class OutcomeCondition : std::uint8_t {
    not_logged,
    agreed,
    differing,    ///< The members differ, but this one goes on serving.
    unconfirmed,  ///< Its responses have long been waiting for a verdict.
    diverged,     ///< It answers nobody until it has repaired itself.
};
inline constexpr std::int32_t kOutcomesTypeId = 283;
/// What has happened and what to do about it. It is empty if all is well.
[[nodiscard]] std::string_view describe_outcomes(OutcomeCondition condition);

/// Whether a member's disk use is bounded. The values are those of a counter.
enum class RetentionState : std::uint8_t { off, bounded, growing };
inline constexpr std::int32_t kRetentionTypeId = 296;
inline constexpr std::int32_t kSuccessorTypeId = 297;
inline constexpr std::int32_t kVoterCountTypeId = 298;
inline constexpr std::int32_t kLearnerTypeId = 299;
inline constexpr std::int32_t kServiceVersionTypeId = 288;
inline constexpr std::int32_t kRequestedVersionTypeId = 289;
inline constexpr std::int32_t kNewestVersionTypeId = 279;
inline constexpr std::int32_t kSnapshotLengthTypeId = 280;
inline constexpr std::int32_t kFaultyAccessFileTypeId = 270;

/// In the order of allocation.
enum class ModuleCounter : std::uint8_t {
    errors,
    state,
    election_state,
    election_count,
    leadership_term_id,
    node_role,
    commit_position,
    control_toggle,
    node_control_toggle,
    snapshot_count,
    timed_out_clients,
    max_cycle_time,
    cycle_threshold_exceeded,
    max_snapshot_duration,
    snapshot_threshold_exceeded,
    recovery_stage,       ///< Tern's own: a RecoveryStage
    snapshot_comparison,  ///< Tern's own, like the next two: a ComparisonResult
    compared_position,
    differing_member,
    leader_commit_position,  ///< Tern's own: as announced to a follower; on a leader, its own
    commands,                ///< Tern's own
    retention,               ///< Tern's own: a RetentionState
    successor,               ///< Tern's own: the member that an operator wants to lead, or -1
    voters,                  ///< Tern's own
    is_learner,              ///< Tern's own
    service_version,         ///< Tern's own: the version in force, or -1
    requested_version,       ///< Tern's own: the version that an operator wants, or -1
    impairments,             ///< Tern's own: a set of Impairments
    outcomes,                ///< Tern's own: an OutcomeCondition
    outage,                  ///< Tern's own: an Outage
    can_take_over,           ///< Tern's own
    snapshot_length,         ///< Tern's own: of the latest that has been read back
    newest_version,          ///< Tern's own: that its services implement, or -1
    faulty_access_file,  ///< Tern's own: 1 while the users file or HTTP's authorities are faulty
};
inline constexpr std::size_t kModuleCounterCount = 34;
/// Aeron's consensus module does not have this counter.
inline constexpr std::int32_t kLeaderCommitPositionTypeId = 290;
/// Nor does it have this one, which counts the client commands that a member appended as leader.
inline constexpr std::int32_t kCommandCountTypeId = 291;

class ModuleCounters {
  public:
    void begin(client::Aeron& aeron, const ConsensusModuleContext& context);
    /// True when all are there. Throws as Aeron::find_counter.
    bool poll();
    [[nodiscard]] bool is_ready() const noexcept { return is_ready_; }

    /// Only when ready.
    [[nodiscard]] client::Counter& at(ModuleCounter counter) const;
    void set(ModuleCounter counter, std::int64_t value) const { at(counter).set(value); }

    void close() noexcept;

  private:
    std::array<client::AsyncResource<client::Counter>, kModuleCounterCount> counters_;
    bool is_ready_ = false;
};

/// The driver has the state counter of a module of this cluster: one that lives, or has just gone.
[[nodiscard]] bool has_module(const memory::CountersReader& counters, std::int32_t cluster_id);

/// The module of another cluster on this driver sends to its services on the same control stream.
/// Each would then obey the other's module.
[[nodiscard]] bool is_control_stream_taken(const memory::CountersReader& counters,
                                           const ConsensusModuleContext& context);

/// "<name> - clusterId=<id>", as most counters of a cluster are labelled.
[[nodiscard]] std::string cluster_counter_label(std::string_view name, std::int32_t cluster_id);

}  // namespace tern::cluster
