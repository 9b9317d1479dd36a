// tern bench languages: one native client against a one-process echo member in each language.

#include <fmt/format.h>

#include <array>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "tern/cluster/service/handlers.hpp"
#include "tern/node/run_member.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/bench/benches.hpp"
#include "tern/tools/bench/client_driver.hpp"
#include "tern/tools/bench/member_ports.hpp"
#include "tern/tools/bench/ratio_estimate.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools::bench {
namespace {

struct EchoText {
    std::string text;
    TERN_FIELDS(text)
};

/// The baseline. Like the services of the bindings, it also serves exactly-once clients.
class EchoMachine final : public cluster::StateMachine {
  public:
    EchoMachine() { add_handler(cluster::as_command("echo", this, &EchoMachine::echo)); }
    EchoText echo(EchoText text) { return text; }  // NOLINT(*-to-static): A handler is a method.
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        answer(sender, message);
    }
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}
};

struct LanguagesBenchOptions {
    std::vector<std::string> services;
    int rounds = 5;
    double seconds = 1;
    std::int64_t messages = 5'000;
    bool as_json = false;
};

struct EchoProgram {
    std::string name;
    std::vector<std::string> command;
    std::vector<double> commands_per_second{};  ///< one for each round, as in the next two
    std::vector<double> ratios{};
    std::vector<double> round_trips_us{};
};

std::vector<EchoProgram> echo_programs(const LanguagesBenchOptions& options,
                                       const platform::Platform& platform) {
    const std::string self = fmt::format("/proc/{}/exe", platform.system.process_id());
    std::vector<EchoProgram> programs{{"c++", {self, "bench", "echo-member"}}};
    for (const std::string& service : options.services) {
        const std::size_t sign = service.find('=');
        if (sign == 0 || sign == std::string::npos || sign + 1 == service.size()) {
            throw ConfigurationError(fmt::format("--service {}: expected NAME=COMMAND", service));
        }
        const std::string script = fmt::format("exec {} \"$@\"", service.substr(sign + 1));
        programs.push_back({service.substr(0, sign), {"sh", "-c", script, "sh"}});
    }
    return programs;
}

void measure_echo_program(EchoProgram& program, const LanguagesBenchOptions& options,
                          const platform::Platform& platform) {
    ScratchProcess member(program.name, platform);
    const std::string endpoint = free_member_list(platform.network, 1);
    std::vector<std::string> command{"env", "AERON_DIR=" + member.directory() + "/aeron"};
    command.insert(command.end(), program.command.begin(), program.command.end());
    command.insert(command.end(), {"--data", member.directory() + "/data", "--members", endpoint});
    member.start(std::move(command));
    member.await([&] { return member.has_logged(": ready"); }, "the member to lead");
    const ClientDriver driver(member.directory() + "/client", platform);
    EchoClient client(driver.place(endpoint), platform);
    const auto round_trips =
        client.round_trips({.warm_up_messages = options.messages, .messages = options.messages});
    program.round_trips_us.push_back(static_cast<double>(percentile(round_trips, 0.5)) / 1e3);
    program.commands_per_second.push_back(
        client.messages_per_second(32, static_cast<std::int64_t>(options.seconds * 1e9)));
}

void print_languages(const std::vector<EchoProgram>& programs, bool as_json) {
    if (!as_json) {
        fmt::print("{:<16}{:>20}{:>20}{:>8}  {}\n", "geometric mean", "round trip p50, us",
                   "32-byte commands/s", "ratio", "95 % interval");
    }
    for (const EchoProgram& program : programs) {
        const double round_trip_us = geometric_mean(program.round_trips_us);
        const double per_second = geometric_mean(program.commands_per_second);
        const RatioEstimate ratio = estimate_ratio(program.ratios);
        if (as_json) {
            fmt::print("{}\n", to_line({{"service", program.name},
                                        {"round_trip_p50_us", round_trip_us},
                                        {"commands_per_second", per_second},
                                        {"ratio", ratio.mean},
                                        {"ratio_low", ratio.low},
                                        {"ratio_high", ratio.high}}));
        } else {
            fmt::print("{:<16}{:>20.0f}{:>20.0f}{:>8.2f}  {:.2f} to {:.2f}\n", program.name,
                       round_trip_us, per_second, ratio.mean, ratio.low, ratio.high);
        }
    }
}

void compare_languages(const LanguagesBenchOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    std::vector<EchoProgram> programs = echo_programs(options, platform);
    for (int round = 1; round <= options.rounds; ++round) {
        fmt::print(stderr, "round {} of {}\n", round, options.rounds);
        for (EchoProgram& program : programs) {
            measure_echo_program(program, options, platform);
            program.ratios.push_back(program.commands_per_second.back() /
                                     programs.front().commands_per_second.back());
        }
    }
    print_languages(programs, options.as_json);
}

void add_echo_member(Command& bench) {
    auto flags = std::make_shared<std::array<std::string, 3>>();
    flags->at(2) = "0";
    Command command =
        bench.add_command("echo-member", "Run the C++ member that other benchmarks measure");
    command.add_option("--data", flags->at(0), "Directory for the member's data").required();
    command.add_option("--members", flags->at(1), "The members' endpoints").required();
    command.add_option("--id", flags->at(2), "The member's place in that list");
    command.footer("Example: tern bench echo-member --data echo --members localhost:9000");
    auto settings = std::make_shared<std::vector<std::string>>();
    command.add_option("-D", *settings, "Set one property; may be repeated")
        .value_name("NAME=VALUE")
        .one_at_a_time();
    command.run([flags, settings] {
        std::vector argv{"tern",
                         "--data",
                         flags->at(0).c_str(),
                         "--members",
                         flags->at(1).c_str(),
                         "--id",
                         flags->at(2).c_str()};
        for (std::string& setting : *settings) argv.push_back(setting.insert(0, "-D").c_str());
        if (node::run_member<EchoMachine>(static_cast<int>(argv.size()), argv.data()) != 0) {
            throw Error("the echo member failed");
        }
    });
}

}  // namespace

void add_languages_bench(Command& bench) {
    add_echo_member(bench);
    auto options = std::make_shared<LanguagesBenchOptions>();
    Command command =
        bench.add_command("languages", "Compare echo services in other languages with one in C++");
    command.add_option("--service", options->services,
                       "NAME=COMMAND: a shell command that runs an echo member and takes --data "
                       "and --members; may be repeated");
    command.add_option("--rounds", options->rounds, "Number of rounds; each starts every service")
        .in_range(2, 1000)
        .show_default();
    command.add_option("--seconds", options->seconds, "Duration of each throughput measurement")
        .in_range(0.01, 60.0)
        .show_default();
    command.add_option("--messages", options->messages, "Round trips per round")
        .positive()
        .show_default();
    command.add_flag("--json", options->as_json, "Print one JSON object for each service");
    command.footer(
        "Example: ./dev bench languages --service 'python=python3 "
        "bindings/python/examples/echo.py'");
    command.run([options] { compare_languages(*options); });
}

}  // namespace tern::tools::bench
