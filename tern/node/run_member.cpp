#include "tern/node/run_member.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "tern/cluster/log/typed_number.hpp"
#include "tern/cluster/service/run_service.hpp"
#include "tern/cluster/service/service_container_context.hpp"
#include "tern/node/event_text.hpp"
#include "tern/node/hosted_member.hpp"
#include "tern/node/member_directory.hpp"
#include "tern/node/runtime/member_runtime.hpp"
#include "tern/node/runtime/own_gateway.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/node/service_replay.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::node {
namespace {

constexpr std::array kMemberFlags{kDataFlag,         kIdFlag,         kMembersFlag, kCertsFlag,
                                  kUsersFlag,        kJoinFlag,       kHttpFlag,    kHttpOriginFlag,
                                  kHttpInsecureFlag, kCredentialsFlag};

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
    "  --http ADDRESS   Serve the HTTP API on HOST:PORT, or on a port of 127.0.0.1\n"
    "  --http-origin LIST  Origins of the web pages that may use it, separated by commas\n"
    "  --http-insecure  Serve it without TLS on any address\n"
    "  --credentials FILE  An operator's name:secret, for --http with --users but no --certs\n"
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
    "  --outcomes       Print what each entry produces, to compare two programs with diff\n"
    "  --events-after CURSOR  Print the service's events after this cursor, as lines of JSON\n"
    "  --archive DIR    The archive directory; default: the one beside the cluster directory\n\n"
    "Example: stop in a debugger just before the entry at position 4096 is applied.\n"
    "  gdb -ex 'break tern_replay_break' -ex run --args PROGRAM --replay DIR --until 4096\n\n"
    "Exit codes of a replay: 0 success, 1 failure, 2 usage error, 3 the service threw,\n"
    "4 its outcomes differ from those that the log records.\n";

MemberEnd log_failure(int exit_code, const std::exception& error) {
    tools::begin_log();
    tools::write_line(stderr, tools::Level::error, error.what());
    return {exit_code, error.what()};
}

ReplayOptions read_replay_options(int argc, const char* const* argv,
                                  const platform::Platform& platform) {
    std::vector<const char*> arguments(argv, argv + argc);
    const auto take_switch = [&](std::string_view flag) {
        return std::erase_if(arguments, [&](std::string_view word) { return word == flag; }) > 0;
    };
    const bool from_start = take_switch("--from-start");
    const bool shows_outcomes = take_switch("--outcomes");
    constexpr std::array kFlags{cluster::SettingFlag{"--replay", "tern.replay.dir"},
                                cluster::SettingFlag{"--until", "tern.replay.until"},
                                cluster::SettingFlag{"--events-after", "tern.replay.events.after"},
                                cluster::SettingFlag{"--archive", "tern.replay.archive.dir"}};
    const Properties properties = cluster::read_program_arguments(
        static_cast<int>(arguments.size()), arguments.data(), kFlags, platform);
    ReplayOptions options{
        .directory = properties.get("tern.replay.dir", ""),
        .archive_directory = properties.get("tern.replay.archive.dir", ""),
        .from_start = from_start,
        .service_id = cluster::ServiceContainerContext::from_properties(properties).service_id,
        .shows_outcomes = shows_outcomes};
    if (const auto until = properties.find("tern.replay.until")) {
        options.until = cluster::parse_typed_number("--until", *until);
    }
    if (const auto after = properties.find("tern.replay.events.after"))
        options.events_after = parse_typed_cursor("--events-after", *after);
    return options;
}

/// Handles what both kinds of program have in common, and leaves the rest to `run`.
MemberEnd run_or_replay(const ServiceFactory& make_service, int argc, const char* const* argv,
                        std::string_view usage,
                        const std::function<int(const platform::Platform&)>& run,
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
    try {
        if (has("--replay")) {
            ReplayOptions options = read_replay_options(argc, argv, platform);
            options.should_stop = should_stop_replay;
            return {replay_service(make_service(), options, platform)};
        }
        if (has("--until") || has("--from-start")) {
            throw ConfigurationError("--until and --from-start need --replay DIR");
        }
        return {run(platform)};
    } catch (const ConfigurationError& error) {
        return log_failure(2, error);
    } catch (const std::exception& error) {
        return log_failure(1, error);
    }
}

}  // namespace

int run_member(const ServiceFactory& make_service, int argc, const char* const* argv) {
    const auto run = [&](const platform::Platform& platform) {
        ServiceProcess process(platform);
        run_member_process(cluster::read_program_arguments(argc, argv, kMemberFlags, platform),
                           {make_service, std::string(kProgramService)}, process, platform);
        return 0;
    };
    return run_or_replay(make_service, argc, argv, kMemberUsage, run).exit_code;
}

MemberEnd run_hosted_member(const ServiceFactory& make_service, int argc, const char* const* argv,
                            platform::StopFlag& stop,
                            const std::function<void(const std::string&)>& on_blocked_stop) {
    const auto run = [&](const platform::Platform& platform) {
        ServiceProcess process(platform, stop);
        run_member_process(cluster::read_program_arguments(argc, argv, kMemberFlags, platform),
                           {make_service, std::string(kProgramService), on_blocked_stop}, process,
                           platform);
        return 0;
    };
    return run_or_replay(make_service, argc, argv, kMemberUsage, run,
                         [&] { return stop.is_raised(); });
}

int run_service_or_replay(std::shared_ptr<cluster::ClusteredService> service, int argc,
                          const char* const* argv) {
    const auto run = [&](const platform::Platform& /*platform*/) {
        return cluster::run_service(std::move(service), argc, argv);
    };
    return run_or_replay([&] { return service; }, argc, argv, kServiceUsage, run).exit_code;
}

}  // namespace tern::node
