#pragma once
// node::OwnHosts, writing to the log of a `tern` command.

#include <string_view>

#include "tern/node/own_hosts.hpp"
#include "tern/tools/text.hpp"

namespace tern::tools {

[[nodiscard]] inline node::ProcessLog command_log() {
    return {.info = [](std::string_view line) { say("{}", printable(line)); },
            .warn = [](std::string_view line) { warn("{}", printable(line)); }};
}

class OwnHosts : public node::OwnHosts {
  public:
    using node::OwnHosts::OwnHosts;

    [[nodiscard]] bool await(const platform::Platform& platform,
                             platform::posix::ShutdownSignal& stop) const {
        return node::OwnHosts::await(platform, stop, command_log());
    }
};

}  // namespace tern::tools
