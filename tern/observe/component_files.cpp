#include "tern/observe/component_files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "tern/cluster/service/data_directory.hpp"
#include "tern/cluster/tool/cluster_directory.hpp"
#include "tern/memory/cnc_file.hpp"

namespace tern::observe {
namespace {

bool has_component(const std::string& directory, platform::Storage& storage) {
    return storage.is_directory(directory) &&
           std::ranges::any_of(
               std::to_array<std::string_view>({memory::kCncFileName, memory::kArchiveMarkFileName,
                                                memory::kArchiveMarkLinkName,
                                                memory::kClusterMarkFileName,
                                                memory::kClusterMarkLinkName}),
               [&](auto name) { return storage.exists(platform::join_path(directory, name)); });
}

/// Whether this subdirectory of a data directory is in use. A backup and a relay have no
/// member.conf, so only their components' files show that.
bool has_part(const std::string& directory, std::string_view part, platform::Storage& storage) {
    return storage.is_directory(directory) &&
           (storage.exists(platform::join_path(directory, cluster::kMemberFileName)) ||
            (!has_component(directory, storage) &&
             has_component(platform::join_path(directory, part), storage)));
}

class ComponentSearch {
  public:
    explicit ComponentSearch(platform::Storage& storage) : storage_(storage) {}

    void look_into(const std::string& directory) {
        const std::size_t before = found_.size();
        if (has(directory, memory::kCncFileName)) add_driver(directory);
        look_for_archive(directory);
        if (storage_.is_directory(directory)) look_for_member(directory);
        if (found_.size() > before || drivers_.contains(directory)) return;
        throw NoComponentError(
            fmt::format("nothing to examine in {}: there is no {}, {} or {}. Start the component "
                        "first, or specify the directory of a driver, archive or cluster member",
                        directory, memory::kCncFileName, memory::kArchiveMarkFileName,
                        memory::kClusterMarkFileName));
    }

    [[nodiscard]] std::vector<ComponentFiles> take() { return std::move(found_); }

  private:
    [[nodiscard]] bool has(const std::string& directory, std::string_view name) const {
        return storage_.exists(platform::join_path(directory, name));
    }

    void add_driver(const std::string& directory) {
        if (drivers_.insert(directory).second) found_.push_back({directory, std::monostate{}});
    }

    template <typename Mark>
    void add(const std::string& directory, Mark mark) {
        const std::string driver = mark.fields().aeron_directory;
        found_.push_back({directory, std::move(mark)});
        add_driver(driver);
    }

    void look_for_archive(const std::string& directory) {
        std::string marks = directory;
        if (has(directory, memory::kArchiveMarkLinkName)) {
            marks = memory::read_link_file(
                storage_, platform::join_path(directory, memory::kArchiveMarkLinkName));
        }
        if (!has(marks, memory::kArchiveMarkFileName)) return;
        add(directory, memory::ArchiveMarkFile::open(
                           storage_, platform::join_path(marks, memory::kArchiveMarkFileName)));
    }

    void look_for_member(const std::string& directory) {
        const cluster::ClusterDirectory files(storage_, directory);
        if (files.has_module()) add(directory, files.open_module());
        for (const std::string& path : files.service_mark_paths()) {
            add(directory, files.open_mark(path));
        }
    }

    platform::Storage& storage_;
    std::vector<ComponentFiles> found_;
    std::set<std::string> drivers_;
};

}  // namespace

std::vector<ComponentFiles> find_components(const std::vector<std::string>& directories,
                                            platform::Storage& storage) {
    ComponentSearch search(storage);
    for (const std::string& directory : component_directories(directories, storage)) {
        search.look_into(directory);
    }
    return search.take();
}

std::vector<std::string> component_directories(const std::vector<std::string>& directories,
                                               platform::Storage& storage) {
    std::vector<std::string> components;
    for (const std::string& directory : directories) {
        const std::string cluster = cluster_directory_of(directory, storage);
        const std::string archive = platform::join_path(directory, cluster::kArchiveSubdirectory);
        // It is missing if aeron.archive.dir names another directory.
        const bool has_archive = has_part(directory, cluster::kArchiveSubdirectory, storage) &&
                                 storage.is_directory(archive);
        if (cluster != directory || !has_archive) components.push_back(cluster);
        if (has_archive) components.push_back(archive);
    }
    return components;
}

std::string cluster_directory_of(const std::string& directory, platform::Storage& storage) {
    if (!has_part(directory, cluster::kClusterSubdirectory, storage)) return directory;
    return platform::join_path(directory, cluster::kClusterSubdirectory);
}

}  // namespace tern::observe
