#include "tern/node/stored_member.hpp"

#include <utility>

#include "tern/node/member_file.hpp"
#include "tern/platform/property_text.hpp"

namespace tern::node {
namespace {

bool lists_one_member(platform::Storage& storage, const std::string& data_directory) {
    const std::string path = platform::join_path(data_directory, kMemberFileName);
    if (!storage.exists(path)) return false;
    try {
        return parse_member_file(platform::read_property_text(path, storage), path)
                   .members.size() == 1;
    } catch (const ConfigurationError&) {
        return false;  // The log can be read without it.
    }
}

}  // namespace

cluster::StoredLog open_stored_log(platform::Storage& storage, const std::string& directory,
                                   const std::string& archive) {
    auto directories = cluster::find_member_directories(storage, directory, archive);
    directories.is_single_member = lists_one_member(storage, directories.parent);
    return {storage, std::move(directories)};
}

}  // namespace tern::node
