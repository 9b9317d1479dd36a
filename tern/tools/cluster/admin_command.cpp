// tern admin: the cluster-wide operations, from any machine.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/cluster/control/client.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/cluster/operations.hpp"
#include "tern/tools/cluster/remote_cluster.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {
namespace {

constexpr double kStatusGraceS = 1;
constexpr double kStatusTimeoutS = 15;

constexpr std::string_view kAdminHelp =
    "These commands need an operator's certificate, or an operator in the cluster's users file.\n"
    "The leader logs each request with the operator's name. All of them can safely be repeated.\n\n"
    "Examples:\n"
    "  tern admin snapshot --endpoints alpha:9000 --certs certs/ops\n"
    "  tern admin add-member 3=delta:9000 --endpoints alpha:9000 --certs certs/ops\n\n"
    "Exit codes: 0 done, 1 refused or unreachable, 2 usage error, 4 not confirmed in time.";

struct AdminOptions {
    ServiceOptions service;
    std::vector<std::string> arguments;
};

/// Returns the text of the leader's confirmation, or throws.
std::string await_confirmation(RemoteCluster& remote,
                               const std::vector<cluster::MemberStatus>& statuses,
                               cluster::ControlRequest request, double timeout_s) {
    request.id = static_cast<std::int64_t>(remote.platform().random.next_u64());
    cluster::ControlClient client(remote.aeron(), request, remote.context(),
                                  remote.consensus_stream_id(), statuses);
    cluster::ChangeAnswer answer{.text = "no leader has answered"};
    WaitingNotice notice([](const std::string& line) { write_text(stderr, line + "\n"); });
    remote.await(timeout_s, [&](std::int64_t now_ns) {
        answer = client.poll(now_ns).value_or(answer);
        notice.update(answer.text, now_ns);
        return answer.state != cluster::ChangeState::waiting;
    });
    if (answer.state == cluster::ChangeState::refused)
        throw Error(fmt::format("the leader has refused: {}", printable(answer.text)));
    if (answer.state == cluster::ChangeState::waiting) {
        throw Unconfirmed(fmt::format("not confirmed: {}. Run the command again to resume it",
                                      printable(answer.text)));
    }
    return answer.text;
}

/// A repeated command may find that the old member is gone already.
void check_replacement(std::int32_t old_id, std::int32_t new_id,
                       const cluster::ClusterMembers& members) {
    const auto has = [&](std::int32_t id) {
        return std::ranges::count(members, id, &cluster::ClusterMember::id) > 0;
    };
    if (old_id != new_id && (has(old_id) || has(new_id))) return;
    throw Error(
        "nothing was changed. Name a member of the cluster, and then its replacement with a new "
        "id");
}

int run_admin_command(const ClusterOperation& operation, const AdminOptions& options) {
    const auto requests = operation.requests(options.arguments);
    const double timeout_s = options.service.timeout_s;
    RemoteCluster remote(options.service);
    nlohmann::ordered_json json{{"command", operation.name}};
    for (const auto& request : requests) {
        const auto statuses = remote.ask_members(std::min(kStatusGraceS, timeout_s),
                                                 std::min(kStatusTimeoutS, timeout_s));
        if (requests.size() > 1)
            check_replacement(requests.back().number, requests[1].number,
                              cluster::best_informed(statuses).members);
        const auto text = describe_result(
            request, await_confirmation(remote, statuses, request, timeout_s), json);
        if (!options.service.json) say("{}", text);
    }
    if (options.service.json) write_text(stdout, to_line(json) + "\n");
    return kExitSuccess;
}

}  // namespace

void add_admin_command(Command& tern) {
    Command admin = tern.add_command("admin", "Operate a cluster from any machine");
    admin.require_command();
    admin.footer(std::string(kAdminHelp));
    for (const ClusterOperation& each : cluster_operations()) {
        auto options = std::make_shared<AdminOptions>();
        options->service.timeout_s = each.timeout_s;
        Command command = admin.add_command(std::string(each.name), std::string(each.summary));
        options->arguments.resize(each.arguments.size());
        for (std::size_t i = 0; i < each.arguments.size(); ++i) {
            const char* description = "The member";
            if (std::string_view(each.arguments[i]) == "VERSION") description = "The version";
            if (each.steps.front() == cluster::Operation::set_limit)
                description = i == 0 ? "The limit" : "Its new value";
            if (each.steps.front() == cluster::Operation::revoke) description = "The peer's name";
            if (each.steps.front() == cluster::Operation::forget_backup)
                description = "The backup's name";
            command.add_option(each.arguments[i], options->arguments[i], description).required();
        }
        add_service_options(command, options->service, "Seconds to wait for the result");
        command.footer(std::string(kAdminHelp));
        command.run_for_code([&each, options] {
            return run_confirmed([&] { return run_admin_command(each, *options); });
        });
    }
}

}  // namespace tern::tools
