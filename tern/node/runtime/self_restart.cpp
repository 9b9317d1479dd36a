#include "tern/node/runtime/self_restart.hpp"

#include <fmt/format.h>

#include <sstream>

#include "tern/base/error.hpp"
#include "tern/node/runtime/own_gateway.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/signals.hpp"

namespace tern::node {
namespace {

using platform::posix::OwnProgram;

// This is captured before main() can change the directory, the environment or the arguments.
// NOLINTNEXTLINE(bugprone-throwing-static-initialization,cert-err58-cpp)
const platform::posix::ProcessStart kProcessStart = platform::posix::ProcessStart::capture();

}  // namespace

RestartNote RestartNote::received() {
    RestartNote note;
    std::istringstream words(OwnProgram::note().value_or(""));
    words >> note.restarts >> note.http_port >> note.metrics_port >> std::ws;
    std::getline(words, note.cluster_directory, '\0');
    return note;
}

std::string RestartNote::encode() const {
    return fmt::format("{} {} {} {}", restarts, http_port, metrics_port, cluster_directory);
}

void RestartNote::keep_ports(Properties& properties) const {
    const auto keep = [&](std::string_view setting, std::uint16_t port) {
        std::string address = properties.get(setting, "");
        if (port == 0 || (address != "0" && !address.ends_with(":0"))) return;
        address.pop_back();
        properties.set(setting, address + std::to_string(port));
    };
    keep(kHttpFlag.setting, http_port);
    keep("tern.metrics.listen", metrics_port);
}

void RestartNote::check_directory(const std::string& directory) const {
    if (cluster_directory.empty() || cluster_directory == directory) return;
    throw Error(fmt::format(
        "the member has restarted its program, which now names {} instead of {}. Make it choose "
        "the same directory at every start, or set tern.node.restart.exec=false",
        directory, cluster_directory));
}

std::optional<OwnProgram> find_own_program(std::vector<std::string> scripts) {
    return OwnProgram::find(kProcessStart, std::move(scripts));
}

void refuse_changed_program(const OwnProgram& program) {
    if (const auto file = program.changed_file()) {
        throw Error(fmt::format(
            "the member must restart, but {} has changed since it started. If this member should "
            "run the new program, start it again",
            *file));
    }
}

void exec_or_log_failure(const OwnProgram& program, const std::string& note) {
    try {
        program.exec(note);
    } catch (const Error& failure) {
        complain("{}", failure.what());
        throw;
    }
}

std::function<void(const std::string&)> exec_own_program() {
    auto found = find_own_program();
    if (!found) return {};
    return [program = std::move(*found)](const std::string& note) {
        refuse_changed_program(program);
        OwnProgram::release_stop_signals();
        if (!platform::posix::ShutdownSignal::of_process().is_requested()) program.exec(note);
    };
}

}  // namespace tern::node
