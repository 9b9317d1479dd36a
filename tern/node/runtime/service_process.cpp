#include "tern/node/runtime/service_process.hpp"

#include <algorithm>
#include <variant>

#include "tern/observe/component_files.hpp"
#include "tern/observe/driver_files.hpp"
#include "tern/observe/life.hpp"

namespace tern::node {
namespace {

bool is_own_and_silent(const auto& file, const std::string& /*directory*/,
                       const platform::Platform& platform) {
    return file.pid() == platform.system.process_id() &&
           observe::life_of(file, platform) != observe::Life::alive;
}

bool is_own_and_silent(std::monostate /*driver*/, const std::string& directory,
                       const platform::Platform& platform) {
    try {
        return is_own_and_silent(DriverFiles(platform.storage, directory).cnc(), directory,
                                 platform);
    } catch (const Error&) {  // A separate driver is starting, or has stopped.
        return false;
    }
}

}  // namespace

bool has_fresh_heartbeats(const std::vector<std::string>& directories,
                          const platform::Platform& platform) noexcept {
    try {
        return std::ranges::none_of(
            observe::find_components(directories, platform.storage), [&](const auto& files) {
                return std::visit(
                    [&](const auto& mark) {
                        return is_own_and_silent(mark, files.directory, platform);
                    },
                    files.mark);
            });
    } catch (const std::exception&) {  // The files have been deleted.
        return false;
    }
}

}  // namespace tern::node
