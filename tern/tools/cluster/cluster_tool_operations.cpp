// The commands of ClusterTool for the whole cluster. A follower passes them on to its leader.

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/cluster/control/client.hpp"
#include "tern/cluster/tool/member_state_edits.hpp"
#include "tern/node/member_directory.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/cluster_tool.hpp"
#include "tern/tools/cluster_tool_commands.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools {
namespace {

using cluster::ChangeState;
using cluster::Operation;

constexpr std::int64_t kFirstAnswerTimeoutNs = 15 * kNanosPerSecond;

cluster::Configuration stored_configuration(platform::Storage& storage,
                                            const std::string& directory) {
    return cluster::MemberStateFile(storage, directory)
        .state()
        .value_or(cluster::MemberState{})
        .configuration;
}

}  // namespace

/// On the leader, Aeron's counters are used where they exist, so that the commands also work with
/// Aeron and with older releases.
int ClusterTool::operate(const ClusterOperation& operation,
                         std::span<const std::string> arguments) {
    using cluster::ControlToggle;
    using cluster::ModuleState;
    operation_ = &operation;
    switch (operation.steps.front()) {
        case Operation::snapshot:
            return toggle({ControlToggle::snapshot, ModuleState::active, 30 * kNanosPerSecond});
        case Operation::suspend:
            return toggle({ControlToggle::suspend, ModuleState::active, 0});
        case Operation::resume:
            return toggle({ControlToggle::resume, ModuleState::suspended, 0});
        case Operation::shutdown:
            return toggle({ControlToggle::shutdown, ModuleState::active, 0});
        case Operation::abort:
            return toggle({ControlToggle::abort, ModuleState::active, 0});
        case Operation::transfer:
            return transfer_leadership(arguments);
        case Operation::raise_version:
            return raise_service_version(arguments);
        default:
            break;
    }
    const auto requests = operation.requests(arguments);
    if (!await_mark_file()) return refuse_without_mark_file();
    const bool was_raised = stored_configuration(platform_.storage, directory_.path()).id.is_set();
    for (const auto& request : requests) {
        // At level 0, the members are known only after the first step.
        if (requests.size() > 1 && request.operation <= Operation::add &&
            !can_replace(requests.back().number, requests[1].number)) {
            return fail(
                fmt::format("{} was changed. Name a member of the cluster, and then its "
                            "replacement with a new id.",
                            was_raised ? "Nothing" : "No member"));
        }
        if (const int exit_code = ask_leader(request); exit_code != kExitSuccess) return exit_code;
    }
    return kExitSuccess;
}

/// A repeated command may find that the old member is gone already.
bool ClusterTool::can_replace(std::int32_t old_id, std::int32_t new_id) const {
    const auto stored = stored_configuration(platform_.storage, directory_.path());
    return old_id != new_id && (!stored.id.is_set() || stored.contains(old_id) ||
                                (old_id < stored.next_member_id && stored.contains(new_id)));
}

std::optional<cluster::ChangeAnswer> ClusterTool::await_answer(cluster::ControlRequest request) {
    const auto node = directory_.open_module().fields();
    const auto aeron = connect(node.aeron_directory);
    request.id = static_cast<std::int64_t>(platform_.random.next_u64());
    cluster::ControlClient client(*aeron, request, node);
    const auto begin_ns = platform_.clock.nano_time();
    std::optional<cluster::ChangeAnswer> answer;
    WaitingNotice notice([this](const std::string& line) { print(line); });
    (void)await(timeout_ns_ > 0 ? timeout_ns_ : operation_->timeout_s * kNanosPerSecond, [&] {
        const auto now_ns = platform_.clock.nano_time();
        const bool is_running = is_node_running();
        answer = client.poll(now_ns);
        if (!is_running) return true;
        aeron->do_work();
        if (!answer) return now_ns - begin_ns >= kFirstAnswerTimeoutNs;
        notice.update(answer->text, now_ns);
        return answer->state != ChangeState::waiting;
    });
    return answer;
}

int ClusterTool::ask_leader(const cluster::ControlRequest& request) {
    auto answer = await_answer(request);
    // A member that learns of its own removal stops before it can pass the leader's answer on.
    const auto stored = stored_configuration(platform_.storage, directory_.path());
    if (answer && request.operation == Operation::remove &&
        request.number == directory_.open_module().fields().member_id && stored.id.is_set() &&
        !stored.contains(request.number)) {
        answer = {ChangeState::done, stored.member_list};
    }
    if (!answer)
        return fail(
            "No answer came. Check that this member and the leader are running, and that neither "
            "runs Aeron.");
    if (answer->state == ChangeState::refused)
        return fail(fmt::format("The leader has refused: {}.", printable(answer->text)));
    if (answer->state == ChangeState::waiting) {
        return fail(
            fmt::format("The change is not confirmed: {}. Run the command again to resume it.",
                        printable(answer->text)));
    }
    try {
        print(describe_result(request, answer->text, json_));
    } catch (const Error& incomplete) {
        return fail(fmt::format("Not confirmed: {}.", printable(incomplete.what())));
    }
    return kExitSuccess;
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
