// tern archive: media driver and archive in one process (upstream's ArchivingMediaDriver), or an
// archive on a driver that runs already (upstream's Archive).

#include <fmt/format.h>
#include <atomic>

#include "tern/node/archiving_driver.hpp"
#include "tern/node/runtime/buffer_room.hpp"
#include "tern/node/runtime/driver_network.hpp"
#include "tern/node/runtime/own_hosts.hpp"
#include "tern/node/runtime/service_process.hpp"
#include "tern/node/runtime/thread_room.hpp"
#include "tern/node/shared_event_log.hpp"
#include "tern/observe/driver_profile.hpp"
#include "tern/observe/error_lines.hpp"
#include "tern/observe/metrics_service.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/tools/archive_command.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/configuration.hpp"

namespace tern::tools {
namespace {

struct ArchiveCommandOptions {
    ConfigurationArguments configuration;
    bool is_driver_elsewhere = false;
};

/// What runs: one of the two.
struct Launched {
    std::unique_ptr<node::OwnEventLog> event_log;  ///< of the archive alone
    std::unique_ptr<node::ArchivingDriver> both;
    std::unique_ptr<archive::Archive> alone;

    [[nodiscard]] archive::Archive& archive() const { return alone ? *alone : both->archive(); }
    [[nodiscard]] std::string driver() const {
        if (alone) return archive().context().aeron_directory + " (in another process)";
        return fmt::format("{} ({})", both->driver().aeron_directory(),
                           driver::to_string(both->driver().context().threading_mode));
    }
    [[nodiscard]] int invoke() const { return alone ? alone->invoke() : both->invoke(); }
    void close() const { alone ? alone->close() : both->close(); }
};

Launched launch(const node::ArchivingDriverContext& context, bool is_driver_elsewhere,
                const platform::Platform& platform) {
    if (!is_driver_elsewhere) {
        return {nullptr, node::ArchivingDriver::launch(context, platform), nullptr};
    }
    archive::ArchiveContext archive = context.archive;
    archive.aeron_directory = context.driver.aeron_directory;
    archive.error_handler = [&context](const std::exception& error) {
        context.archive.error_handler(error);
        if (dynamic_cast<const AgentTermination*>(&error) != nullptr) context.on_end();
    };
    auto event_log = std::make_unique<node::OwnEventLog>(archive.event_log, "ARCHIVE",
                                                         context.driver.event_log, platform);
    return {std::move(event_log), nullptr, archive::Archive::launch(std::move(archive), platform)};
}

/// Until asked to stop, or until the archive has failed.
void serve(const Launched& launched, node::ServiceProcess<>& process) {
    const archive::ArchiveContext& context = launched.archive().context();
    if (context.threading_mode != archive::ArchiveThreadingMode::invoker) {
        process.wait();
        return;
    }
    const auto idle = platform::make_idle_strategy(context.idle_strategy);
    while (process.goes_on()) idle->idle(launched.invoke());
}

/// Upstream has no defaults for these. On one machine they are the same for everybody.
void complete_channels(Properties& properties) {
    if (!properties.find("aeron.archive.control.channel")) {
        properties.set("aeron.archive.control.channel", "aeron:udp?endpoint=localhost:8010");
    }
    if (!properties.find("aeron.archive.replication.channel")) {
        properties.set("aeron.archive.replication.channel", "aeron:udp?endpoint=localhost:0");
    }
}

}  // namespace

void run_archive(Properties properties, bool is_driver_elsewhere, const ArchiveJob& job) {
    const platform::Platform platform = platform::posix::make_platform();
    node::ServiceProcess process(platform);
    platform::posix::ShutdownSignal& stop = process.stop();

    const int cpus = platform::posix::usable_cpus();
    const std::string profile = apply_driver_profile(properties, cpus);
    node::choose_archive_threads(properties, cpus);
    if (!is_driver_elsewhere) {
        node::tell_of_short_buffers(
            node::choose_driver_buffers(properties, node::room_for_driver(properties, platform)));
    }
    complete_channels(properties);
    auto context = node::ArchivingDriverContext::from_properties(properties, platform);
    ErrorLines errors(platform.clock, fallback_logger(properties));
    node::DriverNetwork network(properties);
    observe::OwnMetrics own_metrics(properties);
    node::OwnHosts hosts(properties);
    node::refuse_unknown_settings(properties);
    node::warn_of_unknown(archive::unknown_archive_settings(properties), "an archive", properties);
    context.driver.termination_hook = [&stop] { stop.raise(); };
    context.on_end = [&stop] { stop.raise(); };
    std::atomic<bool> is_failure_curable = false;
    context.archive.error_handler = [&](const std::exception& error) {
        if (is_curable(error)) is_failure_curable = true;
        errors(error);
    };
    context.archive.event_sink = [](std::string_view line) { say("{}", printable(line)); };

    const platform::Platform drivers = network.start(platform);
    hosts.add(context.driver);
    if (is_driver_elsewhere) hosts.use_separate_driver(context.driver.aeron_directory);
    hosts.add(context.archive);
    hosts.add_endpoint(own_metrics.listen());
    if (!hosts.await(platform, stop)) return;
    own_metrics.start({context.archive.archive_directory}, platform);
    while (true) {
        const Launched launched = launch_once_free(
            platform, stop, [&] { return launch(context, is_driver_elsewhere, drivers); });
        const archive::ArchiveContext& archive = launched.archive().context();
        say("archive started, pid {}", platform.system.process_id());
        say("  media driver  {}", launched.driver());
        say("  archive       {} ({})", archive.archive_directory,
            archive::to_string(archive.threading_mode));
        say("  control       {}",
            archive.control_channel_enabled ? archive.control_channel : "aeron:ipc");
        if (!profile.empty() && !is_driver_elsewhere) say("profile: {}", profile);

        process.ready({archive.archive_directory});
        try {
            job ? job(archive, [&] { return process.goes_on(); }) : serve(launched, process);
        } catch (const Error&) {
            // After a pause of the process, the job may time out just before the archive does.
            if (!stop.wait(kNanosPerSecond) || !is_failure_curable) throw;
        }
        if (job && is_failure_curable.exchange(false)) {
            launched.close();
            if (process.may_restart()) {
                say("restarting the archive");
                continue;
            }
        }
        process.closing();
        say("Shutdown Archive...");
        launched.close();
        if (const std::string failure = launched.archive().failure(); !failure.empty())
            throw Error(fmt::format("the archive failed: {}", failure));
        say("archive closed");
        return;
    }
}

namespace {

std::string archive_help() {
    return fmt::format(
        "{}\n\n"
        "The archive stores its files in aeron.archive.dir (default ./aeron-archive) and serves\n"
        "clients on this machine. For remote clients and replication, replace localhost in these\n"
        "settings with a name that other machines can reach:\n"
        "  aeron.archive.control.channel=aeron:udp?endpoint=localhost:8010    requests\n"
        "  aeron.archive.replication.channel=aeron:udp?endpoint=localhost:0   replicated "
        "recordings\n\n"
        "Threads: aeron.threading.mode defaults to DEDICATED, or SHARED with fewer than {} CPUs.\n"
        "aeron.archive.threading.mode defaults to SHARED. If both are INVOKER, everything runs on\n"
        "one thread, which idles with aeron.archive.idle.strategy.\n\n"
        "Tern's own settings:\n"
        "  tern.archive.auth.file=PATH   Users, secrets and permissions. You must own the file, "
        "and\n"
        "        others must not be able to read it. See docs/archive.md.\n\n"
        "aeron.event.archive.log=all logs requests, responses and state changes in Aeron's "
        "format.\n"
        "A list of names, such as RECORDING_SIGNAL,CONTROL_SESSION_STATE_CHANGE, selects events.\n"
        "aeron.event.log selects the driver's events, and aeron.event.log.filename sends the log "
        "to\n"
        "a file instead of stdout.\n\n"
        "With --no-driver, the archive uses the driver that is already running in aeron.dir, and\n"
        "exits when that driver does.\n\n"
        "Examples:\n"
        "  tern archive\n"
        "  tern archive -Daeron.archive.control.channel=aeron:udp?endpoint=alpha:8010 \\\n"
        "      -Daeron.archive.replication.channel=aeron:udp?endpoint=alpha:0\n"
        "  tern archive archive.properties\n"
        "  AERON_ARCHIVE_DIR=/data/archive tern archive -Daeron.archive.threading.mode=SHARED "
        "archive.properties\n",
        configuration_help(), node::kCpusForThreads);
}

}  // namespace

void add_archive_command(Command& tern) {
    auto options = std::make_shared<ArchiveCommandOptions>();
    Command command = tern.add_command("archive", "Run a media driver and an archive");
    command.add_flag("--no-driver", options->is_driver_elsewhere,
                     "Use the media driver that runs in aeron.dir");
    add_certs_option(command, options->configuration.certs);
    add_configuration_arguments(command, options->configuration);
    command.footer(archive_help());
    command.run([options] {
        begin_log();
        run_archive(read_configuration(options->configuration, platform::posix::make_platform()),
                    options->is_driver_elsewhere);
    });
}

}  // namespace tern::tools
