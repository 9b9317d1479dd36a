#pragma once
// The list of `--members`, and the ports that each member derives from its entry. Pure.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tern::node {

/// Offsets from the port in a member's entry. Members and clients of different releases rely on
/// them, so they must not change.
enum class MemberPort : std::uint8_t {
    ingress = 0,
    consensus = 1,
    log = 2,
    catchup = 3,
    archive = 4,  ///< archive requests, archive responses and replicated recordings
    first_source = 5,
    last = 29,
};
inline constexpr int kPortsPerMember = static_cast<int>(MemberPort::last) + 1;

/// A member sends to each peer from up to three source ports, and from one more for its log.
inline constexpr std::size_t kMaxListedMembers = 9;

struct ListedMember {
    std::int32_t id = 0;
    std::string host;  ///< in lower case; an IPv6 address keeps its brackets
    std::uint16_t first_port = 0;

    [[nodiscard]] int port(MemberPort which) const { return first_port + static_cast<int>(which); }
    [[nodiscard]] std::string endpoint(MemberPort which = MemberPort::ingress) const;
    friend bool operator==(const ListedMember&, const ListedMember&) = default;
};

/// Ordered by id, and never empty.
using MemberList = std::vector<ListedMember>;

/// Reads "alpha:9000,beta:9000", in which ids count from 0, or "0=alpha:9000,3=beta:9000". Throws
/// ConfigurationError, which names the entry and what is wrong with it.
[[nodiscard]] MemberList parse_member_list(std::string_view text);
/// The inverse. It omits the ids if they count from 0.
[[nodiscard]] std::string format_member_list(const MemberList& members);

/// The same members in the form of aeron.cluster.members.
[[nodiscard]] std::string aeron_member_string(const MemberList& members);
/// The inverse. Empty if a member's ports are not those that `--members` derives.
[[nodiscard]] std::optional<MemberList> member_list_of(std::string_view aeron_members);

/// Throws ConfigurationError unless `text` is a decimal number that is not negative.
[[nodiscard]] std::int32_t parse_member_id(std::string_view text);
/// Throws ConfigurationError if no member has the id.
[[nodiscard]] const ListedMember& listed_member(const MemberList& members, std::int32_t id);

}  // namespace tern::node
