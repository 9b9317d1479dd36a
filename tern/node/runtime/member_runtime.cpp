#include "tern/node/runtime/member_runtime.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <exception>
#include <utility>

#include "tern/base/label_commit.hpp"
#include "tern/base/release.hpp"
#include "tern/base/version.hpp"
#include "tern/cluster/service/service_watcher.hpp"
#include "tern/memory/launch_once_free.hpp"
#include "tern/node/builtin_services.hpp"
#include "tern/node/member_directory.hpp"
#include "tern/node/runtime/buffer_room.hpp"
#include "tern/node/runtime/driver_network.hpp"
#include "tern/node/runtime/member_log.hpp"
#include "tern/node/runtime/member_plan.hpp"
#include "tern/node/runtime/own_bucket.hpp"
#include "tern/node/runtime/own_gateway.hpp"
#include "tern/node/runtime/own_hosts.hpp"
#include "tern/node/runtime/self_restart.hpp"
#include "tern/node/runtime/unknown_settings.hpp"
#include "tern/node/source_ports.hpp"
#include "tern/observe/error_lines.hpp"
#include "tern/observe/metrics_service.hpp"
#include "tern/platform/posix/descriptor_limit.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/platform/stop_flag.hpp"

namespace tern::node {
namespace {

/// After this many restarts without getting through an election, the process exits instead.
constexpr int kMaxRestarts = 3;

/// Returns an empty function if the services run in other processes.
ServiceFactory choose_service(const MemberProgram& program, const std::string& name,
                              const Properties& properties) {
    if (program.make_service) {
        if (properties.find("aeron.cluster.members")) return program.make_service;
        throw ConfigurationError("--data DIR is required; --help lists the options");
    }
    if (name == kProgramService) {
        throw ConfigurationError(
            "the data directory belongs to a program that contains its own service; start that "
            "program instead of `tern node`");
    }
    if (!program.make_named_service(name)) return {};
    return [=, make = program.make_named_service] { return make(name); };
}

void check_settings(const Properties& properties, const NodeContext& context,
                    bool is_users_program) {
    refuse_unknown_settings(properties, is_users_program);
    warn_of_unknown(archive::unknown_archive_settings(properties), "an archive", properties);
    warn_of_unknown(cluster::unknown_cluster_settings(properties), "a cluster", properties);
    context.archive.validate();
    context.module.validate();
}

void log_start(const NodeContext& context, const std::string& service, std::int64_t pid) {
    say("node started, pid {}", pid);
    say("  media driver      {}", context.driver.aeron_directory);
    say("  archive           {}", context.archive.archive_directory);
    say("  consensus module  {}, member {} of {}", context.module.cluster_directory,
        context.module.member_id, context.module.cluster_members);
    if (!context.container && context.module.service_count > 0) {
        say("waiting for {} service container(s) to attach", context.module.service_count);
    } else if (context.container && service != kProgramService) {
        say("  service           {} (built in)", service);
    }
}

/// If the leader left while all followers take a snapshot, clients would wait for the whole save.
void await_successor(const ClusteredNode& node, const platform::Clock& clock) {
    constexpr std::int64_t kLongestWaitNs = 45 * kNanosPerSecond;  // systemd allows a stop 60 s.
    if (!node.awaits_successor()) return;
    say("asked to stop; leading on for up to {} s, until a follower has finished its snapshot",
        kLongestWaitNs / kNanosPerSecond);
    const std::int64_t deadline_ns = clock.nano_time() + kLongestWaitNs;
    while (node.awaits_successor() && clock.nano_time() < deadline_ns)
        platform::posix::park_thread(10 * kNanosPerMilli);
}

struct Restarts {
    std::atomic<int> count;
    bool uses_exec;
    bool is_exec_due = false;
};

/// A member gives up the capabilities for kernel bypass, and an exec does not bring them back.
bool restarts_by_exec(const MemberProgram& program, const Properties& properties) {
    const bool has_bypass = !properties.get("tern.driver.xdp.interfaces", "").empty();
    return properties.get_bool(kRestartExecSetting, program.make_service || !has_bypass) &&
           program.exec;
}

/// Restarts a node whenever that cures its failure. Otherwise it returns the reason.
template <typename Stop>
std::string run_nodes(NodeContext context, ServiceProcess<Stop>& process,
                      const platform::Platform& platform,
                      const std::optional<MemberDirectory>& directory, OwnGateway& gateway,
                      Restarts& restarts, const std::function<void(const NodeContext&)>& on_start) {
    Stop& stop = process.stop();
    std::atomic<bool> is_restart_needed = false;
    context.on_end = context.driver.termination_hook = [&stop] { stop.raise(); };
    context.module.on_restart_needed = [&] { is_restart_needed = true; };
    context.module.on_elected = [&restarts, next = context.module.on_elected](auto... result) {
        restarts.count = 0;
        next(result...);
    };
    // Each of these restarts gets one command further, even without an election.
    if (context.container) {
        context.container->on_undo = [&restarts] { restarts.count = 0; };
        context.container->on_warning = [](const std::string& line) { warn("{}", one_line(line)); };
    }
    do {
        const auto node = memory::launch_once_free(
            platform, stop, [&] { return ClusteredNode::launch(context, platform); });
        on_start(node->context());
        process.ready({context.module.cluster_directory, context.archive.archive_directory});
        process.wait();
        if (!node->ended()) await_successor(*node, platform.clock);
        const bool is_curable = is_restart_needed.exchange(false) || node->is_failure_curable();
        if (!node->ended() || !is_curable || ++restarts.count > kMaxRestarts) {
            process.closing();
            say("{}, closing", node->ended() ? "node has stopped" : "asked to stop");
            gateway.stop();
            node->close();
            return node->failure();
        }
        stop.lower();  // From here on, only a signal raises it.
        say("restarting the node");
        process.restarting();
        node->close();
        if (directory) directory->restore_files();
    } while (!restarts.uses_exec && !stop.is_raised() && !stop.is_requested());
    restarts.is_exec_due = !stop.is_raised() && !stop.is_requested();
    return {};
}

/// The container calls the factory on its own thread. Its exception decides the exit code.
ServiceFactory keeping_exception(ServiceFactory make_service, std::exception_ptr& exception) {
    return [make = std::move(make_service), &exception] {
        try {
            return make();
        } catch (...) {
            exception = std::current_exception();
            throw;
        }
    };
}

void throw_any_failure(std::string failure) {
    std::ranges::replace(failure, '\n', ' ');
    while (failure.ends_with(' ')) failure.pop_back();
    if (!failure.empty()) throw Error(fmt::format("the node failed: {}", failure));
}

/// Returns a note if the program must be run again.
template <typename Stop>
std::optional<RestartNote> run_until_exec(Properties properties, const MemberProgram& program,
                                          ServiceProcess<Stop>& process,
                                          const platform::Platform& platform) {
    const RestartNote before = program.exec ? RestartNote::received() : RestartNote{};
    if (!before.cluster_directory.empty()) process.restarting();
    before.keep_ports(properties);
    if (label_commit() == kCommit) {
        set_label_commit(fmt::format("{}-{}", kCommit, release_version()));
    }
    BucketSettings::resolve(properties, platform);
    const auto directory = MemberDirectory::open(properties, program.service, platform);
    const std::string service = directory ? directory->member().service
                                          : program.service.value_or(std::string(kExternalService));
    const ServiceFactory make_service = choose_service(program, service, properties);
    MemberPlan plan = plan_member(properties,
                                  {.cpus = platform::posix::usable_cpus(),
                                   .shared_memory = room_for_driver(properties, platform),
                                   .has_data_directory = directory.has_value(),
                                   .contains_service = make_service != nullptr},
                                  platform);
    NodeContext& context = plan.context;
    tell_of_short_buffers(plan.short_buffers);
    DriverNetwork network(properties);
    OwnGateway gateway(GatewaySettings::of_member(properties, context, platform));
    observe::OwnMetrics metrics(properties);
    ErrorLines errors(platform.clock, fallback_logger(properties));
    ErrorLines callback_errors(platform.clock, fallback_logger(properties));
    OwnHosts hosts(properties);
    const auto bucket = BucketSettings::read(properties, platform);
    auto source_ports = SourcePorts::from_properties(properties);
    Restarts restarts{before.restarts, restarts_by_exec(program, properties)};
    check_settings(properties, context, program.make_service != nullptr);
    const std::string cluster_directory =
        platform.storage.absolute(context.module.cluster_directory);
    before.check_directory(cluster_directory);
    if (directory && make_service) {
        directory->require_event_readers(
            [&] { return make_service()->service_interfaces().has_events; });
    }

    std::exception_ptr factory_error;
    if (context.container)
        context.container->make_service = keeping_exception(make_service, factory_error);
    context.error_handler = std::ref(errors);
    context.callback_error_handler = std::ref(callback_errors);
    context.archive.event_sink = [](std::string_view line) { say("archive: {}", line); };
    log_elections(context.module);
    context.on_service_progress = [](std::string_view line) { say("{}", line); };
    context.on_blocked_close = [&](const std::string& failure) {
        if (!process.stop().is_raised()) return;  // A restart can wait.
        errors(Error(failure));
        program.on_blocked_stop ? program.on_blocked_stop(failure)
                                : cluster::exit_without_closing();
    };
    context.on_hang = [&](const std::string& failure) {
        errors(Error(failure));
        cluster::exit_without_closing();
    };

    if (context.module.has_lean_sessions) platform::posix::raise_descriptor_limit();
    SourcePortNetwork sockets(network.start(platform).network, std::move(source_ports));
    hosts.add(context.driver);
    hosts.add(context.archive);
    hosts.add(context.module);
    hosts.add_endpoint(metrics.listen());
    hosts.add_endpoint(gateway.address());
    if (!hosts.await(platform, process.stop())) return std::nullopt;
    gateway.start(platform);
    context.guest = gateway.guest();
    context.module.has_faulty_http_authority = [&] { return gateway.has_faulty_authority(); };
    context.module.bucket =
        start_upload(bucket, cluster_directory, context.archive.archive_directory, platform);
    if (directory) {
        directory->claim();
        say("{}", directory->describe());
    }
    metrics.start({context.module.cluster_directory, context.archive.archive_directory}, platform,
                  [&](auto& set) { gateway.add_metrics(set); });
    std::string failure =
        run_nodes(std::move(context), process,
                  {platform.clock, sockets, platform.storage, platform.random, platform.system},
                  directory, gateway, restarts, [&](const NodeContext& started) {
                      log_start(started, service, platform.system.process_id());
                      if (!plan.profile.empty()) say("profile: {}", plan.profile);
                  });
    if (factory_error) std::rethrow_exception(factory_error);
    throw_any_failure(std::move(failure));
    if (restarts.is_exec_due)
        return RestartNote{restarts.count, gateway.port(), metrics.port(), cluster_directory};
    say("node closed");
    return std::nullopt;
}

}  // namespace

template <typename Stop>
void run_member_process(Properties properties, const MemberProgram& program,
                        ServiceProcess<Stop>& process, const platform::Platform& platform) {
    if (const auto note = run_until_exec(std::move(properties), program, process, platform))
        program.exec(note->encode());
}

template void run_member_process(Properties, const MemberProgram&, ServiceProcess<>&,
                                 const platform::Platform&);
template void run_member_process(Properties, const MemberProgram&,
                                 ServiceProcess<platform::StopFlag>&, const platform::Platform&);

}  // namespace tern::node
