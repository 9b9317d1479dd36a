#include "tern/node/run_member.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "tern/cluster/service/run_service.hpp"
#include "tern/node/hosted_member.hpp"
#include "tern/node/member_directory.hpp"
#include "tern/node/replay_flags.hpp"
#include "tern/node/runtime/member_runtime.hpp"
#include "tern/node/runtime/own_bucket.hpp"
#include "tern/node/runtime/own_gateway.hpp"
#include "tern/node/runtime/self_restart.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/node/service_replay.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::node {
namespace {

constexpr std::array kMemberFlags{
    kDataFlag,           kIdFlag,     kMembersFlag,    kCertsFlag,        kUsersFlag,
    kJoinFlag,           kHttpFlag,   kHttpOriginFlag, kHttpInsecureFlag, kCredentialsFlag,
    kTrustedNetworkFlag, kBucketFlag, kBucketKeyFlag};

constexpr std::string_view kMemberUsage =
    "Runs one member of a Tern cluster.\n\n"
    "Options:\n"
    "  --data DIR       Directory for the member's data. By itself, it restarts the member in "
    "DIR.\n"
    "  --members LIST   All members, such as localhost:9000 or alpha:9000,beta:9000,gamma:9000.\n"
    "                   Beyond loopback, `tern cluster-tool DIR bootstrap` founds the cluster.\n"
    "  --id N           This member's position in the list, from 0; default: this machine's entry\n"
    "  --join           Wait for `bootstrap` on loopback too\n"
    "  --certs PATH     The file from `tern certs secret`, or a certificate directory\n"
    "  --trusted-network  Run beyond loopback without certificates, which admits every host\n"
    "  --users FILE     Names, secrets and roles of clients that have no certificate\n"
    "  --http ADDRESS   Serve the HTTP API on HOST:PORT, or on a port of 127.0.0.1\n"
    "  --http-origin LIST  Origins of the web pages that may use it, separated by commas\n"
    "  --http-insecure  Serve it without TLS on any address\n"
    "  --credentials FILE  An operator's name:secret, for --http with --users but no --certs\n"
    "  --bucket URL     Back up to s3://BUCKET/PREFIX or https://HOST/BUCKET/PREFIX\n"
    "  --bucket-key FILE  The file from `tern bucket key`; default: $TERN_BUCKET_KEY_FILE\n"
    "  -Dname=value     Set one property; may be repeated\n"
    "  FILE             Read a property file\n";

constexpr std::string_view kServiceUsage =
    "Runs a service beside a `tern node` that was started without --service.\n\n"
    "Options:\n"
    "  --data DIR       The node's data directory\n"
    "  -Dname=value     Set one property; may be repeated\n"
    "  FILE             Read a property file\n";

std::string replay_usage() {
    std::string usage =
        "Options for replaying a member's log on one thread, which changes no file:\n";
    for (const auto& [flag, value_name, help] : kReplayFlags)
        usage += fmt::format("  {:<21}  {}\n", fmt::format("{} {}", flag.flag, value_name), help);
    return fmt::format(
        "{}\nExample: stop in a debugger just before the entry at position 4096 is applied.\n"
        "  gdb -ex 'break tern_replay_break' -ex run --args PROGRAM --replay DIR --until "
        "4096\n\n{}",
        usage, kReplayExitCodes);
}

MemberEnd log_failure(int exit_code, const std::exception& error) {
    begin_log();
    write_line(stderr, Level::error, error.what());
    return {exit_code, error.what()};
}

ReplayOptions read_replay_options(int argc, const char* const* argv,
                                  const platform::Platform& platform) {
    std::vector<cluster::SettingFlag> flags;
    flags.reserve(kReplayFlags.size());
    for (const ReplayFlag& each : kReplayFlags) flags.push_back(each.flag);
    return replay_options_from(cluster::read_program_arguments(argc, argv, flags, platform));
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
        fmt::print("{}\n{}", usage, replay_usage());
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
                           {make_service, std::string(kProgramService), {}, exec_own_program()},
                           process, platform);
        return 0;
    };
    return run_or_replay(make_service, argc, argv, kMemberUsage, run).exit_code;
}

MemberEnd run_hosted_member(const ServiceFactory& make_service, int argc, const char* const* argv,
                            platform::StopFlag& stop,
                            const std::function<void(const std::string&)>& on_blocked_stop,
                            const std::function<void(const std::string&)>& exec) {
    const auto run = [&](const platform::Platform& platform) {
        ServiceProcess process(platform, stop);
        run_member_process(cluster::read_program_arguments(argc, argv, kMemberFlags, platform),
                           {make_service, std::string(kProgramService), on_blocked_stop, exec},
                           process, platform);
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
