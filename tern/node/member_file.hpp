#pragma once
// member.conf, in which a data directory remembers whose data it holds. Pure.
//
//     version=1
//     id=0
//     members=alpha:9000,beta:9000,gamma:9000
//     service=kv

#include <cstdint>
#include <string>
#include <string_view>

#include "tern/cluster/service/data_directory.hpp"
#include "tern/node/member_list.hpp"

namespace tern::node {

using cluster::kMemberFileName;

/// The services run in other processes.
inline constexpr std::string_view kExternalService = "none";
/// The member is a user's program, which contains the service (run_member.hpp).
inline constexpr std::string_view kProgramService = "program";

struct MemberRecord {
    std::int32_t id = 0;  ///< is in `members`
    MemberList members;
    std::string service;  ///< the name of a built-in service, or one of the two above

    [[nodiscard]] const ListedMember& own() const { return listed_member(members, id); }
    friend bool operator==(const MemberRecord&, const MemberRecord&) = default;
};

/// Throws ConfigurationError, which begins with `path`.
[[nodiscard]] MemberRecord parse_member_file(std::string_view text, std::string_view path);
[[nodiscard]] std::string format_member_file(const MemberRecord& record);

}  // namespace tern::node
