#pragma once
// run_member() for a process that handles its own signals.

#include <string>

#include "tern/node/run_member.hpp"
#include "tern/platform/stop_flag.hpp"

namespace tern::node {

struct MemberEnd {
    int exit_code = 0;
    std::string failure{};  ///< the error that ended the member, which it has also logged
};

/// Installs no signal handler. `stop` ends the member, or a replay. The last two arguments are
/// those of MemberProgram.
[[nodiscard]] MemberEnd run_hosted_member(
    const ServiceFactory& make_service, int argc, const char* const* argv, platform::StopFlag& stop,
    const std::function<void(const std::string&)>& on_blocked_stop,
    const std::function<void(const std::string&)>& exec);

}  // namespace tern::node
