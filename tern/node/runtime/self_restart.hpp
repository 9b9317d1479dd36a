#pragma once
// A member that owns its process restarts by an exec, because the globals of a program would
// survive a restart inside the process, and the log would be applied to them twice.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tern/base/properties.hpp"
#include "tern/platform/posix/own_program.hpp"

namespace tern::node {

inline constexpr std::string_view kRestartExecSetting = "tern.node.restart.exec";

/// What a member passes on to itself across an exec.
struct RestartNote {
    int restarts = 0;  ///< since the last election
    /// A member keeps a port that the system has chosen.
    std::uint16_t http_port = 0;
    std::uint16_t metrics_port = 0;
    std::string cluster_directory{};

    /// The default if this process has not restarted.
    [[nodiscard]] static RestartNote received();
    [[nodiscard]] std::string encode() const;
    void keep_ports(Properties& properties) const;
    /// Throws Error if the program has chosen another directory than before its restart.
    void check_directory(const std::string& directory) const;
};

/// Call it on the main thread. `scripts` are the program's files that an interpreter has read.
[[nodiscard]] std::optional<platform::posix::OwnProgram> find_own_program(
    std::vector<std::string> scripts = {});

/// Throws Error if an exec would run other code than the operator has started.
void refuse_changed_program(const platform::posix::OwnProgram& program);

/// For a host that calls the exec itself. It logs a failure, and then throws it.
[[noreturn]] void exec_or_log_failure(const platform::posix::OwnProgram& program,
                                      const std::string& note);

/// MemberProgram::exec for a process that has a ShutdownSignal. It is empty if there can be no
/// exec.
[[nodiscard]] std::function<void(const std::string& note)> exec_own_program();

}  // namespace tern::node
