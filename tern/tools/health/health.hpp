#pragma once
// Whether the components of a directory do their work, by what their files and counters say:
//
//     driver     shows life (cnc.dat)
//     archive    shows life (archive-mark.dat), and so does its driver
//     member     consensus module and services show life (cluster-mark*.dat), and so does their
//                driver; the election is closed, the module neither recovers nor ends, and its
//                commit position advances whenever entries are waiting
//     backup     shows life, and does not begin again after a failure
//
// Nothing is sent, and nobody is held up. Errors that were logged make nobody ill; they are
// counted. Thread safety: none.

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/outage.hpp"
#include "tern/platform/platform.hpp"
#include "tern/tools/health/stall_watch.hpp"

namespace tern::tools {

struct ComponentHealth {
    std::string component;  ///< MEDIA_DRIVER, ARCHIVE, CONSENSUS_MODULE, CONTAINER, BACKUP
    std::string directory;
    bool is_alive = false;    ///< shows life: if it does not, a restart helps
    bool is_healthy = false;  ///< and does its work
    std::string meaning;      ///< what it does; or what is wrong, and what to do
    std::int64_t pid = -1;
    std::int64_t errors = 0;  ///< different ones in its log
    /// Entries are waiting, and only a later call can show whether they are being committed.
    bool is_undecided = false;
    std::string
        warning{};  ///< a problem that does not stop it from working; also part of `meaning`
    /// A consensus module's verdict on its cluster. An outage does not make the member unhealthy,
    /// because a load balancer would then cut off the clients that could end it.
    std::optional<cluster::Outage> outage{};
};

/// Of all components that have files in these directories, and of the drivers that they use. Throws
/// Error when one has none, or a file cannot be understood. Pass the same `stalls` to each call.
[[nodiscard]] std::vector<ComponentHealth> health_of(const std::vector<std::string>& directories,
                                                     const platform::Platform& platform,
                                                     StallWatch& stalls);

[[nodiscard]] bool are_alive(const std::vector<ComponentHealth>& components);
[[nodiscard]] bool are_healthy(const std::vector<ComponentHealth>& components);
/// A line for each.
[[nodiscard]] std::string health_text(const std::vector<ComponentHealth>& components);
[[nodiscard]] nlohmann::ordered_json health_json(const std::vector<ComponentHealth>& components);

}  // namespace tern::tools
