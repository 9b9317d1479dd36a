// tern admin: snapshots, leadership transfers and membership changes from any machine.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/cluster/tool/operator_client.hpp"
#include "tern/node/member_list.hpp"
#include "tern/tools/cluster_tool_membership.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/remote_cluster.hpp"
#include "tern/tools/text.hpp"

namespace tern::tools {
namespace {

using cluster::OperatorAction;

struct AdminCommand {
    OperatorAction action;
    const char* name;
    const char* summary;
    const char* argument = nullptr;
    double timeout_s = 60;
};

constexpr std::array kAdminCommands{
    AdminCommand{OperatorAction::snapshot, "snapshot",
                 "Make sure that a snapshot covers everything committed so far", nullptr, 600},
    AdminCommand{OperatorAction::transfer, "transfer-leadership", "Make a member the leader", "ID"},
    AdminCommand{OperatorAction::raise_level, "raise-level", "Allow membership changes"},
    AdminCommand{OperatorAction::add, "add-member", "Add a learner, given as ID=HOST:PORT",
                 "MEMBER"},
    AdminCommand{OperatorAction::promote, "promote", "Make a learner a voter", "ID", 600},
    AdminCommand{OperatorAction::remove, "remove-member", "Remove a member", "ID"}};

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
    std::string argument;
};

cluster::OperatorWish parse_wish(const AdminCommand& command, const std::string& argument) {
    if (command.argument == nullptr) return {command.action};
    if (command.action != OperatorAction::add)
        return {command.action, node::parse_member_id(argument)};
    const auto member = parse_new_member(argument);
    return {command.action, member.id, endpoints_text(member)};
}

cluster::ChangeAnswer await_leaders_answer(const ServiceOptions& options,
                                           const cluster::OperatorWish& wish) {
    RemoteCluster remote(options);
    const auto statuses = remote.ask_members(std::min(kStatusGraceS, options.timeout_s),
                                             std::min(kStatusTimeoutS, options.timeout_s));
    cluster::OperatorClient client(remote.aeron(), remote.context(), remote.consensus_stream_id(),
                                   statuses, wish,
                                   static_cast<std::int64_t>(remote.platform().random.next_u64()));
    cluster::ChangeAnswer answer{.text = "no leader has answered"};
    std::int64_t show_ns = remote.platform().clock.nano_time() + kNanosPerSecond;
    remote.await(options.timeout_s, [&](std::int64_t now_ns) {
        if (const auto& latest = client.poll(now_ns)) {
            if (latest->text != answer.text) show_ns = now_ns + kNanosPerSecond;
            answer = *latest;
        }
        if (now_ns >= show_ns) {
            write_text(stderr, fmt::format("Waiting: {}.\n", printable(answer.text)));
            show_ns = INT64_MAX;
        }
        return answer.state != cluster::ChangeState::waiting;
    });
    return answer;
}

int run_admin_command(const AdminCommand& command, const AdminOptions& options) {
    const auto wish = parse_wish(command, options.argument);
    const auto answer = await_leaders_answer(options.service, wish);
    if (answer.state == cluster::ChangeState::refused)
        throw Error(fmt::format("the leader has refused: {}", printable(answer.text)));
    if (answer.state == cluster::ChangeState::waiting) {
        throw Unconfirmed(fmt::format("not confirmed: {}. Run the command again to resume it",
                                      printable(answer.text)));
    }
    nlohmann::ordered_json json{{"command", command.name}};
    std::string text;
    if (wish.action == OperatorAction::snapshot) {
        json["snapshot_position"] = std::stoll(answer.text);
        text = fmt::format("The leader has a snapshot at position {}.", printable(answer.text));
    } else if (wish.action == OperatorAction::transfer) {
        json["leader"] = wish.member_id;
        text = fmt::format("Member {} is the leader.", wish.member_id);
    } else {
        json["members"] = answer.text;
        text = change_done_text(static_cast<cluster::Change>(wish.action), wish.member_id,
                                answer.text);
    }
    write_text(stdout, (options.service.json ? to_line(json) : text) + "\n");
    return kExitSuccess;
}

}  // namespace

void add_admin_command(Command& tern) {
    Command admin = tern.add_command("admin", "Operate a cluster from any machine");
    admin.require_command();
    admin.footer(std::string(kAdminHelp));
    for (const AdminCommand& each : kAdminCommands) {
        auto options = std::make_shared<AdminOptions>();
        options->service.timeout_s = each.timeout_s;
        Command command = admin.add_command(each.name, each.summary);
        if (each.argument != nullptr)
            command.add_option(each.argument, options->argument, "The member").required();
        add_service_options(command, options->service, "Seconds to wait for the result");
        command.footer(std::string(kAdminHelp));
        command.run_for_code([&each, options] {
            return run_confirmed([&] { return run_admin_command(each, *options); });
        });
    }
}

}  // namespace tern::tools
