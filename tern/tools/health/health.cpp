#include "tern/tools/health/health.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <variant>

#include "tern/cluster/backup/bucket_status.hpp"
#include "tern/cluster/backup/cluster_backup.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/impairments.hpp"
#include "tern/cluster/service/callback_watch.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/observe/cluster_view.hpp"
#include "tern/observe/component_files.hpp"
#include "tern/observe/driver_files.hpp"
#include "tern/observe/life.hpp"
#include "tern/observe/own_counters.hpp"
#include "tern/observe/text.hpp"

namespace tern::tools {
namespace {

using cluster::BackupState;
using cluster::ElectionState;
using cluster::ModuleState;
namespace type = memory::counter_type;

struct Verdict {
    bool is_healthy;
    std::string meaning;
    bool is_undecided = false;
    std::string warning{};
    std::optional<cluster::Outage> outage{};
};

Verdict verdict_of(observe::Life life) {
    switch (life) {
        case observe::Life::alive:
            return {true, "running"};
        case observe::Life::starting:
            return {false, "still starting: wait, or run `tern errors`"};
        case observe::Life::ended:
            return {false, "has exited: start it again"};
        default:
            return {false, "heartbeat is stale: the process was killed or hangs; restart it"};
    }
}

Verdict verdict_of_driver(const DriverFiles& files, observe::Life life) {
    const auto shows_fault = [](const CounterSample& counter) {
        return counter.type_id == type::kFaultyAccessFile && counter.value != 0;
    };
    if (life != observe::Life::alive ||
        std::ranges::none_of(sample_counters(files.cnc().counters()), shows_fault))
        return verdict_of(life);
    return {false,
            "its peers file or ca.pem is not in force: run `tern certs check` on its certificate "
            "directory, and correct the file"};
}

std::int64_t count_errors(ConstBytes log) {
    return memory::for_each_error(log, INT64_MIN, [](const auto&) {});
}

/// Counters of a cluster's member in its driver's file.
class MemberCounters {
  public:
    MemberCounters(platform::Storage& storage, const memory::ClusterMarkFields& member)
        : counters_(sample_counters(DriverFiles(storage, member.aeron_directory).cnc().counters())),
          cluster_id_(member.cluster_id) {}

    template <typename State>
    [[nodiscard]] std::optional<State> get(std::int32_t type_id) const {
        const CounterSample* const found =
            observe::OwnCounters(counters_, cluster_id_).find(type_id);
        if (found == nullptr) return std::nullopt;
        return static_cast<State>(found->value);
    }

    [[nodiscard]] cluster::Impairments impairments() const {
        return get<cluster::Impairments>(cluster::kImpairmentsTypeId).value_or(0);
    }

    [[nodiscard]] cluster::OutcomeCondition outcomes() const {
        return get<cluster::OutcomeCondition>(cluster::kOutcomesTypeId)
            .value_or(cluster::OutcomeCondition::not_logged);
    }

    [[nodiscard]] std::optional<cluster::Outage> outage() const {
        return observe::outage_in(counters_, cluster_id_);
    }
    [[nodiscard]] std::optional<observe::LogPositions> positions() const {
        return observe::log_positions(counters_, cluster_id_);
    }

  private:
    std::vector<CounterSample> counters_;
    std::int32_t cluster_id_;
};

/// What a member is waiting for. Only some states of an election depend on the other members.
std::string_view election_activity(ElectionState state) {
    switch (state) {
        case ElectionState::init:
            return "preparing for the election; if this lasts, run `tern errors`";
        case ElectionState::canvass:
            return "looking for a leader, or for a majority of the members to elect one";
        case ElectionState::nominate:
        case ElectionState::candidate_ballot:
        case ElectionState::follower_ballot:
            return "waiting for the result of a vote";
        case ElectionState::leader_log_replication:
        case ElectionState::leader_ready:
            return "elected, and waiting for the followers to catch up with its log";
        case ElectionState::leader_replay:
        case ElectionState::follower_replay:
            return "replaying its log to its services";
        case ElectionState::leader_init:
            return "elected, and waiting for its archive and services to join the log";
        case ElectionState::follower_log_replication:
            return "copying the terms that it missed from the leader's archive";
        case ElectionState::follower_catchup_init:
        case ElectionState::follower_catchup_await:
        case ElectionState::follower_catchup:
            return "catching up with the leader through its catch-up endpoint";
        default:
            return "joining the leader's log through its log endpoint";
    }
}

/// Empty for a voter.
std::string_view recovery_activity(cluster::RecoveryStage stage) {
    switch (stage) {
        case cluster::RecoveryStage::voter:
        case cluster::RecoveryStage::damaged:
            return {};
        case cluster::RecoveryStage::awaiting_admission:
            return "not a voter: it is new or has lost data, and is waiting for the other members; "
                   "its log says for which";
        case cluster::RecoveryStage::copying_snapshot:
            return "copying a snapshot from another member";
        case cluster::RecoveryStage::catching_up:
            return "not a voter yet: it is catching up with the leader";
        case cluster::RecoveryStage::unrecognised:
            return "refused by the other members, because its data has no cluster identity; if it "
                   "is a backup of this cluster, stop it and run `cluster-tool mark-recovering`";
    }
    return "recovering";
}

std::string impairment_text(const MemberCounters& counters, std::int32_t member_id) {
    return fmt::format("member {} is impaired: {}", member_id,
                       cluster::describe_impairments(counters.impairments()));
}

/// The member goes on serving in these cases, and equal states can be written differently.
std::string warning_of_module(const MemberCounters& counters, std::int32_t member_id) {
    if (counters.get<cluster::RecoveryStage>(cluster::kRecoveryStageTypeId) ==
        cluster::RecoveryStage::damaged) {
        return fmt::format(
            "the stored data of member {} is damaged, and will be replaced when a quorum of the "
            "other members is serving",
            member_id);
    }
    if (counters.get<cluster::ComparisonResult>(cluster::kSnapshotComparisonTypeId) !=
        cluster::ComparisonResult::different) {
        return counters.impairments() == 0 ? std::string(describe_outcomes(counters.outcomes()))
                                           : impairment_text(counters, member_id);
    }
    return cluster::describe_difference(
        counters.get<std::int64_t>(cluster::kDifferingMemberTypeId).value_or(-1),
        counters.get<std::int64_t>(cluster::kComparedPositionTypeId).value_or(0));
}

Verdict verdict_of_module(const MemberCounters& counters, std::int32_t member_id) {
    const auto state = counters.get<ModuleState>(type::kConsensusModuleState);
    const auto election = counters.get<ElectionState>(type::kClusterElectionState);
    const auto role = counters.get<cluster::Role>(type::kClusterNodeRole);
    if (!state || !election || !role) {
        return {false, "no counters yet: it is starting, or waiting for its archive"};
    }
    if (*state >= ModuleState::quitting) {
        return {false, fmt::format("shutting down ({})", cluster::to_string(*state))};
    }
    if ((counters.impairments() & ~cluster::impairment::kWarnings) != 0)
        return {false, impairment_text(counters, member_id)};
    if (counters.get<bool>(cluster::kFaultyAccessFileTypeId).value_or(false)) {
        return {false,
                "its users file or tern.http.client.ca.file is not in force: correct the file that "
                "the member's log names; no restart is needed"};
    }
    if (counters.outcomes() >= cluster::OutcomeCondition::unconfirmed)
        return {false, std::string(describe_outcomes(counters.outcomes()))};
    const auto stage = counters.get<cluster::RecoveryStage>(cluster::kRecoveryStageTypeId);
    const auto activity = recovery_activity(stage.value_or(cluster::RecoveryStage::voter));
    if (!activity.empty()) return {false, std::string(activity)};
    // The election counter reads INIT until recovery is over and the first election begins.
    if (*state == ModuleState::init &&
        (*election == ElectionState::init || *election == ElectionState::closed)) {
        return {false,
                "recovering: it is waiting for its archive, or for its services to attach and "
                "load their snapshots"};
    }
    if (*election != ElectionState::closed) {
        return {false, fmt::format("in an election ({}): {}", cluster::to_string(*election),
                                   election_activity(*election))};
    }
    std::string meaning = fmt::format("member {} is {} and {}", member_id,
                                      cluster::to_string(*role), cluster::to_string(*state));
    if (*state == ModuleState::suspended)
        meaning += ": it accepts no commands until `cluster-tool resume`";
    auto warning = warning_of_module(counters, member_id);
    if (!warning.empty()) meaning += "; warning: " + warning;
    return {true, std::move(meaning), false, std::move(warning)};
}

/// The positions of a member that should be committing. A follower does not apply the log while it
/// takes a snapshot.
std::optional<observe::LogPositions> expected_progress(const MemberCounters& counters) {
    const auto positions = counters.positions();
    const auto state = counters.get<ModuleState>(type::kConsensusModuleState);
    if (positions && !positions->is_leader && state == ModuleState::snapshot) return std::nullopt;
    return positions;
}

std::string stall_text(const observe::LogPositions& positions) {
    if (positions.is_leader) {
        return fmt::format(
            "commit is stalled at position {} with {} uncommitted; check the followers, the disks "
            "and the network's MTU",
            positions.commit, format_bytes(positions.backlog()));
    }
    return fmt::format(
        "it receives no log and stays at position {}, {} behind the leader's commit position; "
        "check its log endpoint, its disk and the network's MTU",
        positions.commit, format_bytes(positions.backlog()));
}

/// A backup that is copying renews its deadline with every reply from the cluster.
Verdict verdict_of_backup(const MemberCounters& counters, std::int64_t now_ms) {
    constexpr std::int64_t kLongestQueryMs = 10'000;
    const auto state = counters.get<BackupState>(type::kClusterBackupState);
    if (!state) return {false, "no counters yet: it is starting"};
    const std::string text(cluster::to_string(*state));
    if (*state == BackupState::closed) return {false, "shutting down"};
    if (*state == BackupState::reset_backup) {
        return {false, text + ": restarting after a failure; run `tern errors` for the cause"};
    }
    const auto deadline_ms =
        counters.get<std::int64_t>(type::kClusterBackupQueryDeadline).value_or(now_ms);
    if (*state == BackupState::backup_query && deadline_ms < now_ms - kLongestQueryMs) {
        return {false, text +
                           ": the backup is not advancing, because it has found no member to copy "
                           "from; check that the cluster is serving, and run `tern errors`"};
    }
    return {true, text};
}

/// Adds the age of the last upload to `meaning`. The result is empty while the bucket keeps up.
std::string bucket_problem(const platform::Platform& platform, const std::string& directory,
                           std::string& meaning) {
    constexpr std::int64_t kLongestLagMs = 10'000;
    const auto status = cluster::BucketStatus::read(platform.storage, directory);
    if (!status) return {};
    const std::int64_t now_ms = platform.clock.epoch_ms();
    meaning += status->uploaded_ms == 0 ? "; nothing is in the bucket yet"
                                        : fmt::format("; the last upload was {} s ago",
                                                      (now_ms - status->uploaded_ms) / 1000);
    if (!status->problem().empty())
        return "the bucket has a problem: " + printable(status->problem());
    if (status->lag_ms(now_ms) < kLongestLagMs) return {};
    return fmt::format("the bucket lacks the last {} s of the log; check its speed and the network",
                       status->lag_ms(now_ms) / 1000);
}

/// A member serves without its bucket, so only a backup counts as unhealthy.
Verdict with_bucket(Verdict verdict, const platform::Platform& platform,
                    const std::string& directory, bool is_backup) {
    const std::string problem = bucket_problem(platform, directory, verdict.meaning);
    if (problem.empty()) return verdict;
    verdict.meaning += (is_backup ? "; " : "; warning: ") + problem;
    verdict.is_healthy = verdict.is_healthy && !is_backup;
    if (verdict.warning.empty()) verdict.warning = problem;
    return verdict;
}

/// If several members are examined, one that sees an outage decides.
std::optional<cluster::Outage> outage_of(const std::vector<ComponentHealth>& components) {
    std::optional<cluster::Outage> outage;
    for (const ComponentHealth& part : components) outage = std::max(outage, part.outage);
    return outage;
}

class Examination {
  public:
    Examination(const platform::Platform& platform, StallWatch& stalls)
        : platform_(platform), stalls_(stalls) {}

    [[nodiscard]] ComponentHealth look_at(const observe::ComponentFiles& files) {
        return std::visit([&](const auto& mark) { return look_at(files.directory, mark); },
                          files.mark);
    }

  private:
    [[nodiscard]] static ComponentHealth health(std::string component, std::string directory,
                                                observe::Life life, Verdict verdict,
                                                std::int64_t pid, ConstBytes error_log) {
        return {std::move(component),    std::move(directory),       life == observe::Life::alive,
                verdict.is_healthy,      std::move(verdict.meaning), pid,
                count_errors(error_log), verdict.is_undecided,       std::move(verdict.warning),
                verdict.outage};
    }

    [[nodiscard]] ComponentHealth look_at(const std::string& directory, std::monostate /*driver*/) {
        try {
            const DriverFiles files(platform_.storage, directory);
            const observe::Life life = observe::life_of(files.cnc(), platform_);
            return health("MEDIA_DRIVER", directory, life, verdict_of_driver(files, life),
                          files.cnc().pid(), files.cnc().error_log());
        } catch (const Error& error) {  // none is there, or it is just starting
            return health("MEDIA_DRIVER", directory, observe::Life::ended, {false, error.what()},
                          -1, {});
        }
    }

    [[nodiscard]] ComponentHealth look_at(const std::string& directory,
                                          const memory::ArchiveMarkFile& mark) {
        const observe::Life life = observe::life_of(mark, platform_);
        return health("ARCHIVE", directory, life, verdict_of(life), mark.pid(), mark.error_log());
    }

    [[nodiscard]] Verdict verdict_of_member(const std::string& directory,
                                            const memory::ClusterMarkFields& fields) {
        const MemberCounters counters(platform_.storage, fields);
        Verdict verdict = verdict_of_module(counters, fields.member_id);
        const auto positions = verdict.is_healthy ? expected_progress(counters) : std::nullopt;
        const auto progress = stalls_.observe(directory, positions, platform_.clock.nano_time());
        if (positions && progress == StallWatch::Result::stalled) {
            verdict = {false, fmt::format("{}, but {}", verdict.meaning, stall_text(*positions))};
        }
        verdict.outage = counters.outage();
        verdict.is_undecided = progress == StallWatch::Result::undecided;
        return verdict;
    }

    /// Of one that is alive.
    [[nodiscard]] Verdict verdict_of_work(const std::string& directory,
                                          memory::ClusterComponent component,
                                          const memory::ClusterMarkFields& fields) {
        using memory::ClusterComponent;
        try {
            if (component == ClusterComponent::consensus_module) {
                return with_bucket(verdict_of_member(directory, fields), platform_, directory,
                                   /*is_backup=*/false);
            }
            if (component == ClusterComponent::backup) {
                return with_bucket(
                    verdict_of_backup({platform_.storage, fields}, platform_.clock.epoch_ms()),
                    platform_, directory, /*is_backup=*/true);
            }
            auto slow = cluster::find_slow_callback(
                DriverFiles(platform_.storage, fields.aeron_directory).cnc().counters(),
                fields.cluster_id, fields.service_id);
            return slow.empty() ? verdict_of(observe::Life::alive)
                                : Verdict{false, printable(slow)};
        } catch (const Error& error) {  // its driver has gone
            return {false, error.what()};
        }
    }

    [[nodiscard]] ComponentHealth look_at(const std::string& directory,
                                          const memory::ClusterMarkFile& mark) {
        const observe::Life life = observe::life_of(mark, platform_);
        return health(std::string(memory::to_string(mark.component())), directory, life,
                      life == observe::Life::alive
                          ? verdict_of_work(directory, mark.component(), mark.fields())
                          : verdict_of(life),
                      mark.pid(), mark.error_log());
    }

    platform::Platform platform_;
    StallWatch& stalls_;
};

}  // namespace

std::vector<ComponentHealth> health_of(const std::vector<std::string>& directories,
                                       const platform::Platform& platform, StallWatch& stalls) {
    Examination examination(platform, stalls);
    std::vector<ComponentHealth> found;
    for (const observe::ComponentFiles& files :
         observe::find_components(directories, platform.storage)) {
        found.push_back(examination.look_at(files));
    }
    return found;
}

bool are_alive(const std::vector<ComponentHealth>& components) {
    return std::ranges::all_of(components, &ComponentHealth::is_alive);
}

bool are_healthy(const std::vector<ComponentHealth>& components) {
    return std::ranges::all_of(components, &ComponentHealth::is_healthy);
}

std::string health_text(const std::vector<ComponentHealth>& components) {
    std::string text;
    for (const ComponentHealth& part : components) {
        text += fmt::format("{}: {} in {}", part.is_healthy ? "healthy" : "NOT healthy",
                            part.component, part.directory);
        if (part.pid > 0) text += fmt::format(", pid {}", part.pid);
        text += fmt::format(": {}", part.meaning);
        if (part.errors > 0) text += fmt::format("; distinct errors logged: {}", part.errors);
        text += "\n";
    }
    if (const auto outage = outage_of(components);
        outage.value_or(cluster::kServing) != cluster::kServing)
        text += fmt::format("The cluster is not serving: {}\n", observe::describe_outage(*outage));
    return text;
}

nlohmann::ordered_json health_json(const std::vector<ComponentHealth>& components) {
    nlohmann::ordered_json report{{"healthy", are_healthy(components)},
                                  {"components", nlohmann::ordered_json::array()}};
    const auto outage = outage_of(components);
    report["serving"] = nullptr;
    report["cause"] = nullptr;
    if (outage) report["serving"] = outage == cluster::kServing;
    if (outage && outage != cluster::kServing) report["cause"] = cluster::cause_of(*outage).name;
    for (const ComponentHealth& part : components) {
        report["components"].push_back({{"component", part.component},
                                        {"directory", part.directory},
                                        {"alive", part.is_alive},
                                        {"healthy", part.is_healthy},
                                        {"meaning", part.meaning},
                                        {"pid", part.pid},
                                        {"errors", part.errors}});
    }
    return report;
}

}  // namespace tern::tools
