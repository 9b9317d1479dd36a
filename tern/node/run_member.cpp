#include "tern/node/run_member.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "tern/base/timestamp.hpp"
#include "tern/cluster/log/typed_number.hpp"
#include "tern/cluster/service/run_service.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/node/hosted_member.hpp"
#include "tern/node/member_directory.hpp"
#include "tern/node/node_loop.hpp"
#include "tern/node/own_hosts.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/node/service_replay.hpp"
#include "tern/node/source_ports.hpp"
#include "tern/platform/posix/service_manager.hpp"

namespace tern::node {
namespace {

constexpr std::array kMemberFlags{kDataFlag,  kIdFlag,    kMembersFlag,
                                  kCertsFlag, kUsersFlag, kJoinFlag};
constexpr std::int64_t kServiceSilentAfterMs = 10'000;

constexpr std::string_view kMemberUsage =
    "Runs one member of a Tern cluster.\n\n"
    "Options:\n"
    "  --data DIR       Directory for the member's data. By itself, it restarts the member in DIR\n"
    "                   or starts a single-member cluster at localhost:9000.\n"
    "  --members LIST   All members, such as alpha:9000,beta:9000,gamma:9000\n"
    "  --id N           This member's position in the list, from 0; default: this machine's entry\n"
    "  --join           Never found a cluster, unless `tern cluster-tool DIR bootstrap` asks for "
    "it\n"
    "  --certs DIR      This member's certificate directory, from `tern certs issue`\n"
    "  --users FILE     Names, secrets and roles of clients that have no certificate\n"
    "  -Dname=value     Set one property; may be repeated\n"
    "  FILE             Read a property file\n";

constexpr std::string_view kServiceUsage =
    "Runs a service beside a `tern node` that was started without --service.\n\n"
    "Options:\n"
    "  --data DIR       The node's data directory\n"
    "  -Dname=value     Set one property; may be repeated\n"
    "  FILE             Read a property file\n";

constexpr std::string_view kReplayUsage =
    "Options for replaying a member's log on one thread, which changes no file:\n"
    "  --replay DIR     The member's data directory or cluster directory, or a copy of it\n"
    "  --until POSITION The last entry to apply; default: the last one in the log\n"
    "  --from-start     Ignore snapshots; default: load the latest one before that entry\n"
    "  --archive DIR    The archive directory; default: the one beside the cluster directory\n\n"
    "Example: stop in a debugger just before the entry at position 4096 is applied.\n"
    "  gdb -ex 'break tern_replay_break' -ex run --args PROGRAM --replay DIR --until 4096\n\n"
    "Exit codes of a replay: 0 success, 1 failure, 2 usage error, 3 the service threw.\n";

/// Writes lines in the format of `tern node`. Thread safety: any thread.
class MemberOutput {
  public:
    explicit MemberOutput(const platform::Clock& clock) : clock_(clock) {}

    void info(std::string_view text) const { write(stdout, "INFO", text); }
    void warn(std::string_view text) const { write(stderr, "WARN", text); }
    void fail(std::string_view text) const { write(stderr, "ERROR", text); }

    /// Prints a recurring error once per interval. The components' error logs count them all.
    void report(const std::exception& error) { report(error, printed_); }
    /// Each log position makes a new text, so these must not use up the other errors' lines.
    void report_callback_error(const std::exception& error) { report(error, printed_callbacks_); }

  private:
    static constexpr std::int64_t kQuietNs = 30 * kNanosPerSecond;
    static constexpr std::size_t kMaxLines = 100;
    using PrintTimes = std::map<std::string, std::int64_t>;

    void report(const std::exception& error, PrintTimes& printed) {
        const std::scoped_lock lock(mutex_);
        const std::int64_t now_ns = clock_.nano_time();
        std::erase_if(printed, [&](const auto& line) { return now_ns - line.second > kQuietNs; });
        if (printed.size() >= kMaxLines || !printed.emplace(error.what(), now_ns).second) return;
        const auto* known = dynamic_cast<const Error*>(&error);
        const bool is_warning = known != nullptr && known->severity() == Severity::warn;
        write(stderr, is_warning ? "WARN" : "ERROR", error.what());
    }

    void write(std::FILE* stream, std::string_view level, std::string_view text) const {
        std::string time = format_timestamp(clock_.epoch_ms());
        std::ranges::replace(time, ' ', 'T');
        std::string line = fmt::format("{}Z {:<5} ", time.substr(0, time.find('+')), level);
        for (const char c : text) {
            const auto byte = static_cast<unsigned char>(c);
            line += byte < ' ' || byte == 0x7f ? fmt::format("\\x{:02x}", byte) : std::string(1, c);
        }
        line += '\n';
        std::fputs(line.c_str(), stream);
        std::fflush(stream);
    }

    const platform::Clock& clock_;
    std::mutex mutex_;
    PrintTimes printed_;
    PrintTimes printed_callbacks_;
};

void report_unused_settings(const Properties& properties, const MemberOutput& output) {
    for (const std::string& warning : properties.warnings()) output.warn(warning);
    for (const std::string& name : properties.unused()) {
        if (!name.starts_with("tern.")) continue;
        throw ConfigurationError(fmt::format("{} is not a setting of this program", name));
    }
    for (const auto& names : {driver::unknown_driver_settings(properties),
                              archive::unknown_archive_settings(properties),
                              cluster::unknown_cluster_settings(properties)}) {
        for (const std::string& name : names)
            output.warn(name + " is not a setting; it is ignored");
    }
}

void log_member_events(NodeContext& context, MemberOutput& output) {
    context.error_handler = [&output](const std::exception& error) { output.report(error); };
    context.callback_error_handler = [&output](const std::exception& error) {
        output.report_callback_error(error);
    };
    context.module.on_notice = [&output](std::string_view notice) {
        output.info(fmt::format("note: {}", notice));
    };
    context.module.on_progress = [&output](const cluster::LogProgress& progress) {
        output.info(fmt::format("{}: at position {} of {}", progress.activity, progress.position,
                                std::max(progress.position, progress.end_position)));
    };
    context.module.on_elected = [&output](cluster::Role role, std::int64_t term_id) {
        output.info(fmt::format("{} in leadership term {}: ready", to_string(role), term_id));
    };
}

template <typename Stop>
void run_member_with(const ServiceFactory& make_service, Properties properties,
                     const platform::Platform& platform, MemberOutput& output, Stop& stop) {
    const auto directory =
        MemberDirectory::open(properties, std::string(kProgramService), platform);
    if (!properties.find("aeron.cluster.members")) {
        throw ConfigurationError("--data DIR is required; --help lists the options");
    }
    NodeContext context = NodeContext::from_properties(properties, platform);
    context.container = cluster::ServiceContainerContext::from_properties(properties);
    SourcePortNetwork network(platform.network, SourcePorts::from_properties(properties));
    OwnHosts hosts(properties);
    report_unused_settings(properties, output);
    context.archive.validate();
    context.module.validate();
    log_member_events(context, output);

    const ProcessLog log{.info = [&](std::string_view line) { output.info(line); },
                         .warn = [&](std::string_view line) { output.warn(line); }};
    hosts.add(context.driver);
    hosts.add(context.archive);
    hosts.add(context.module);
    if (!hosts.await(platform, stop, log)) return;
    if (directory) {
        directory->claim();
        output.info(directory->describe());
    }

    const platform::posix::ServiceManager manager(platform.system);
    const auto wait = [&](ClusteredNode& node) {
        output.info(fmt::format("node started, pid {}, media driver in {}",
                                platform.system.process_id(),
                                node.context().driver.aeron_directory));
        manager.tell("READY=1");
        const std::int64_t interval_ns = manager.watchdog_interval_ns();
        while (!stop.wait(interval_ns > 0 ? interval_ns : -1)) {
            const std::int64_t oldest_ms = platform.clock.epoch_ms() - kServiceSilentAfterMs;
            if (node.container()->last_sign_of_life_ms() >= oldest_ms) manager.tell("WATCHDOG=1");
        }
    };
    run_node(std::move(context),
             {.log = log,
              .make_service = make_service,
              .wait = wait,
              .on_closing = [&] { manager.tell("STOPPING=1"); }},
             {platform.clock, network, platform.storage, platform.random, platform.system}, stop);
}

ReplayOptions read_replay_options(int argc, const char* const* argv,
                                  const platform::Platform& platform) {
    std::vector<const char*> arguments(argv, argv + argc);
    const bool from_start =
        std::erase_if(arguments, [](std::string_view word) { return word == "--from-start"; }) > 0;
    constexpr std::array kFlags{cluster::SettingFlag{"--replay", "tern.replay.dir"},
                                cluster::SettingFlag{"--until", "tern.replay.until"},
                                cluster::SettingFlag{"--archive", "tern.replay.archive.dir"}};
    const Properties properties = cluster::read_program_arguments(
        static_cast<int>(arguments.size()), arguments.data(), kFlags, platform);
    ReplayOptions options{
        .directory = properties.get("tern.replay.dir", ""),
        .archive_directory = properties.get("tern.replay.archive.dir", ""),
        .from_start = from_start,
        .service_id = cluster::ServiceContainerContext::from_properties(properties).service_id};
    if (const auto until = properties.find("tern.replay.until")) {
        options.until = cluster::parse_typed_number("--until", *until);
    }
    return options;
}

/// Handles what both kinds of program have in common, and leaves the rest to `run`.
MemberEnd run_or_replay(const ServiceFactory& make_service, int argc, const char* const* argv,
                        std::string_view usage,
                        const std::function<int(const platform::Platform&, MemberOutput&)>& run,
                        const std::function<bool()>& should_stop_replay = {}) {
    const auto has = [&](std::string_view flag) {
        return cluster::has_program_flag(argc, argv, flag);
    };
    if (has("--help") || has("-h")) {
        fmt::print("{}\n{}", usage, kReplayUsage);
        std::fflush(stdout);
        return {};
    }
    const platform::Platform platform = platform::posix::make_platform();
    MemberOutput output(platform.clock);
    try {
        if (has("--replay")) {
            ReplayOptions options = read_replay_options(argc, argv, platform);
            options.should_stop = should_stop_replay;
            return {replay_service(make_service(), options, platform)};
        }
        if (has("--until") || has("--from-start")) {
            throw ConfigurationError("--until and --from-start need --replay DIR");
        }
        return {run(platform, output)};
    } catch (const ConfigurationError& error) {
        output.fail(error.what());
        return {2, error.what()};
    } catch (const std::exception& error) {
        output.fail(error.what());
        return {1, error.what()};
    }
}

}  // namespace

int run_member(const ServiceFactory& make_service, int argc, const char* const* argv) {
    const auto run = [&](const platform::Platform& platform, MemberOutput& output) {
        run_member_with(make_service,
                        cluster::read_program_arguments(argc, argv, kMemberFlags, platform),
                        platform, output, platform::posix::ShutdownSignal::of_process());
        return 0;
    };
    return run_or_replay(make_service, argc, argv, kMemberUsage, run).exit_code;
}

MemberEnd run_hosted_member(const ServiceFactory& make_service, int argc, const char* const* argv,
                            StopFlag& stop) {
    const auto run = [&](const platform::Platform& platform, MemberOutput& output) {
        run_member_with(make_service,
                        cluster::read_program_arguments(argc, argv, kMemberFlags, platform),
                        platform, output, stop);
        return 0;
    };
    return run_or_replay(make_service, argc, argv, kMemberUsage, run,
                         [&] { return stop.is_raised(); });
}

int run_service_or_replay(std::shared_ptr<cluster::ClusteredService> service, int argc,
                          const char* const* argv) {
    const auto run = [&](const platform::Platform& /*platform*/, MemberOutput& /*output*/) {
        return cluster::run_service(std::move(service), argc, argv);
    };
    return run_or_replay([&] { return service; }, argc, argv, kServiceUsage, run).exit_code;
}

}  // namespace tern::node
