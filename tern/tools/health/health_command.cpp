// tern health: an answer for the probe of a service manager, a container or a load balancer.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/platform/posix/time_limit.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/directory_argument.hpp"
#include "tern/tools/health/health.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {
namespace {

constexpr std::int64_t kNextLookNs = 100'000'000;
/// The interval between two samples of a commit position that should advance.
constexpr std::int64_t kNextSampleNs = 10'000'000;

struct HealthOptions {
    DirectoryArgument where;
    double timeout_s = 5;
    bool is_waiting = false;
    bool only_life = false;
    bool json = false;
};

struct Answer {
    bool is_healthy;
    std::string text;
    bool is_undecided = false;
};

Answer examine(const HealthOptions& options, const std::vector<std::string>& directories,
               const platform::Platform& platform, StallWatch& stalls) {
    const bool json = options.json;
    try {
        const auto components = health_of(
            observe::component_directories(directories, platform.storage), platform, stalls);
        return {
            options.only_life ? are_alive(components) : are_healthy(components),
            json ? to_line(health_json(components)) + "\n" : health_text(components),
            !options.only_life && std::ranges::any_of(components, &ComponentHealth::is_undecided)};
    } catch (const Error& error) {  // nothing is there, or nothing that can be understood
        return {false, json ? to_line({{"healthy", false}, {"error", error.what()}}) + "\n"
                            : fmt::format("NOT healthy: {}\n", one_line(error.what()))};
    }
}

int run(const HealthOptions& options) {
    platform::Platform platform = platform::posix::make_platform();
    const auto directories = node_directories(options.where, platform);
    const auto timeout_ns = static_cast<std::int64_t>(options.timeout_s * kNanosPerSecond);
    platform::posix::end_process_after(
        timeout_ns + kNanosPerSecond, kExitFailure,
        fmt::format("tern: no answer within {} s: the file system of {} does not respond",
                    options.timeout_s, fmt::join(directories, ", ")));
    const std::int64_t deadline_ns = platform.clock.nano_time() + timeout_ns;
    StallWatch stalls(std::min(StallWatch::kDefaultWindowNs, timeout_ns / 2));
    Answer answer = examine(options, directories, platform, stalls);
    while ((answer.is_undecided || (options.is_waiting && !answer.is_healthy)) &&
           platform.clock.nano_time() < deadline_ns) {
        platform::posix::park_thread(answer.is_undecided ? kNextSampleNs : kNextLookNs);
        answer = examine(options, directories, platform, stalls);
    }
    write_text(stdout, answer.text);
    return answer.is_healthy ? kExitSuccess : kExitFailure;
}

constexpr std::string_view kHealthHelp =
    "Reads the files of the components in DIR and of their media driver, and sends nothing.\n"
    "DIR may be the data directory of a member, backup or relay. Without DIR it checks aeron.dir,\n"
    "aeron.archive.dir, aeron.cluster.dir and tern.node.data, as far as they are set with -D or\n"
    "in the environment.\n\n"
    "A driver or archive is healthy if its heartbeat is fresh. A cluster member must also have\n"
    "finished recovery and any election, and must be making progress: it is unhealthy if entries\n"
    "are waiting and its commit position does not advance for 2 s (or half the timeout, if that\n"
    "is less). Logged errors are counted but do not fail the check; `tern errors` shows them.\n\n"
    "Examples:\n"
    "  tern health\n"
    "  tern health /var/lib/tern --json\n"
    "  tern health /var/lib/tern --wait --timeout 60     # after a start\n\n"
    "A member without a quorum is alive but not healthy, and a restart would not help it. Use\n"
    "--alive for a liveness probe, and leave it out for a readiness probe.\n\n"
    "Exit codes: 0 healthy, 1 unhealthy or timed out, 2 usage error.";

}  // namespace

void add_health_command(Command& tern) {
    auto options = std::make_shared<HealthOptions>();
    Command command =
        tern.add_command("health", "Check the health of a driver, archive or cluster member");
    add_directory_argument(command, options->where,
                           "Directory of a driver, archive or cluster member");
    command.add_option("--timeout", options->timeout_s, "Maximum time to wait, in seconds")
        .in_range(0.1, 86'400.0)
        .show_default();
    command.add_flag("--wait", options->is_waiting,
                     "Keep checking until healthy or until the timeout");
    command.add_flag("--alive", options->only_life,
                     "Liveness probe: succeed if every component has a fresh heartbeat");
    command.add_flag("--json", options->json, "Print the result as one JSON object");
    command.footer(std::string(kHealthHelp));
    command.run_for_code([options] { return run(*options); });
}

}  // namespace tern::tools
