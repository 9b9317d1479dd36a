// The command of ClusterTool that hands the leadership to another member (CON-23).

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "tern/base/duration.hpp"
#include "tern/tools/cluster_tool.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools {
namespace {

/// Longer than a leader with the default timeouts needs to give up.
constexpr std::int64_t kTransferTimeoutNs = 30 * kNanosPerSecond;

std::int32_t parse_member_id(std::span<const std::string> arguments) {
    std::int32_t id = -1;
    if (arguments.size() == 1) {
        const auto& text = arguments.front();
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id);
        if (error == std::errc{} && end == text.data() + text.size() && id >= 0) return id;
    }
    throw Error("transfer-leadership takes the id of one member, as list-members shows it");
}

}  // namespace

int ClusterTool::transfer_leadership(std::span<const std::string> arguments) {
    const auto target = parse_member_id(arguments);
    if (!await_mark_file()) return refuse_without_mark_file();
    const auto node = directory_.open_module().fields();
    auto members = query_members(node, kTransferTimeoutNs);
    if (!members) return fail("The member did not answer. Nothing was changed.");
    json_["leader_member_id"] = members->leader_member_id;
    const auto& listed = members->active_members;
    if (std::ranges::find(listed, target, &cluster::MemberReport::id) == listed.end()) {
        return fail(fmt::format("There is no member {}. Nothing was changed.", target));
    }
    cluster::NodeControls controls(platform_.storage, node.aeron_directory, node.cluster_id);
    const auto is_settled = [&] { return controls.election() == cluster::ElectionState::closed; };
    if (!is_settled()) return fail("An election is in progress. Try again when it is over.");
    if (members->leader_member_id != target) {
        if (members->leader_member_id != members->member_id) {
            return ask_leader({cluster::Operation::transfer, target});
        }
        if (!controls.try_transfer(target)) {
            return fail(controls.successor()
                            ? "Another transfer is in progress. Try again when it is over."
                            : "This member runs Aeron, which cannot transfer "
                              "its leadership. Stop it to cause an election.");
        }
        // The module resets the request when it gives up, or after its election has begun.
        const bool is_over = await(std::max(kTransferTimeoutNs, timeout_ns_),
                                   [&] { return controls.successor() != target && is_settled(); });
        members = is_over ? query_members(node, kTransferTimeoutNs) : std::nullopt;
        if (members) json_["leader_member_id"] = members->leader_member_id;
    }
    if (!members || members->leader_member_id != target) {
        return fail(fmt::format(
            "Member {} has not become the leader. For the cause, run: tern cluster-tool {} errors",
            target, directory_.path()));
    }
    print(fmt::format("Member {} is the leader.", target));
    return kExitSuccess;
}

}  // namespace tern::tools
