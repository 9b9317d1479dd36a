#pragma once
// What a member's process says of its way into office.

#include <algorithm>

#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/tools/text.hpp"

namespace tern::node {

inline void log_elections(cluster::ConsensusModuleContext& context) {
    context.on_progress = [](const cluster::LogProgress& progress) {
        tools::say("{}: at position {}, {} to go", progress.activity,
                   tools::group_thousands(progress.position),
                   tools::format_bytes(std::max(progress.end_position, progress.position) -
                                       progress.position));
    };
    context.on_notice = [](std::string_view notice) { tools::say("note: {}", notice); };
    context.on_elected = [](cluster::Role role, std::int64_t term_id) {
        tools::say("{} in leadership term {}: ready", cluster::to_string(role), term_id);
    };
}

}  // namespace tern::node
