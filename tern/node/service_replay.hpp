#pragma once
// Replays a member's log into a service, on the calling thread, so that a debugger can stop at one
// entry. It only reads the member's directories, and nothing that the service sends is delivered.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "tern/cluster/client/events.hpp"
#include "tern/cluster/service/clustered_service.hpp"
#include "tern/platform/platform.hpp"

extern "C" {
/// For a breakpoint: a replay calls it just before it applies its last entry.
void tern_replay_break();
/// For a debugger: the position of the entry that is being applied.
extern volatile std::int64_t tern_replay_position;
}

namespace tern::node {

/// The replay reached its last entry, but the service threw at least one exception on the way.
inline constexpr int kExitServiceThrew = 3;

/// The service has computed other outcomes than the log records.
inline constexpr int kExitOutcomesDiffer = 4;

struct ReplayOptions {
    std::string directory;                   ///< a data directory or a cluster directory
    std::string archive_directory = {};      ///< empty: the one beside the cluster directory
    std::optional<std::int64_t> until = {};  ///< the last entry's position; empty: the log's last
    bool from_start = false;                 ///< ignore the snapshots
    std::int32_t service_id = 0;
    std::function<bool()> should_stop = {};  ///< optional; asked before each entry
    /// Prints the events after this cursor on stdout, as lines of JSON, and the steps on stderr.
    /// The replay then starts as early as it can, and by default ends at the last committed entry.
    std::optional<cluster::EventCursor> events_after = {};
    /// Prints what every entry produces, so that the replays of two programs can be compared.
    bool shows_outcomes = false;
};

/// Prints its steps on stdout, and warnings and the service's exceptions on stderr. Returns 0 or
/// one of the exit codes above. Throws Error if the replay cannot start or continue.
[[nodiscard]] int replay_service(std::shared_ptr<cluster::ClusteredService> service,
                                 const ReplayOptions& options, const platform::Platform& platform);

}  // namespace tern::node
