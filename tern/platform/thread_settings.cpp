#include "tern/platform/thread_settings.hpp"

#include <fmt/format.h>

#include "tern/base/error.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::platform {

ThreadSettings ThreadSettings::from_properties(const Properties& properties) {
    ThreadSettings settings;
    const auto naming = properties.get("aeron.thread.naming", "classic");
    if (naming == "new") {
        settings.naming = ThreadNaming::prefixed;
    } else if (naming != "classic") {
        properties.warn(
            fmt::format("aeron.thread.naming={}: expected classic or new; using classic", naming));
    }
    settings.are_cpus_offsets =
        properties.get_bool("aeron.thread.affinity.use.cpuset.offsets", false);
    return settings;
}

int ThreadSettings::read_cpu(const Properties& properties, std::string_view name) {
    return static_cast<int>(properties.get_int(name, kNoCpu, kNoCpu, kMaxCpu));
}

ThreadPlace ThreadSettings::place(std::string_view prefixed_name, int cpu) const {
    ThreadPlace place{.name = {}, .cpu = cpu};
    if (naming == ThreadNaming::prefixed) place.name = prefixed_name;
    if (!are_cpus_offsets || cpu == kNoCpu) return place;
    const auto cpus = posix::cpus_at_start();
    if (static_cast<std::size_t>(cpu) >= cpus.size()) {
        throw ConfigurationError(fmt::format(
            "{}: CPU affinity {} must be less than the number of CPUs that this process may run "
            "on, {} (aeron.thread.affinity.use.cpuset.offsets=true)",
            prefixed_name, cpu, cpus.size()));
    }
    place.cpu = cpus[static_cast<std::size_t>(cpu)];
    return place;
}

}  // namespace tern::platform
