// tern status: the members of a cluster and their condition, from any machine.

#include <fmt/format.h>

#include "tern/base/duration.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/service_client.hpp"
#include "tern/tools/status_report.hpp"
#include "tern/tools/text.hpp"

namespace tern::tools {
namespace {

std::vector<cluster::MemberStatus> ask_members(const ServiceOptions& options) {
    auto platform = platform::posix::make_platform();
    auto& stop = platform::posix::ShutdownSignal::of_process();
    const ClientSetup setup(options, platform);
    client::Context context;
    context.aeron_directory = setup.aeron_directory();
    context.use_conductor_invoker = true;
    const auto aeron = client::Aeron::connect(std::move(context), platform);
    const auto begin_ns = platform.clock.nano_time();
    const auto timeout_ns = static_cast<std::int64_t>(options.timeout_s * kNanosPerSecond);
    const auto stream_id = setup.properties().get_int(
        "aeron.cluster.consensus.stream.id", cluster::kConsensusStreamId, INT32_MIN, INT32_MAX);
    cluster::StatusPoll poll(*aeron, setup.context(), static_cast<std::int32_t>(stream_id),
                             begin_ns);
    const auto idle = platform::make_idle_strategy("backoff");
    while (!poll.poll(platform.clock.nano_time()) &&
           platform.clock.nano_time() - begin_ns < timeout_ns) {
        if (stop.is_raised()) throw Error("interrupted");
        idle->idle(aeron->do_work());
    }
    if (!poll.statuses().empty()) return poll.statuses();
    throw TimeoutError(fmt::format(
        "no member at {} has replied within {} s. Check that they are running, and that UDP is "
        "allowed in both directions. Aeron and earlier releases of Tern do not reply",
        setup.context().ingress_endpoints, options.timeout_s));
}

int show_status(const ServiceOptions& options) {
    const auto report = status_report(ask_members(options));
    write_text(stdout, options.json ? to_line(report) + "\n" : status_text(report));
    return report["serving"] ? kExitSuccess : kExitFailure;
}

constexpr std::string_view kStatusHelp =
    "Asks every member for its role, its lag behind the leader, its latest snapshot, the length "
    "of\n"
    "its stored log and its free disk space. One endpoint is enough to find the other members.\n\n"
    "Examples:\n"
    "  tern status --endpoints alpha:9000,beta:9000,gamma:9000\n"
    "  tern status --endpoints alpha:9000 --json\n\n"
    "Exit codes: 0 the cluster is serving, 1 it is not or no member replied, 2 usage error.";

}  // namespace

void add_status_command(Command& tern) {
    auto options = std::make_shared<ServiceOptions>();
    options->timeout_s = 2;
    Command command =
        tern.add_command("status", "Show the members of a cluster and their condition");
    add_service_options(command, *options, "Seconds to wait for members that do not reply");
    command.footer(std::string(kStatusHelp));
    command.run_for_code([options] { return show_status(*options); });
}

}  // namespace tern::tools
