#include "tern/tools/cluster/cluster_tool_request.hpp"

#include <utility>

namespace tern::tools {

using cluster::ControlToggle;
using cluster::ModuleState;

namespace {

bool has_taken_effect(ControlToggle request, const RequestEvidence& seen) {
    const bool is_reset = seen.toggle == std::to_underlying(ControlToggle::neutral);
    switch (request) {
        case ControlToggle::snapshot:
            // Waiting for the reset means that the node is ready for the next request.
            return seen.has_new_snapshot && seen.toggle != std::to_underlying(request);
        case ControlToggle::suspend:
            return seen.state == ModuleState::suspended;
        case ControlToggle::resume:
            return is_reset && seen.state != ModuleState::suspended;
        case ControlToggle::shutdown:
        case ControlToggle::abort:
            return seen.has_exited || seen.state >= ModuleState::quitting ||
                   (seen.state == ModuleState::snapshot &&
                    seen.toggle == std::to_underlying(request));
        default:
            return is_reset;
    }
}

}  // namespace

RequestOutcome outcome_of(ControlToggle request, const RequestEvidence& seen) {
    if (has_taken_effect(request, seen)) return RequestOutcome::applied;
    if (seen.has_exited) return RequestOutcome::node_exited;
    if (!seen.toggle || seen.toggle == std::to_underlying(request)) return RequestOutcome::pending;
    const bool still_leads = seen.toggle != std::to_underlying(ControlToggle::inactive);
    return request == ControlToggle::snapshot && still_leads ? RequestOutcome::snapshot_failed
                                                             : RequestOutcome::leadership_lost;
}

RequestOutcome outcome_of(cluster::NodeControlToggle /*request*/, const RequestEvidence& seen) {
    if (seen.toggle == std::to_underlying(cluster::NodeControlToggle::neutral)) {
        return RequestOutcome::applied;
    }
    if (seen.has_exited) return RequestOutcome::node_exited;
    return seen.has_new_error ? RequestOutcome::rejected : RequestOutcome::pending;
}

}  // namespace tern::tools
