// The commands of ClusterTool that change who the members of a cluster are (CON-24).

#include "tern/tools/cluster_tool_membership.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/cluster/tool/change_client.hpp"
#include "tern/cluster/tool/member_state_edits.hpp"
#include "tern/node/member_directory.hpp"
#include "tern/tools/cluster_tool.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/text.hpp"

namespace tern::tools {
namespace {

using cluster::Change;
using cluster::ChangeState;

constexpr std::int64_t kFirstAnswerTimeoutNs = 15 * kNanosPerSecond;
constexpr std::int64_t kChangeTimeoutNs = 60 * kNanosPerSecond;
/// A new member may have yet to be started, and has to copy a snapshot.
constexpr std::int64_t kPromotionTimeoutNs = 600 * kNanosPerSecond;
/// A reason for waiting is shown once it has lasted this long.
constexpr std::int64_t kQuietWaitNs = kNanosPerSecond;

void require_arguments(std::span<const std::string> arguments, std::size_t count,
                       std::string_view usage) {
    if (arguments.size() != count)
        throw ConfigurationError(fmt::format("usage: tern cluster-tool DIR {}", usage));
}

/// As `--members` takes it, if it can.
std::string members_option(const std::string& member_list) {
    const auto list = node::member_list_of(member_list);
    return list ? "--members " + node::format_member_list(*list)
                : fmt::format("-Daeron.cluster.members='{}'", printable(member_list));
}

cluster::Configuration stored_configuration(platform::Storage& storage,
                                            const std::string& directory) {
    return cluster::MemberStateFile(storage, directory)
        .state()
        .value_or(cluster::MemberState{})
        .configuration;
}

}  // namespace

cluster::ClusterMember parse_new_member(const std::string& text) {
    if (!text.contains('=') && !text.contains(',')) {
        throw ConfigurationError(
            fmt::format("'{}' has no member id. Write the new member as ID=HOST:PORT, with an id "
                        "that the cluster has never used",
                        text));
    }
    const auto members = cluster::parse_cluster_members(
        text.contains('=') ? node::aeron_member_string(node::parse_member_list(text)) : text);
    if (members.size() != 1) throw ConfigurationError("members are added one at a time");
    return members.front();
}

std::string endpoints_text(const cluster::ClusterMember& member) {
    const auto entry = cluster::encode_cluster_members({&member, 1});
    return entry.substr(entry.find(',') + 1);
}

std::string change_done_text(Change change, std::int32_t member_id,
                             const std::string& member_list) {
    switch (change) {
        case Change::raise_level:
            return "The cluster is at level 1, so its members can be changed.";
        case Change::add:
            return fmt::format(
                "Member {} has been added. Start it with empty directories, its id and {}",
                member_id, members_option(member_list));
        case Change::promote:
            return fmt::format("Member {} is a voter.", member_id);
        case Change::remove:
            break;
    }
    return fmt::format(
        "Member {} has been removed. Update the clients' endpoints, and the "
        "members' start commands to {}",
        member_id, members_option(member_list));
}

std::optional<cluster::ChangeAnswer> ClusterTool::await_change(
    Change change, const cluster::ClusterMember& member) {
    const auto node = directory_.open_module().fields();
    const auto aeron = connect(node.aeron_directory);
    cluster::ChangeClient client(*aeron, node, change, member.id, endpoints_text(member));
    const auto begin_ns = platform_.clock.nano_time();
    std::optional<cluster::ChangeAnswer> answer;
    std::string reason;
    std::int64_t show_ns = INT64_MAX;
    const auto default_ns = change == Change::promote ? kPromotionTimeoutNs : kChangeTimeoutNs;
    (void)await(timeout_ns_ > 0 ? timeout_ns_ : default_ns, [&] {
        const auto now_ns = platform_.clock.nano_time();
        if (!is_node_running()) return true;
        aeron->do_work();
        answer = client.poll(now_ns);
        if (!answer) return now_ns - begin_ns >= kFirstAnswerTimeoutNs;
        if (std::exchange(reason, answer->text) != answer->text) show_ns = now_ns + kQuietWaitNs;
        if (now_ns >= show_ns) {
            print(fmt::format("Waiting: {}.", printable(reason)));
            show_ns = INT64_MAX;
        }
        return answer->state != ChangeState::waiting;
    });
    return answer;
}

int ClusterTool::change_membership(Change change, const cluster::ClusterMember& member) {
    if (!await_mark_file()) return refuse_without_mark_file();
    auto answer = await_change(change, member);
    // A member that learns of its own removal stops before it can pass the leader's answer on.
    const auto stored = stored_configuration(platform_.storage, directory_.path());
    if (answer && change == Change::remove &&
        member.id == directory_.open_module().fields().member_id && stored.id.is_set() &&
        !stored.contains(member.id)) {
        answer = {ChangeState::done, stored.member_list};
    }
    if (!answer)
        return fail(
            "No answer came. Check that this member and the leader are running, and that neither "
            "runs Aeron or an earlier release of Tern.");
    if (answer->state == ChangeState::refused)
        return fail(fmt::format("The leader has refused: {}.", printable(answer->text)));
    if (answer->state == ChangeState::waiting) {
        return fail(
            fmt::format("The change is not confirmed: {}. Run the command again to resume it.",
                        printable(answer->text)));
    }
    json_["members"] = answer->text;
    print(change_done_text(change, member.id, answer->text));
    return kExitSuccess;
}

int ClusterTool::raise_level(std::span<const std::string> arguments) {
    require_arguments(arguments, 0, "raise-level");
    return change_membership(Change::raise_level, {});
}

int ClusterTool::add_member(std::span<const std::string> arguments) {
    require_arguments(arguments, 1, "add-member ID=HOST:PORT");
    return change_membership(Change::add, parse_new_member(arguments[0]));
}

int ClusterTool::change_member(Change change, std::span<const std::string> arguments) {
    require_arguments(arguments, 1, change == Change::promote ? "promote ID" : "remove-member ID");
    cluster::ClusterMember member;
    member.id = node::parse_member_id(arguments[0]);
    return change_membership(change, member);
}

int ClusterTool::replace_member(std::span<const std::string> arguments) {
    require_arguments(arguments, 2, "replace-member OLD-ID ID=HOST:PORT");
    const auto old_id = node::parse_member_id(arguments[0]);
    const auto added = parse_new_member(arguments[1]);
    // A repeated command may find that the old member is gone already.
    const auto stored = stored_configuration(platform_.storage, directory_.path());
    const bool is_known = !stored.id.is_set() || stored.contains(old_id) ||
                          (old_id < stored.next_member_id && stored.contains(added.id));
    if (!is_known || old_id == added.id) {
        return fail(
            fmt::format("Nothing was changed. Name a member of the cluster, and then its "
                        "replacement with a new id."));
    }
    int exit_code = change_membership(Change::add, added);
    if (exit_code == kExitSuccess) exit_code = change_membership(Change::promote, added);
    return exit_code == kExitSuccess ? change_member(Change::remove, arguments.first(1))
                                     : exit_code;
}

int ClusterTool::lower_level() {
    auto& storage = platform_.storage;
    if (is_node_running()) return refuse_while_running(cluster::kMemberStateFileName);
    const auto stored = stored_configuration(storage, directory_.path());
    if (!stored.id.is_set())
        return fail(fmt::format("{} has no membership to give up. Nothing was changed.",
                                directory_.path()));
    const auto own_id = cluster::MemberStateFile(storage, directory_.path()).state()->member_id;
    if (!stored.contains(own_id) || stored.voter_count != std::ssize(stored.members())) {
        return fail(
            "Nothing was changed. Level 0 has only voters: promote or remove all learners first, "
            "and leave out members that have been removed.");
    }
    const auto data_directory = platform::join_path(directory_.path(), "..");
    if (node::is_data_directory(data_directory, storage)) {
        const auto list = node::member_list_of(stored.member_list);
        if (!list)
            return fail(
                "Nothing was changed. A member has ports that --members cannot express; replace it "
                "first.");
        node::store_member_list(data_directory, *list, storage);
    }
    cluster::lower_level(storage, directory_.path());
    json_["members"] = stored.member_list;
    print(
        fmt::format("This member is at level 0. Do the same on every other member, check that all "
                    "print this list, and start them with {}",
                    members_option(stored.member_list)));
    return kExitSuccess;
}

}  // namespace tern::tools
