#pragma once
// Turns settings and facts about the machine into the contexts of a member. `tern node`,
// run_member(), the bindings, the test kit and the simulator all get their member from here.

#include <cstdint>
#include <optional>
#include <string>

#include "tern/node/clustered_node.hpp"
#include "tern/node/member_file.hpp"

namespace tern::node {

struct MemberFacts {
    int cpus = 1;
    /// The bytes that the driver's directory can hold.
    std::int64_t shared_memory = INT64_MAX;
    /// Selects the safe defaults of `--data`.
    bool has_data_directory = false;
    /// False if the services run in other processes.
    bool contains_service = true;
    /// The largest SO_RCVBUF that the kernel grants. If it is empty, a socket is opened to find
    /// out.
    std::optional<std::int64_t> max_receive_buffer{};
};

struct MemberPlan {
    NodeContext context;
    // What was chosen, for the log. Each is empty if the defaults apply.
    std::string short_buffers;
    std::string profile;
};

/// Completes `properties`, and changes no file. The caller adds the service. Throws
/// ConfigurationError.
[[nodiscard]] MemberPlan plan_member(Properties& properties, const MemberFacts& facts,
                                     const platform::Platform& platform);

}  // namespace tern::node
