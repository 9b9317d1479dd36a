#pragma once
// What a member's process says of its way into office.

#include <algorithm>

#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/observe/text.hpp"

namespace tern::node {

inline void log_elections(cluster::ConsensusModuleContext& context) {
    context.on_progress = [](const cluster::LogProgress& progress) {
        say("{}: at position {}, {} to go", progress.activity, group_thousands(progress.position),
            format_bytes(std::max(progress.end_position, progress.position) - progress.position));
    };
    context.on_notice = [](std::string_view notice) { say("note: {}", notice); };
    context.on_elected = [](cluster::Role role, std::int64_t term_id) {
        say("{} in leadership term {}: ready", cluster::to_string(role), term_id);
    };
}

}  // namespace tern::node
