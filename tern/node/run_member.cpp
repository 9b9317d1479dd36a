#include "tern/node/run_member.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <utility>

#include "tern/base/timestamp.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/node/member_directory.hpp"
#include "tern/node/node_loop.hpp"
#include "tern/node/own_hosts.hpp"
#include "tern/node/source_ports.hpp"
#include "tern/platform/posix/service_manager.hpp"

namespace tern::node {
namespace {

constexpr std::array kMemberFlags{kDataFlag, kIdFlag, kMembersFlag};
constexpr std::int64_t kServiceSilentAfterMs = 10'000;

constexpr std::string_view kMemberUsage =
    "Runs one member of a Tern cluster.\n\n"
    "Options:\n"
    "  --data DIR       Directory for the member's data. By itself, it restarts the member in DIR\n"
    "                   or starts a single-member cluster at localhost:9000.\n"
    "  --members LIST   All members, such as alpha:9000,beta:9000,gamma:9000\n"
    "  --id N           This member's position in the list, from 0; default: this machine's entry\n"
    "  -Dname=value     Set one property; may be repeated\n"
    "  FILE             Read a property file\n";

/// Writes lines in the format of `tern node`. Thread safety: any thread.
class MemberOutput {
  public:
    explicit MemberOutput(const platform::Clock& clock) : clock_(clock) {}

    void info(std::string_view text) const { write(stdout, "INFO", text); }
    void warn(std::string_view text) const { write(stderr, "WARN", text); }
    void fail(std::string_view text) const { write(stderr, "ERROR", text); }

    /// Prints a recurring error once per interval. The components' error logs count them all.
    void report(const std::exception& error) {
        const std::scoped_lock lock(mutex_);
        const std::int64_t now_ns = clock_.nano_time();
        std::erase_if(printed_, [&](const auto& line) { return now_ns - line.second > kQuietNs; });
        if (printed_.size() >= kMaxLines || !printed_.emplace(error.what(), now_ns).second) return;
        const auto* known = dynamic_cast<const Error*>(&error);
        const bool is_warning = known != nullptr && known->severity() == Severity::warn;
        write(stderr, is_warning ? "WARN" : "ERROR", error.what());
    }

  private:
    static constexpr std::int64_t kQuietNs = 30 * kNanosPerSecond;
    static constexpr std::size_t kMaxLines = 100;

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
    std::map<std::string, std::int64_t> printed_;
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

void run_member_with(const ServiceFactory& make_service, Properties properties,
                     const platform::Platform& platform, MemberOutput& output) {
    auto& stop = platform::posix::ShutdownSignal::of_process();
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

}  // namespace

int run_member(const ServiceFactory& make_service, int argc, const char* const* argv) {
    const std::span arguments(argv, static_cast<std::size_t>(argc));
    const auto is_help = [](std::string_view word) { return word == "--help" || word == "-h"; };
    if (std::ranges::any_of(arguments, is_help)) {
        fmt::print("{}", kMemberUsage);
        return 0;
    }
    const platform::Platform platform = platform::posix::make_platform();
    MemberOutput output(platform.clock);
    try {
        run_member_with(make_service,
                        cluster::read_program_arguments(argc, argv, kMemberFlags, platform),
                        platform, output);
        return 0;
    } catch (const ConfigurationError& error) {
        output.fail(error.what());
        return 2;
    } catch (const std::exception& error) {
        output.fail(error.what());
        return 1;
    }
}

}  // namespace tern::node
