// tern cluster-tool: the command line of ClusterTool (CST-11.1).

#include <fmt/format.h>

#include <utility>

#include "tern/base/duration.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/cluster_tool.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/directory_argument.hpp"

namespace tern::tools {
namespace {

struct ClusterToolArguments {
    std::string directory;
    std::string command;
    std::vector<std::string> arguments;
    DirectoryArgument named{.properties = {"aeron.cluster.dir"}};
    bool is_waiting = false;
    double wait_s = 60.0;
    bool json = false;
    bool accepts_loss = false;
};

/// The directory named by an option leaves its place to the command.
void take_named_directory(ClusterToolArguments& line) {
    const auto named = named_directory(line.named);
    if (!named || !ClusterTool::has_command(line.directory)) return;
    if (!line.command.empty()) line.arguments.insert(line.arguments.begin(), line.command);
    line.command = std::exchange(line.directory, *named);
}

void print_line(std::string_view line) { say("{}", line); }

int run(const ClusterToolArguments& line) {
    if (line.directory.empty() || line.command.empty()) {
        print_line(ClusterTool::help());
        return kExitRefused;
    }
    platform::Platform platform = platform::posix::make_platform();
    ClusterToolOptions options{
        .directory = observe::cluster_directory_of(line.directory, platform.storage),
        .properties = {},
        .json = line.json,
        .wait_ns = {},
        .accepts_loss = line.accepts_loss};
    options.properties.set_from_environment(platform.system.environment());
    for (const auto& define : line.named.defines) options.properties.set_from_define(define);
    if (line.is_waiting) {
        options.wait_ns = static_cast<std::int64_t>(line.wait_s * kNanosPerSecond);
    }
    if (!platform.storage.is_directory(line.directory)) {
        fmt::print(stderr, "ERR: cluster directory not found: {}\n",
                   printable(platform.storage.absolute(line.directory)));
        print_line(ClusterTool::help());
        return kExitRefused;
    }
    return ClusterTool(std::move(options), platform, print_line).run(line.command, line.arguments);
}

}  // namespace

void add_cluster_tool_command(Command& tern) {
    auto line = std::make_shared<ClusterToolArguments>();
    Command command = tern.add_command("cluster-tool", "Inspect or control a cluster member");
    command.add_option("DIR", line->directory, "The node's data directory or cluster directory");
    command.add_option("COMMAND", line->command, "One of the commands below");
    command.add_option("ARGS", line->arguments, "Arguments of the command");
    add_directory_options(command, line->named, "Same as DIR");
    command.add_seconds_flag(
        "--wait", line->is_waiting, line->wait_s, 0.0, 86'400.0,
        fmt::format("With shutdown: wait up to SECONDS for every member to stop (default {})",
                    line->wait_s));
    command.add_flag("--accept-loss", line->accepts_loss,
                     "With recover: confirm that commands which this log lacks are lost");
    command.add_flag("--json", line->json, "Print the result as one JSON object");
    command.footer(
        ClusterTool::command_list() +
        "\nThe commands from snapshot on act on the whole cluster, and work from any member.\n"
        "Without --wait, a successful shutdown has begun but may not have finished. With it,\n"
        "run the command on the leader.\n\n"
        "Exit codes: 0 success, 255 refused or not confirmed, 1 other failure, 2 usage error.\n"
        "\nExamples:\n"
        "  tern cluster-tool /var/lib/tern/cluster list-members\n"
        "  tern cluster-tool /var/lib/tern/cluster shutdown --wait 30\n"
        "  tern cluster-tool /var/lib/tern/cluster recovery-plan 1 --json");
    command.run_for_code([line] {
        take_named_directory(*line);
        return run(*line);
    });
}

}  // namespace tern::tools
