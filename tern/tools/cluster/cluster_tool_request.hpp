#pragma once
// Decides from a node's counters whether a request made through a control toggle has taken effect.
// The toggle alone does not show it: the module also resets the toggle after a failed snapshot, and
// an election discards whatever it held (CST-11.6).
//
// Thread safety: plain functions of values.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/control_toggle.hpp"

namespace tern::tools {

/// What the node shows some time after the toggle was set. A counter that is gone is nullopt.
struct RequestEvidence {
    std::optional<std::int64_t> toggle;
    std::optional<cluster::ModuleState> state;
    bool has_new_snapshot = false;
    bool has_new_error = false;
    bool has_exited = false;  ///< the consensus module has closed
};

enum class RequestOutcome : std::uint8_t {
    pending,
    applied,
    snapshot_failed,
    rejected,
    leadership_lost,
    node_exited,
};

/// SHUTDOWN and ABORT count as applied once the module has begun to stop.
[[nodiscard]] RequestOutcome outcome_of(cluster::ControlToggle request,
                                        const RequestEvidence& seen);
/// The module does not publish the end of such a request, so it is applied once it has begun.
/// A module that does not know the request logs errors and leaves the toggle set.
[[nodiscard]] RequestOutcome outcome_of(cluster::NodeControlToggle request,
                                        const RequestEvidence& seen);

}  // namespace tern::tools
