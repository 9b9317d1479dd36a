#include "tern/cluster/mark_file_places.hpp"

#include <fmt/format.h>

#include <cstdio>

#include "tern/base/timestamp.hpp"

namespace tern::cluster {

namespace {

std::string created(platform::Storage& storage, const std::string& directory) {
    storage.create_directories(directory, platform::Visibility::shared);
    return storage.absolute(directory);
}

}  // namespace

MarkFilePlaces::MarkFilePlaces(platform::Storage& storage, const std::string& cluster,
                               const std::string& mark_file)
    : cluster_directory(created(storage, cluster)),
      mark_file_directory(mark_file.empty() ? cluster_directory : created(storage, mark_file)) {
    storage.make_private(cluster_directory);
}

void MarkFilePlaces::keep_previous_errors(platform::Storage& storage,
                                          const memory::ClusterMarkFile& mark_file,
                                          std::int64_t now_epoch_ms) const {
    if (mark_file.previous_errors().empty()) return;
    const auto name = fmt::format("{}-{}-error.log", memory::to_string(mark_file.component()),
                                  format_file_timestamp(now_epoch_ms));
    const auto path = platform::join_path(mark_file_directory, name);
    if (memory::write_text_file(storage, path, mark_file.previous_errors())) return;
    std::fputs(fmt::format("WARNING: not enough disk space to save previous errors to {}:\n{}",
                           path, mark_file.previous_errors())
                   .c_str(),
               stderr);
}

void MarkFilePlaces::write_link(platform::Storage& storage, std::string_view link_name) const {
    const auto link = platform::join_path(cluster_directory, link_name);
    if (mark_file_directory == cluster_directory) {
        storage.remove(link);
    } else if (!memory::write_link_file(storage, link, mark_file_directory)) {
        std::fputs(fmt::format("WARNING: not enough disk space to write {}: until the next start, "
                               "tools can find the mark file only in {}\n",
                               link, mark_file_directory)
                       .c_str(),
                   stderr);
    }
}

}  // namespace tern::cluster
