#include "tern/cluster/configuration.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/cluster/node_state_file.hpp"

namespace tern::cluster {
namespace {

bool has_fixed_port(std::string_view endpoint) {
    const auto colon = endpoint.rfind(':');
    if (colon == std::string_view::npos || colon == 0) return false;
    std::uint16_t port = 0;
    const auto* end = endpoint.data() + endpoint.size();
    const auto parsed = std::from_chars(endpoint.data() + colon + 1, end, port);
    return parsed.ec == std::errc{} && parsed.ptr == end && port != 0;
}

std::string problem_of_endpoints(const ClusterMembers& members) {
    std::set<std::string_view> used;
    for (const auto& member : members) {
        const auto& at = member.endpoints;
        for (const auto* endpoint : {&at.consensus, &at.log, &at.archive}) {
            if (!has_fixed_port(*endpoint)) {
                return fmt::format(
                    "the endpoint '{}' of member {} is not HOST:PORT with a fixed port", *endpoint,
                    member.id);
            }
            if (!used.insert(*endpoint).second) {
                return fmt::format("the endpoint {} would be used twice", *endpoint);
            }
        }
    }
    return {};
}

}  // namespace

ClusterMembers Configuration::members() const {
    auto members = parse_cluster_members(member_list);
    for (auto index = static_cast<std::size_t>(voter_count); index < members.size(); ++index) {
        members[index].is_learner = true;
    }
    return members;
}

bool Configuration::contains(std::int32_t member_id) const {
    auto listed = members();
    return find_member(listed, member_id) != nullptr;
}

Configuration Configuration::next(ClusterMembers members) const {
    std::ranges::sort(members, {}, [](const ClusterMember& member) {
        return std::pair(member.is_learner, member.id);
    });
    const auto highest_id = std::ranges::max(members, {}, &ClusterMember::id).id;
    return {.id = id.next(),
            .next_member_id = std::max(next_member_id, std::min(highest_id, INT32_MAX - 1) + 1),
            .voter_count = static_cast<std::int32_t>(
                std::ranges::count(members, false, &ClusterMember::is_learner)),
            .member_list = encode_cluster_members(members)};
}

std::string Configuration::problem() const {
    const auto is_number = [](auto number) {
        return number.value() >= 0 && number.value() <= kMaxTermId;
    };
    if (!id.is_set() || !is_number(id.term) || !is_number(id.version))
        return "its version is invalid";
    const auto is_printable = [](char c) { return c > ' ' && c <= '~'; };
    if (member_list.size() > kMaxMemberListLength ||
        !std::ranges::all_of(member_list, is_printable)) {
        return "the member list is too long, or has a blank or a character that is not ASCII";
    }
    ClusterMembers listed;
    try {
        listed = parse_cluster_members(member_list);
    } catch (const ConfigurationError& error) {
        return error.what();
    }
    if (listed.size() > kMaxConfiguredMembers) {
        return fmt::format("it would have more than {} members", kMaxConfiguredMembers);
    }
    if (voter_count < 1 || voter_count > std::ssize(listed)) return "it has no voter";
    for (const auto& member : listed) {
        if (member.id < 0 || member.id >= next_member_id)
            return fmt::format("the member id {} is out of range", member.id);
    }
    return problem_of_endpoints(listed);
}

std::string describe_members(std::span<const ClusterMember> members) {
    std::vector<std::int32_t> voters;
    std::vector<std::int32_t> learners;
    for (const auto& member : members) (member.is_learner ? learners : voters).push_back(member.id);
    return fmt::format("voters: {}{}{}", fmt::join(voters, ", "),
                       learners.empty() ? "" : "; learners: ", fmt::join(learners, ", "));
}

}  // namespace tern::cluster
