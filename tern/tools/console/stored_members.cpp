#include "tern/tools/console/stored_members.hpp"

#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/whole_file.hpp"
#include "tern/node/member_file.hpp"

namespace tern::tools::console {

cluster::Configuration stored_members(platform::Storage& storage,
                                      const std::string& cluster_directory) {
    const cluster::MemberStateFile file(storage, cluster_directory);
    if (const auto& state = file.state(); state && state->configuration.id.is_set())
        return state->configuration;
    const std::string path =
        platform::join_path(platform::join_path(cluster_directory, ".."), cluster::kMemberFileName);
    if (!storage.exists(path)) return {};
    const node::MemberList members =
        node::parse_member_file(as_text(cluster::read_whole_file(storage, path)), path).members;
    return {.voter_count = static_cast<std::int32_t>(members.size()),
            .member_list = node::aeron_member_string(members)};
}

}  // namespace tern::tools::console
