// tern driver: the media driver as a process (DRV-1).

#include <fmt/format.h>

#include <cstdio>

#include "tern/driver/configuration.hpp"
#include "tern/driver/media_driver.hpp"
#include "tern/node/runtime/buffer_room.hpp"
#include "tern/node/runtime/driver_network.hpp"
#include "tern/node/runtime/own_hosts.hpp"
#include "tern/node/runtime/service_process.hpp"
#include "tern/node/runtime/thread_room.hpp"
#include "tern/observe/driver_profile.hpp"
#include "tern/observe/metrics_service.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/configuration.hpp"

namespace tern::tools {
namespace {

void serve(driver::MediaDriver& media_driver, node::ServiceProcess<>& process) {
    const driver::DriverContext& context = media_driver.context();
    if (context.threading_mode != driver::ThreadingMode::invoker) {
        process.wait();
        return;
    }
    const auto idle = platform::make_idle_strategy(context.shared_idle_strategy.name,
                                                   context.shared_idle_strategy.options);
    while (process.goes_on()) idle->idle(media_driver.invoke());
}

struct DriverOptions {
    ConfigurationArguments configuration;
    std::string profile;
};

void run(const DriverOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    node::ServiceProcess process(platform);
    Properties properties = read_configuration(options.configuration, platform);
    if (!options.profile.empty()) properties.set(kProfileProperty, options.profile);
    const int cpus = platform::posix::usable_cpus();
    const std::string profile = apply_driver_profile(properties, cpus);
    node::choose_driver_threads(properties, cpus);
    node::tell_of_short_buffers(
        node::choose_driver_buffers(properties, node::room_for_driver(properties, platform)));
    driver::DriverContext context = driver::driver_context_from(properties, platform);
    node::DriverNetwork network(properties);
    observe::OwnMetrics own_metrics(properties);
    node::OwnHosts hosts(properties);
    node::refuse_unknown_settings(properties);
    context.termination_hook = [&process] { process.stop().raise(); };

    const platform::Platform drivers = network.start(platform);
    hosts.add(context);
    hosts.add_endpoint(own_metrics.listen());
    if (!hosts.await(platform, process.stop())) return;
    own_metrics.start({context.aeron_directory}, platform);
    const auto media_driver = launch_once_free(
        platform, process.stop(), [&] { return driver::MediaDriver::launch(context, drivers); });
    say("media driver ready in {} ({}), pid {}", media_driver->aeron_directory(),
        driver::to_string(media_driver->context().threading_mode), platform.system.process_id());
    if (!profile.empty()) say("profile: {}", profile);
    process.ready({media_driver->aeron_directory()});
    serve(*media_driver, process);
    process.closing();
    say("media driver closing");
    media_driver->close();
    say("media driver closed");
}

std::string driver_help() {
    return fmt::format(
        "{}\n\n"
        "Profiles (also set with {}=NAME):\n"
        "  default      An idle driver sleeps until a datagram or one of Tern's clients wakes it.\n"
        "  low-jitter   Trades CPU for lower tail latency. Agents spin on dedicated threads; with\n"
        "               fewer than 4 CPUs they share one thread that parks for at most 10 us.\n"
        "               Term buffers are preallocated.\n\n"
        "Threads: aeron.threading.mode defaults to DEDICATED, or SHARED with fewer than {} "
        "CPUs.\n\n"
        "tern.driver.xdp.interfaces=eth0 enables kernel bypass (AF_XDP) on that interface, which\n"
        "lowers latency. The driver must then start as root. See docs/performance.md.\n\n"
        "aeron.event.log=admin writes an event log in Aeron's format to stdout or to\n"
        "aeron.event.log.filename. The values all and FRAME_IN,FRAME_OUT log every datagram. A "
        "list\n"
        "of names selects events: NAK_SENT,NAK_RECEIVED,RESEND shows loss and retransmission, and\n"
        "NAME_RESOLUTION_RESOLVE shows host name look-ups.\n\n"
        "Examples:\n"
        "  tern driver\n"
        "  tern driver --profile low-jitter\n"
        "  tern driver -Daeron.dir=/dev/shm/aeron-me -Daeron.threading.mode=SHARED\n"
        "  AERON_TERM_BUFFER_LENGTH=64k tern driver low-latency.properties\n",
        configuration_help(), kProfileProperty, node::kCpusForThreads);
}

}  // namespace

void add_driver_command(Command& tern) {
    auto options = std::make_shared<DriverOptions>();
    Command command = tern.add_command("driver", "Run a media driver");
    command.add_option("--profile", options->profile, "A preset of settings; see below")
        .value_name("NAME");
    add_certs_option(command, options->configuration.certs);
    add_configuration_arguments(command, options->configuration);
    command.footer(driver_help());
    command.run([options] { run(*options); });
}

}  // namespace tern::tools
