// tern bench agent: the remote side of RemoteHost. It answers one request for each line of its
// input. When the input ends, it kills what it has started and removes the files.

#include <fmt/format.h>

#include <cstdio>
#include <nlohmann/json.hpp>

#include "lab/bench/bare_quorum.hpp"
#include "lab/bench/bare_syncs.hpp"
#include "lab/bench/benches.hpp"
#include "lab/bench/member_ports.hpp"
#include "lab/bench/remote_host.hpp"

namespace tern::tools::bench {
namespace {

class BenchAgent {
  public:
    explicit BenchAgent(const std::string& host) {
        const auto address =
            platform_.network.resolve(host.contains(':') ? fmt::format("[{}]", host) : host, 0);
        if (!address) throw ConfigurationError(address.error());
        address_ = *address;
    }

    void serve() {
        const auto& interruption = platform::posix::ShutdownSignal::of_process();
        reply({{"result", "ready"}});
        std::vector<char> line(kMaxRequestLength);
        while (std::fgets(line.data(), kMaxRequestLength, stdin) != nullptr &&
               !interruption.is_raised()) {
            try {
                reply({{"result", answer(nlohmann::json::parse(line.data()))}});
            } catch (const std::exception& error) {
                reply({{"error", error.what()}});
            }
        }
    }

  private:
    static constexpr int kMaxRequestLength = 1 << 20;

    static void reply(const nlohmann::json& json) {
        fmt::print("{}{}\n", kAgentPrefix,
                   json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
        std::fflush(stdout);
    }

    nlohmann::json answer(const nlohmann::json& request) {
        const std::string operation = request.at(0);
        const auto& first = request.at(1);
        if (operation == "ports") return free_port_range(platform_.network, first, address_);
        if (operation == "process") {
            processes_[++last_id_] = std::make_unique<ScratchProcess>(first, platform_);
            return {{"id", last_id_}, {"directory", processes_[last_id_]->directory()}};
        }
        if (operation == "bare-member") {
            bare_members_[++last_id_] = start_bare_member(first, request.at(2), files_, platform_);
            return last_id_;
        }
        if (operation == "bare-syncs") {
            const auto times =
                time_bare_syncs(files_, first, request.at(2), platform_, request.at(3), 1);
            const auto summary = summarize_syncs(times);
            return {summary.p50_us, summary.p99_us, summary.mean_us};
        }
        const std::int64_t id = first;
        if (operation == "release") return processes_.erase(id) + bare_members_.erase(id);
        return operate(*processes_.at(id), operation, request);
    }

    nlohmann::json operate(ScratchProcess& process, const std::string& operation,
                           const nlohmann::json& request) const {
        const auto or_null = [](auto value) {
            return value ? nlohmann::json(*value) : nlohmann::json();
        };
        if (operation == "data") return process.make_data_directory(files_.path());
        if (operation == "wait") return or_null(process.wait(request.at(2)));
        if (operation == "memory") return process.resident_bytes();
        if (operation == "cpu") return process.cpu_time_ns();
        if (operation == "threads") return process.thread_cpu_times_ns();
        if (operation == "pid") return process.pid();
        if (operation == "counter") return or_null(process.counter(request.at(2)));
        if (operation == "tail") return process.log_tail();
        if (operation == "logged") return process.count_logged(request.at(2).get<std::string>());
        if (operation == "start") {
            process.start(request.at(2));
        } else if (operation == "signal") {
            process.signal(request.at(2));
        } else if (operation == "kill") {
            process.kill();
        } else {
            throw Error("unknown request: " + operation);
        }
        return nullptr;
    }

    platform::Platform platform_ = platform::posix::make_platform();
    platform::SocketAddress address_;
    BenchDirectory files_{platform_.storage.absolute("."), platform_};
    std::int64_t last_id_ = 0;
    std::map<std::int64_t, std::unique_ptr<ScratchProcess>> processes_;
    std::map<std::int64_t, std::shared_ptr<BareMember>> bare_members_;
};

}  // namespace

void add_bench_agent(Command& bench) {
    auto address = std::make_shared<std::string>();
    Command command = bench.add_command(
        "agent", "Run one host's members for `cluster --hosts`, which starts this over ssh");
    command.add_option("address", *address, "Address of this host for the members").required();
    command.footer("Example: tern bench agent 127.0.0.1");
    command.run([address] { BenchAgent(*address).serve(); });
}

}  // namespace tern::tools::bench
