#pragma once
// Where the code that starts and restarts a node writes its log lines.

#include <functional>
#include <string_view>

namespace tern::node {

/// Both must escape control characters, because a line can contain text from a user.
struct ProcessLog {
    std::function<void(std::string_view line)> info;
    std::function<void(std::string_view line)> warn;
};

}  // namespace tern::node
