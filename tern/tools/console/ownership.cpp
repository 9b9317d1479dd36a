#include "tern/tools/console/ownership.hpp"

#include <variant>

namespace tern::tools::console {

Ownership::Ownership(std::span<const observe::ComponentFiles> components) {
    for (const observe::ComponentFiles& files : components) {
        if (const auto* archive = std::get_if<memory::ArchiveMarkFile>(&files.mark)) {
            const memory::ArchiveMarkFields fields = archive->fields();
            drivers_[files.directory] = fields.aeron_directory;
            purposes_[fields.aeron_directory].add_archive(fields);
        } else if (const auto* mark = std::get_if<memory::ClusterMarkFile>(&files.mark)) {
            const memory::ClusterMarkFields fields = mark->fields();
            drivers_[files.directory] = fields.aeron_directory;
            if (mark->component() != memory::ClusterComponent::consensus_module) continue;
            const MemberKey member{fields.cluster_id, fields.member_id};
            members_[files.directory].insert(member);
            members_[fields.aeron_directory].insert(member);
            purposes_[fields.aeron_directory].add_member(fields);
        }
    }
}

std::optional<MemberKey> Ownership::member_of(const std::string& directory) const {
    auto found = members_.find(directory);
    const auto driver = drivers_.find(directory);
    if (found == members_.end() && driver != drivers_.end()) found = members_.find(driver->second);
    if (found == members_.end() || found->second.size() != 1) return std::nullopt;
    return *found->second.begin();
}

std::string_view Ownership::purpose_of(const std::string& driver_directory, std::int32_t stream_id,
                                       std::string_view channel) const {
    const auto found = purposes_.find(driver_directory);
    return found == purposes_.end() ? "" : found->second.of(stream_id, channel);
}

}  // namespace tern::tools::console
