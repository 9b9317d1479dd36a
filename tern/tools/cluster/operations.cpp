#include "tern/tools/cluster/operations.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <ranges>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/peer.hpp"
#include "tern/base/properties.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/log/typed_number.hpp"
#include "tern/cluster/service/call_limits.hpp"
#include "tern/cluster/service_versions.hpp"
#include "tern/node/member_list.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/clients/service_client.hpp"

namespace tern::tools {
namespace {

using cluster::Operation;

constexpr std::size_t kMaxBackupNameLength = 208;

/// Reads "3=delta:9000", or an entry of aeron.cluster.members.
cluster::ControlRequest parse_new_member(const std::string& text) {
    if (!text.contains('=') && !text.contains(',')) {
        throw ConfigurationError(
            fmt::format("'{}' has no member id. Write the new member as ID=HOST:PORT, with an id "
                        "that the cluster has never used",
                        text));
    }
    const auto members = cluster::parse_cluster_members(
        text.contains('=') ? node::aeron_member_string(node::parse_member_list(text)) : text);
    if (members.size() != 1) throw ConfigurationError("members are added one at a time");
    const auto entry = cluster::encode_cluster_members(members);
    return {Operation::add, members.front().id, entry.substr(entry.find(',') + 1)};
}

std::int32_t parse_version_argument(const std::string& text) {
    const auto version = cluster::parse_typed_number("the version", text);
    if (version >= 0 && version <= cluster::kMaxServiceVersion)
        return static_cast<std::int32_t>(version);
    throw ConfigurationError(
        fmt::format("a service version is a number from 0 to {}", cluster::kMaxServiceVersion));
}

cluster::ControlRequest parse_limit(const std::string& name, const std::string& text) {
    using cluster::kLimits;
    const auto* const limit = std::ranges::find(kLimits, name, &cluster::LimitInfo::name);
    if (limit == kLimits.end()) {
        throw ConfigurationError(fmt::format(
            "there is no limit '{}'. The limits are {}", printable(name),
            fmt::join(kLimits | std::views::transform(&cluster::LimitInfo::name), ", ")));
    }
    const auto index = static_cast<std::size_t>(limit - kLimits.begin());
    const auto value = limit->is_duration ? parse_long_duration_ns(text) : parse_size(text);
    if (!value || !cluster::is_valid_limit(index, *value)) {
        throw ConfigurationError(fmt::format(
            "{} must be {}, and at least {}, but it is '{}'", name,
            limit->is_duration ? "a duration such as 600s or 2h" : "a number such as 5000 or 512m",
            cluster::format_limit(index, limit->least), printable(text)));
    }
    return {Operation::set_limit, static_cast<std::int32_t>(index), std::to_string(*value)};
}

}  // namespace

std::span<const ClusterOperation> cluster_operations() {
    constexpr int kLongS = 600;  // A snapshot must be taken or copied, or a script must run.
    static const std::vector<ClusterOperation> kOperations{
        {"snapshot",
         "Take a snapshot of everything committed so far",
         {},
         {Operation::snapshot},
         kLongS},
        {"suspend", "Pause the cluster, so that it accepts no commands", {}, {Operation::suspend}},
        {"resume", "Let a suspended cluster accept commands again", {}, {Operation::resume}},
        {"shutdown", "Take a snapshot, then stop every member", {}, {Operation::shutdown}, kLongS},
        {"abort", "Stop every member now; the next start replays the log", {}, {Operation::abort}},
        {"transfer-leadership", "Make a member the leader", {"ID"}, {Operation::transfer}},
        {"raise-service-version",
         "Put a newer service version in force, for good",
         {"VERSION"},
         {Operation::raise_version},
         kLongS},
        {"try-service-version",
         "Run a newer version's schema script on the live data, and undo it",
         {"VERSION"},
         {Operation::try_version},
         kLongS},
        {"set-limit",
         "Change a limit of calls, keys or events that `tern status` shows",
         {"NAME", "VALUE"},
         {Operation::set_limit}},
        {"revoke",
         "Refuse every certificate with a name on all members, for good",
         {"NAME"},
         {Operation::revoke},
         60},
        {"erase",
         "Delete all history from every member and backup, and keep only the present state",
         {},
         {Operation::erase},
         kLongS},
        {"forget-backup",
         "Stop keeping the log for a backup that is gone",
         {"NAME"},
         {Operation::forget_backup}},
        {"raise-level",
         "Store the member list, as the first change does. Aeron then refuses the directories",
         {},
         {Operation::raise_level}},
        {"add-member", "Add a learner, given as ID=HOST:PORT", {"MEMBER"}, {Operation::add}},
        {"promote",
         "Make a learner a voter once it has caught up",
         {"ID"},
         {Operation::promote},
         kLongS},
        {"remove-member",
         "Remove a voter or a learner, which then stops",
         {"ID"},
         {Operation::remove}},
        {"move-member",
         "Give a stopped member a new address, as ID=HOST:PORT",
         {"MEMBER"},
         {Operation::move}},
        {"replace-member",
         "Add a member, promote it, and then remove the old one",
         {"OLD-ID", "MEMBER"},
         {Operation::add, Operation::promote, Operation::remove},
         kLongS}};
    return kOperations;
}

const ClusterOperation* find_operation(std::string_view name) {
    const auto all = cluster_operations();
    const auto found = std::ranges::find(all, name, &ClusterOperation::name);
    return found == all.end() ? nullptr : &*found;
}

std::vector<cluster::ControlRequest> ClusterOperation::requests(
    std::span<const std::string> given) const {
    if (given.size() != arguments.size())
        throw ConfigurationError(
            fmt::format("usage: tern cluster-tool DIR {} {}", name, fmt::join(arguments, " ")));
    std::vector<cluster::ControlRequest> result;
    for (const Operation step : steps) {
        cluster::ControlRequest request{step};
        if (step == Operation::add || step == Operation::move) {
            request = parse_new_member(given.back());
            request.operation = step;
        } else if (step == Operation::set_limit) {
            request = parse_limit(given.front(), given.back());
        } else if (step == Operation::revoke) {
            if (!is_peer_name(given.front())) throw ConfigurationError(std::string(kPeerNameRule));
            request.endpoints = given.front();
        } else if (step == Operation::forget_backup) {
            request.endpoints = given.front().substr(0, kMaxBackupNameLength);
        } else if (step == Operation::promote && !result.empty()) {
            request.number = result.back().number;
        } else if (!given.empty()) {
            request.number = step == Operation::raise_version || step == Operation::try_version
                                 ? parse_version_argument(given.front())
                                 : node::parse_member_id(given.front());
        }
        result.push_back(std::move(request));
    }
    return result;
}

std::string members_option(const std::string& member_list) {
    const auto list = node::member_list_of(member_list);
    return list ? "--members " + node::format_member_list(*list)
                : fmt::format("-Daeron.cluster.members='{}'", printable(member_list));
}

std::string describe_result(const cluster::ControlRequest& request, const std::string& answer,
                            nlohmann::ordered_json& json) {
    if (request.operation <= Operation::remove) json["members"] = answer;
    switch (request.operation) {
        case Operation::raise_level:
            return "The cluster is at level 1, so its members can be changed.";
        case Operation::add:
            return fmt::format(
                "Member {} has been added. Start it with empty directories, its id, --join and {}",
                request.number, members_option(answer));
        case Operation::move:
            json["members"] = answer;
            return fmt::format(
                "Member {} has a new address. Put it into the clients' endpoints and that member's "
                "member.conf, and start the member with {}",
                request.number, members_option(answer));
        case Operation::promote:
            return fmt::format("Member {} is a voter.", request.number);
        case Operation::remove:
            return fmt::format(
                "Member {} has been removed. Update the clients' endpoints, and the members' start "
                "commands to {}",
                request.number, members_option(answer));
        case Operation::snapshot:
            json["snapshot_position"] = std::stoll(answer);
            return fmt::format("The leader has a snapshot at position {}.", printable(answer));
        case Operation::transfer:
            json["leader"] = json["leader_member_id"] = request.number;
            return fmt::format("Member {} is the leader.", request.number);
        case Operation::suspend:
            return "The cluster is suspended.";
        case Operation::resume:
            return "The cluster accepts commands.";
        case Operation::shutdown:
        case Operation::abort:
            return "The cluster has committed its last entry, and its members are stopping.";
        case Operation::set_limit: {
            const auto limit = static_cast<std::size_t>(request.number);
            const std::string name(cluster::kLimits.at(limit).name);
            json["limits"][name] = std::stoll(answer);
            return fmt::format("{} is {}{}.", name,
                               cluster::format_limit(limit, std::stoll(answer)),
                               answer == request.endpoints || limit != cluster::kEventBytesLimit
                                   ? ""
                                   : ", because a lower limit would drop unacknowledged events");
        }
        case Operation::revoke:
            json["revoked"] = request.endpoints;
            json["is_confirmed_by_all"] = answer.empty();
            if (answer.empty()) return fmt::format("Every member refuses {}.", request.endpoints);
            return fmt::format(
                "A quorum refuses {}. These members will too when they reach the others: {}",
                request.endpoints, printable(answer));
        case Operation::erase: {
            const std::size_t end = std::min(answer.find(' '), answer.size());
            json["erased_before"] = std::stoll(answer);
            if (end == answer.size())
                return fmt::format(
                    "Every member and backup has erased all that came before position {}.",
                    printable(answer));
            throw Unconfirmed(fmt::format(
                "the erasure could not reach{}. The others have erased all that came before "
                "position "
                "{}, and these will when they return. For a bucket, `tern health` gives the cause. "
                "For one that is gone for good, destroy its "
                "data, and run remove-member or forget-backup",
                answer.substr(end), answer.substr(0, end)));
        }
        case Operation::forget_backup:
            json["forgotten"] = request.endpoints;
            return "The members no longer keep their log for that backup, unless it reports again.";
        case Operation::try_version:
            json["tried_version"] = request.number;
            return fmt::format("The schema script of version {} succeeds. Nothing was changed.",
                               request.number);
        case Operation::raise_version:
            break;
    }
    json["service_version"] = request.number;
    return fmt::format("Service version {} is in force.", request.number);
}

void WaitingNotice::update(const std::string& reason, std::int64_t now_ns) {
    if (std::exchange(reason_, reason) != reason) show_ns_ = now_ns + kNanosPerSecond;
    if (now_ns < show_ns_) return;
    print_(fmt::format("Waiting: {}.", printable(reason)));
    show_ns_ = INT64_MAX;
}

}  // namespace tern::tools
