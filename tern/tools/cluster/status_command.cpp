// tern status: the members of a cluster and their condition, from any machine.

#include "tern/observe/text.hpp"
#include "tern/tools/cluster/remote_cluster.hpp"
#include "tern/tools/cluster/status_report.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {
namespace {

int show_status(const ServiceOptions& options) {
    const auto report =
        status_report(RemoteCluster(options).ask_members(options.timeout_s, options.timeout_s));
    write_text(stdout, options.json ? to_line(report) + "\n" : status_text(report));
    return report["serving"] ? kExitSuccess : kExitFailure;
}

constexpr std::string_view kStatusHelp =
    "Asks every member for its role, its lag behind the leader, its latest snapshot, the length "
    "of\n"
    "its stored log and its free disk space. One endpoint is enough to find the other members.\n\n"
    "Examples:\n"
    "  tern status --endpoints alpha:9000,beta:9000,gamma:9000\n"
    "  tern status --endpoints alpha:9000 --json\n\n"
    "Exit codes: 0 the cluster is serving, 1 it is not or no member replied, 2 usage error.";

}  // namespace

void add_status_command(Command& tern) {
    auto options = std::make_shared<ServiceOptions>();
    options->timeout_s = 2;
    Command command =
        tern.add_command("status", "Show the members of a cluster and their condition");
    add_service_options(command, *options, "Seconds to wait for members that do not reply");
    command.footer(std::string(kStatusHelp));
    command.run_for_code([options] { return show_status(*options); });
}

}  // namespace tern::tools
