#pragma once
// What the pages of `tern console` ask for (OBS-9), as JSON. Of the drivers these are the documents
// that the tools print with --json:
//
//     overview    is all well, and what is not: findings, each with the command that looks further
//     counters, streams, backlog, loss    of each driver: {"directory":"", ...}
//     errors      of all components
//     archives    of each archive: space, sessions, recordings
//     members     of each member of a cluster, or backup: role, election, positions, services
//
// Files are read anew each time; whoever has ended is told as such. Thread safety: none.

#include <cstddef>
#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/observe/component_files.hpp"
#include "tern/observe/driver_files.hpp"
#include "tern/platform/platform.hpp"
#include "tern/tools/console/disk_trends.hpp"
#include "tern/tools/health/stall_watch.hpp"

namespace tern::tools::console {

class NodeDocuments {
  public:
    /// Of a large catalog only the newest recordings are listed, those under way first.
    static constexpr std::size_t kMaxRecordings = 200;

    /// `directories`: of drivers, archives and cluster members; one may have nothing yet.
    NodeDocuments(std::vector<std::string> directories, const platform::Platform& platform);

    /// Nothing where there is no document of this name. Throws Error when a file cannot be
    /// understood.
    [[nodiscard]] std::optional<nlohmann::ordered_json> make(std::string_view name) const;

  private:
    using DriverDocument = nlohmann::ordered_json (*)(const DriverFiles& files,
                                                      std::int64_t now_ms);

    [[nodiscard]] std::vector<std::string> present_directories(
        const std::function<void(const std::string& what)>& tell_absent) const;
    [[nodiscard]] std::vector<observe::ComponentFiles> components() const;
    [[nodiscard]] nlohmann::ordered_json overview() const;
    [[nodiscard]] nlohmann::ordered_json of_drivers(DriverDocument describe) const;
    [[nodiscard]] nlohmann::ordered_json errors() const;
    [[nodiscard]] nlohmann::ordered_json archives() const;
    /// Adds the free space, and how long it will last, to each entry of a list of components.
    [[nodiscard]] nlohmann::ordered_json with_disks(nlohmann::ordered_json components) const;

    std::vector<std::string> directories_;
    platform::Platform platform_;
    mutable StallWatch stalls_;  // compares each overview with the one before
    mutable DiskTrends disks_;
};

}  // namespace tern::tools::console
