#pragma once
// The rules of `--data`: which member a process is, and which properties follow from that. Pure.
// The directories follow from the data directory alone (cluster/service/data_directory.hpp).

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "tern/base/properties.hpp"
#include "tern/node/member_file.hpp"

namespace tern::node {

/// The list that messages suggest for a first try.
inline constexpr std::string_view kSingleMemberList = "localhost:9000";

/// What the user has given. Anything else comes from the data directory, or has a default.
struct MemberRequest {
    std::optional<std::int32_t> id{};
    std::optional<MemberList> members{};
    std::optional<std::string> service{};
};

struct DataDirectoryState {
    std::string path;
    std::optional<MemberRecord> record{};
    /// The member has a log or is running. Until then, other flags may replace its record.
    bool is_in_use = false;
    /// At level 1, the members that the cluster has agreed on. They replace any other list.
    std::optional<MemberList> agreed_members{};
    /// It was at level 1, but its record of those members is damaged or missing.
    bool has_lost_members = false;
};

struct ThisMachine {
    std::string host_name;
    /// Whether a host resolves to an address of one of this machine's interfaces.
    std::function<bool(const std::string& host)> has_address_of;
};

/// Throws ConfigurationError if the request contradicts the directory or is ambiguous.
[[nodiscard]] MemberRecord choose_member(const MemberRequest& request,
                                         const DataDirectoryState& directory,
                                         const ThisMachine& machine);

/// Throws ConfigurationError if other machines could reach the cluster, and nothing protects it.
void require_private_network(const MemberRecord& member, const Properties& properties);

// In these, properties that are already set keep their values.

/// Throws ConfigurationError if the properties name another id or member list.
void derive_endpoints(const MemberRecord& member, Properties& properties);
/// Without `bootstrap`, only an explicit list of loopback addresses founds a cluster.
void derive_founding(const MemberRequest& request, Properties& properties);

}  // namespace tern::node
