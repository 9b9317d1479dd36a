// The commands of ClusterTool that read or change a member's identity and standing (CON-19.5).

#include <fmt/format.h>

#include "tern/base/duration.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/restore/assessment.hpp"
#include "tern/cluster/tool/member_state_edits.hpp"
#include "tern/tools/clients/consumer_advice.hpp"
#include "tern/tools/cluster_tool.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools {
namespace {

constexpr std::int64_t kBootstrapTimeoutNs = 10 * kNanosPerSecond;

/// Returns nothing if there is no log, or if its archive is not where it is expected.
std::optional<cluster::Assessment> assess_survivor(platform::Storage& storage,
                                                   const std::string& directory,
                                                   const Properties& properties) {
    cluster::MemberDirectories directories;
    try {
        directories = cluster::find_member_directories(storage, directory,
                                                       properties.get("aeron.archive.dir", ""));
    } catch (const Error&) {
        const auto state = cluster::MemberStateFile(storage, directory).state();
        if (!state || !state->is_diverged) return std::nullopt;
        throw Error(fmt::format(
            "{} was not changed. A quorum has outvoted this member, so its log must be checked: "
            "name its archive directory with aeron.archive.dir",
            directory));
    }
    cluster::StoredLog log(storage, std::move(directories));
    if (!log.recording()) return std::nullopt;
    return cluster::Assessor(std::move(log), {}, [](auto...) {}).finish();
}

}  // namespace

int ClusterTool::member_state() {
    const cluster::MemberStateFile file(platform_.storage, directory_.path());
    if (file.is_damaged()) {
        return fail(
            fmt::format("{} is damaged. At its next start, the member will replace its data "
                        "with a copy from the other members.",
                        file.path()));
    }
    const auto state = file.state().value_or(cluster::MemberState{});
    const auto identity = cluster::to_string(state.identity);
    const auto standing = cluster::to_string(state.standing);
    print(fmt::format("cluster identity    {}", identity));
    print(fmt::format("standing            {}", standing));
    json_["identity"] = state.identity.is_set() ? nlohmann::ordered_json(identity) : nullptr;
    json_["standing"] = standing;
    json_["level"] = state.configuration.id.is_set() ? 1 : 0;
    if (const auto& configuration = state.configuration; configuration.id.is_set()) {
        print(fmt::format("membership          version {} ({})", configuration.id.version,
                          cluster::describe_members(configuration.members())));
        json_["membership_version"] = configuration.id.version.value();
    }
    json_["last_term_id"] = -1;
    json_["committed_position"] = file.committed().position;
    if (platform_.storage.exists(
            platform::join_path(directory_.path(), cluster::kRecordingLogFileName))) {
        const cluster::RecordingLog log(platform_.storage, directory_.path(),
                                        cluster::RecordingLog::Open::read_only, 0);
        if (const auto* term = log.find_last_term()) {
            print(fmt::format("last term           {}", term->leadership_term_id));
            json_["last_term_id"] = term->leadership_term_id;
        }
    }
    print(fmt::format("committed position  {} or later", file.committed().position));
    return kExitSuccess;
}

int ClusterTool::bootstrap() {
    auto& storage = platform_.storage;
    const auto is_founded = [&] {
        const cluster::MemberStateFile file(storage, directory_.path());
        // A single member has no such file, and its first term shows that it has founded a cluster.
        if (!file.state()) {
            return storage.file_size(
                       platform::join_path(directory_.path(), cluster::kRecordingLogFileName)) > 0;
        }
        return file.state()->identity.is_set() ||
               file.state()->standing != cluster::rules::Standing::lost;
    };
    json_["founded"] = false;
    if (!is_node_running()) {
        return fail(
            fmt::format("No member is running in {}. Start a majority of the members first.",
                        directory_.path()));
    }
    if (is_founded()) return fail("This member already belongs to a cluster. Nothing was changed.");
    const auto request = platform::join_path(directory_.path(), cluster::kBootstrapFileName);
    (void)storage.create(request, {.exclusive = false});
    // A member stores the cluster's identity first, and becomes a voter afterwards.
    const auto is_voter = [&] {
        const auto state = cluster::MemberStateFile(storage, directory_.path()).state();
        return state ? state->standing == cluster::rules::Standing::voter : is_founded();
    };
    const bool is_done = await(timeout_ns_ > 0 ? timeout_ns_ : kBootstrapTimeoutNs, is_voter);
    storage.remove(request);
    if (!is_done && !is_founded()) {
        return fail(
            "No cluster was founded. A majority of the members must be running, and none of them "
            "may have any data. The member's log says what it is waiting for.");
    }
    json_["founded"] = true;
    print("The cluster has been founded.");
    if (!is_voter())
        print("This member is not a voter yet. `tern health` says what it is waiting for.");
    return member_state();
}

int ClusterTool::recover() {
    const bool is_running = is_node_running();
    const auto assessment =
        is_running ? std::nullopt
                   : assess_survivor(platform_.storage, directory_.path(), options_.properties);
    if (assessment) {
        const auto& intact = assessment->intact;
        for (const auto& warning : intact.warnings) print(fmt::format("Warning: {}.", warning));
        for (const auto& loss : intact.losses) print(fmt::format("Known loss: {}.", loss));
        json_["position"] = intact.parts.front().to;
        json_["warnings"] = intact.warnings;
        json_["losses"] = intact.losses;
        if (assessment->has_hole || assessment->needs_outvoted_snapshot) {
            return fail(
                "Nothing was changed, because a cluster cannot continue in this directory. Use "
                "another member, or copy what is left with `tern restore DIR NEW --accept-loss`.");
        }
    } else if (!is_running) {
        print(
            "The log was not checked. If there is one, name its directory with aeron.archive.dir.");
    }
    if (!options_.accepts_loss) {
        return fail(
            "Nothing was changed. `recover` starts a new cluster from this member's log, and any "
            "acknowledged command that only other members had is lost. Run it on the member with "
            "the most recent log (see member-state), and confirm with --accept-loss.");
    }
    if (is_running) return refuse_while_running(cluster::kMemberStateFileName);
    cluster::accept_loss(platform_, directory_.path(),
                         assessment ? assessment->unusable_snapshots : std::set<std::int64_t>{});
    const int exit_code = member_state();
    print(json_["level"] == 1
              ? "Start this member, which is now the only one. Add the others with new ids and "
                "empty directories."
              : "Start this member, and start every other member with empty directories.");
    if (assessment && assessment->intact.is_suspended)
        print("The cluster is suspended. Once it runs, use `tern cluster-tool DIR resume`.");
    if (assessment) print(consumer_advice(assessment->intact.parts.front().to));
    return exit_code;
}

int ClusterTool::mark_recovering() {
    if (is_node_running()) return refuse_while_running(cluster::kMemberStateFileName);
    cluster::mark_recovering(platform_.storage, directory_.path());
    return member_state();
}

}  // namespace tern::tools
