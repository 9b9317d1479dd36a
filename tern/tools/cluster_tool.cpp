#include "tern/tools/cluster_tool.hpp"

#include <fmt/format.h>

#include <fmt/ranges.h>
#include <algorithm>
#include <array>

#include "tern/base/append_format.hpp"
#include "tern/base/duration.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/tool/recording_log_rewrite.hpp"
#include "tern/cluster/tool/snapshot_fallback.hpp"
#include "tern/observe/life.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/try_open_mapped.hpp"
#include "tern/tools/cluster_mark_text.hpp"
#include "tern/tools/cluster_tool_commands.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/error_text.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {

using cluster::ModuleState;
using cluster::RecordingLog;
using nlohmann::ordered_json;

namespace {

constexpr std::size_t kNameColumn = 33;

ordered_json to_json(const cluster::RecordingLogEntry& entry) {
    constexpr std::array kTypes{"TERM", "SNAPSHOT", "STANDBY_SNAPSHOT"};
    const auto type = static_cast<std::size_t>(static_cast<std::int32_t>(entry.type));
    ordered_json json{{"recording_id", entry.recording_id},
                      {"leadership_term_id", entry.leadership_term_id},
                      {"term_base_log_position", entry.term_base_log_position},
                      {"log_position", entry.log_position},
                      {"timestamp", entry.timestamp},
                      {"service_id", entry.service_id},
                      {"type", type < kTypes.size() ? kTypes[type] : "UNKNOWN"},
                      {"is_valid", entry.is_valid},
                      {"entry_index", entry.entry_index}};
    if (!entry.archive_endpoint.empty()) json["archive_endpoint"] = entry.archive_endpoint;
    return json;
}

}  // namespace

ordered_json rows_json(std::span<const cluster::RecordingLogEntry> rows) {
    auto json = ordered_json::array();
    for (const auto& row : rows) json.push_back(to_json(row));
    return json;
}

// --- the table of commands

std::span<const ClusterTool::Command> ClusterTool::commands() {
    using Arguments = std::span<const std::string>;
    static constexpr ToggleCommand kValidate{cluster::NodeControlToggle::validate_recording_log,
                                             ModuleState::active, 30 * kNanosPerSecond};
    static const std::array kCommands{
        Command{"describe", "Print the mark files of the consensus module and its services.",
                [](ClusterTool& tool, Arguments) { return tool.describe(); }},
        Command{"pid", "Print the process id of the consensus module or backup.",
                [](ClusterTool& tool, Arguments) { return tool.pid(); }},
        Command{"recovery-plan", "Show what a restart would load. Takes the number of services.",
                [](ClusterTool& tool, Arguments a) { return tool.recovery_plan(a); }},
        Command{"recording-log", "List the terms and snapshots in recording.log.",
                [](ClusterTool& tool, Arguments) { return tool.recording_log(); }},
        Command{"sort-recording-log",
                "Sort recording.log (stopped node). Fails if it is already sorted.",
                [](ClusterTool& tool, Arguments) { return tool.sort_recording_log(); }},
        Command{"seed-recording-log-from-snapshot",
                "Drop the log and keep only the newest snapshot (stopped node).",
                [](ClusterTool& tool, Arguments) { return tool.seed_recording_log(); }},
        Command{"errors", "Show the error logs of the module, its driver and its services.",
                [](ClusterTool& tool, Arguments) { return tool.errors(); }},
        Command{"list-members", "List the members, their log positions and the leader.",
                [](ClusterTool& tool, Arguments) { return tool.list_members(); }},
        Command{"backup-query", "Show when a backup next polls; pass a delay to reschedule it.",
                [](ClusterTool& tool, Arguments a) { return tool.backup_query(a); }},
        Command{"invalidate-latest-snapshot",
                "Make the next start ignore the newest snapshot (stopped node).",
                [](ClusterTool& tool, Arguments) { return tool.invalidate_latest_snapshot(); }},
        Command{"is-leader", "Exit with 0 only if this node is running and is the leader.",
                [](ClusterTool& tool, Arguments) { return tool.is_leader(); }},
        Command{"service-version", "Show which version of the service is in force.",
                [](ClusterTool& tool, Arguments) { return tool.service_version(); }},
        Command{
            "describe-latest-cm-snapshot",
            "Decode the consensus module's part of the newest snapshot.",
            [](ClusterTool& tool, Arguments) { return tool.describe_latest_module_snapshot(); }},
        Command{"validate-recording-log",
                "Start a check for snapshots that the archive lacks; see errors.",
                [](ClusterTool& tool, Arguments) { return tool.toggle(kValidate); }},
        Command{"member-state", "Show the cluster identity, and whether this member votes.",
                [](ClusterTool& tool, Arguments) { return tool.member_state(); }},
        Command{"bootstrap", "Found a new cluster now, with a majority of its members.",
                [](ClusterTool& tool, Arguments) { return tool.bootstrap(); }},
        Command{"mark-recovering", "Make a member restored from a copy catch up (stopped node).",
                [](ClusterTool& tool, Arguments) { return tool.mark_recovering(); }},
        Command{"recover", "Go on from this log after losing a quorum (stopped node).",
                [](ClusterTool& tool, Arguments) { return tool.recover(); }},
        Command{"lower-level", "Undo raise-level; run it on every member (stopped node).",
                [](ClusterTool& tool, Arguments) { return tool.lower_level(); }},
    };
    return kCommands;
}

bool ClusterTool::has_command(std::string_view name) {
    return find_operation(name) != nullptr ||
           std::ranges::find(commands(), name, &Command::name) != commands().end();
}

std::string ClusterTool::help() {
    return "Usage: tern cluster-tool DIR COMMAND [ARGS] [OPTIONS]\n\n" + command_list();
}

std::string ClusterTool::command_list() {
    std::string text = "Commands:\n";
    for (const Command& command : commands()) {
        append_format(text, "  {:<{}} {}\n", command.name, kNameColumn, command.help);
    }
    for (const ClusterOperation& each : cluster_operations()) {
        append_format(text, "  {:<{}} {}.\n",
                      fmt::format("{} {}", each.name, fmt::join(each.arguments, " ")), kNameColumn,
                      each.summary);
    }
    return text;
}

std::int64_t tool_timeout_ns(const Properties& properties) {
    return properties.get_duration_ns("aeron.cluster.tool.timeout", 0);
}

ClusterTool::ClusterTool(ClusterToolOptions options, platform::Platform platform, Out out)
    : options_(std::move(options)),
      platform_(platform),
      out_(std::move(out)),
      directory_(platform.storage, options_.directory),
      timeout_ns_(tool_timeout_ns(options_.properties)) {}

int ClusterTool::run(const std::string& command, std::span<const std::string> arguments) {
    const auto found = std::ranges::find(commands(), command, &Command::name);
    if (!has_command(command)) {
        out_(fmt::format("Unknown command: {}", command));
        out_(help());
        return kExitRefused;
    }
    if (options_.wait_ns && command != "shutdown") {
        throw ConfigurationError(
            fmt::format("--wait applies only to shutdown, not to {}", command));
    }
    if (options_.accepts_loss && command != "recover") {
        throw ConfigurationError(
            fmt::format("--accept-loss applies only to recover, not to {}", command));
    }
    const int exit_code = found != commands().end() ? found->run(*this, arguments)
                                                    : operate(*find_operation(command), arguments);
    if (options_.json) out_(to_line(json_));
    return exit_code;
}

// --- what all commands use

void ClusterTool::print(std::string_view line) {
    if (!options_.json) out_(line);
}

int ClusterTool::fail(const std::string& message) { return fail(message, kExitRefused); }

int ClusterTool::fail(const std::string& message, int exit_code) {
    print(message);
    json_["error"] = message;
    return exit_code;
}

bool ClusterTool::await(std::int64_t timeout_ns, const std::function<bool()>& is_done) {
    const auto idle = platform::make_idle_strategy("backoff");
    const std::int64_t deadline_ns = platform_.clock.nano_time() + timeout_ns;
    while (!is_done()) {
        if (platform_.clock.nano_time() - deadline_ns >= 0) return false;
        idle->idle(0);
    }
    return true;
}

bool ClusterTool::await_mark_file() {
    return await(timeout_ns_, [&] { return directory_.has_module(); });
}

int ClusterTool::refuse_without_mark_file() {
    return fail(fmt::format("{} does not exist.", memory::kClusterMarkFileName));
}

bool ClusterTool::is_node_running() const {
    if (!directory_.has_module()) return false;
    // A crash can leave a mark file without a header. No node runs with such a file.
    const auto path = directory_.module_mark_path();
    if (platform_.storage.file_size(path) < memory::kMarkHeaderLength) return false;
    return observe::is_running(memory::ClusterMarkFile::open(platform_.storage, path), platform_);
}

int ClusterTool::refuse_while_running(std::string_view file_name) {
    return fail(fmt::format(
        "{} was not changed because the node in {} is running. Stop the node and try again.",
        file_name, directory_.path()));
}

// --- commands on files

int ClusterTool::describe() {
    const auto now_ms = platform_.clock.epoch_ms();
    json_["components"] = ordered_json::array();
    const auto show = [&](const memory::ClusterMarkFile& mark) {
        print(type_line(mark, now_ms));
        print(header_line(mark));
        json_["components"].push_back(tools::to_json(mark));
    };
    if (await_mark_file()) {
        show(directory_.open_module());
    } else {
        (void)refuse_without_mark_file();
    }
    for (const auto& path : directory_.service_mark_paths()) {
        print(fmt::format("INFO: mark file exists: {}", path));
        show(directory_.open_mark(path));
    }
    return kExitSuccess;
}

int ClusterTool::pid() {
    if (!await_mark_file()) return kExitRefused;
    const auto pid = directory_.open_module().pid();
    print(fmt::format("{}", pid));
    json_["pid"] = pid;
    return kExitSuccess;
}

int ClusterTool::recording_log() {
    const RecordingLog log(platform_.storage, directory_.path(), RecordingLog::Open::read_only, 0);
    for (const auto& notice : log.notices()) complain("{}", notice);
    print(cluster::to_string(log));
    json_["entries"] = rows_json(log.entries());
    return kExitSuccess;
}

int ClusterTool::sort_recording_log() {
    if (is_node_running()) return refuse_while_running(cluster::kRecordingLogFileName);
    const bool is_changed = cluster::sort_recording_log(platform_.storage, directory_.path());
    json_["sorted"] = is_changed;
    return is_changed ? kExitSuccess : kExitRefused;
}

int ClusterTool::seed_recording_log() {
    if (is_node_running()) return refuse_while_running(cluster::kRecordingLogFileName);
    if (RecordingLog(platform_.storage, directory_.path(), RecordingLog::Open::read_only, 0)
            .latest_snapshots(0)
            .empty()) {
        json_["seeded"] = false;
        return fail(fmt::format(
            "{} in {} was not changed because it lists no valid snapshot, and dropping the log "
            "would lose all state. Start the cluster and take a snapshot first.",
            cluster::kRecordingLogFileName, directory_.path()));
    }
    cluster::seed_recording_log_from_snapshot(platform_.storage, directory_.path());
    json_["seeded"] = true;
    return kExitSuccess;
}

int ClusterTool::invalidate_latest_snapshot() {
    if (is_node_running()) return refuse_while_running(cluster::kRecordingLogFileName);
    const auto path = platform::join_path(directory_.path(), cluster::kRecordingLogFileName);
    if (!platform_.storage.exists(path)) throw Error(path + " does not exist");
    RecordingLog log(platform_.storage, directory_.path(), RecordingLog::Open::create_or_read_write,
                     1);
    const auto need =
        cluster::why_latest_snapshot_is_needed(log, platform_.storage, directory_.path(),
                                               options_.properties.get("aeron.archive.dir", ""));
    if (!need.empty()) {
        json_["invalidated"] = false;
        return fail(fmt::format(
            "Nothing was changed. The latest snapshot is the last one that this member can start "
            "from: {}. If it is damaged, restore the member from its peers or from a backup.",
            need));
    }
    const bool is_done = log.invalidate_latest_snapshot();
    print(fmt::format(" invalidate latest snapshot: {}", is_done));
    json_["invalidated"] = is_done;
    return is_done ? kExitSuccess : kExitRefused;
}

void ClusterTool::print_errors(const memory::ClusterMarkFile& mark) {
    print(type_line(mark, platform_.clock.epoch_ms()));
    print("Cluster component error log:");
    print(error_log_text(mark.error_log()));
    json_["logs"].push_back({{"log", mark.path()},
                             {"component", memory::to_string(mark.component())},
                             {"errors", errors_json(mark.error_log())}});
}

int ClusterTool::errors() {
    int exit_code = kExitSuccess;
    json_["logs"] = ordered_json::array();
    if (await_mark_file()) {
        const auto mark = directory_.open_module();
        print_errors(mark);
        const auto directory = mark.fields().aeron_directory;
        print(fmt::format("\nAeron driver error log (directory: {}):", directory));
        const auto path = platform::join_path(directory, memory::kCncFileName);
        if (const auto mapping = platform_.storage.exists(path)
                                     ? platform::try_open_mapped(platform_.storage, path,
                                                                 platform::Access::read_only)
                                     : nullptr) {
            const memory::CncFile cnc(mapping->bytes());
            print(error_log_text(cnc.error_log()));
            json_["logs"].push_back({{"log", path},
                                     {"component", "MEDIA_DRIVER"},
                                     {"errors", errors_json(cnc.error_log())}});
        } else {
            // Upstream stops here; the services' logs are wanted most when the driver is gone.
            exit_code = fail("missing file for cnc : " + path, kExitFailure);
        }
    } else {
        (void)refuse_without_mark_file();
    }
    for (const auto& path : directory_.service_mark_paths()) {
        print(fmt::format("INFO: mark file exists: {}", path));
        print_errors(directory_.open_mark(path));
    }
    return exit_code;
}

}  // namespace tern::tools
