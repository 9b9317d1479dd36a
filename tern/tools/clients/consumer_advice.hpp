#pragma once
// What `tern restore` and `recover` say about the consumers of a service's events. Only the service
// can compute a cursor, so the cursor comes from the new cluster.

#include <fmt/format.h>

#include <cstdint>
#include <string>

namespace tern::tools {

[[nodiscard]] inline std::string resume_cursor_command(std::int64_t position) {
    return fmt::format("tern events cursor --position {}", position);
}

/// `position` is the end of the log that the new cluster keeps.
[[nodiscard]] inline std::string consumer_advice(std::int64_t position) {
    return fmt::format(
        "If the service has events, those after position {} are discarded, and new ones reuse "
        "their numbers.\n"
        "  Once the cluster runs, `{}` prints the cursor to resume from.\n"
        "  A consumer that has read further gets `other_history`. It must undo the events after "
        "that cursor.\n"
        "  Start each relay with `--resume-after CURSOR`, which removes them from its recording.",
        position, resume_cursor_command(position));
}

}  // namespace tern::tools
