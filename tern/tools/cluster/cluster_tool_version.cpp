// The commands of ClusterTool that show and raise the service version (CON-27).

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "tern/base/duration.hpp"
#include "tern/cluster/service_versions.hpp"
#include "tern/tools/cluster_tool.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools {
namespace {

/// Longer than a leader with the default timeouts needs to give up.
constexpr std::int64_t kRaiseTimeoutNs = 30 * kNanosPerSecond;

std::int32_t parse_service_version(std::span<const std::string> arguments) {
    std::int32_t version = -1;
    if (arguments.size() == 1) {
        const auto& text = arguments.front();
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), version);
        if (error == std::errc{} && end == text.data() + text.size() &&
            cluster::ServiceVersions{0, cluster::kMaxServiceVersion}.contains(version)) {
            return version;
        }
    }
    throw Error(fmt::format("raise-service-version takes one version, a number from 0 to {}",
                            cluster::kMaxServiceVersion));
}

}  // namespace

int ClusterTool::service_version() { return apply_service_version(std::nullopt); }

int ClusterTool::raise_service_version(std::span<const std::string> arguments) {
    return apply_service_version(parse_service_version(arguments));
}

int ClusterTool::apply_service_version(std::optional<std::int32_t> wanted) {
    if (!await_mark_file()) return refuse_without_mark_file();
    const auto node = directory_.open_module().fields();
    const auto members = query_members(node, kRaiseTimeoutNs);
    if (!members) return fail("The member did not answer. Nothing was changed.");
    cluster::NodeControls controls(platform_.storage, node.aeron_directory, node.cluster_id);
    if (!controls.service_version()) {
        return fail("This member runs Aeron, which has no service versions.");
    }
    const auto in_force = [&] { return controls.service_version().value_or(-1); };
    if (!await(kRaiseTimeoutNs, [&] {
            return controls.election() == cluster::ElectionState::closed && in_force() >= 0;
        })) {
        return fail("An election is in progress. Try again when it is over.");
    }
    json_["service_version"] = in_force();
    if (wanted && *wanted < in_force()) {
        return fail(fmt::format("Service version {} is in force, and a version cannot be lowered.",
                                in_force()));
    }
    if (wanted && *wanted > in_force()) {
        json_["leader_member_id"] = members->leader_member_id;
        return ask_leader({cluster::Operation::raise_version, *wanted});
    }
    print(fmt::format("Service version {} is in force.", in_force()));
    return kExitSuccess;
}

}  // namespace tern::tools
