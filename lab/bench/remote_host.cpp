#include "lab/bench/remote_host.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lab/bench/member_ports.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::tools::bench {
namespace {

constexpr std::int64_t kAgentTimeoutNs = 120 * kNanosPerSecond;
constexpr std::int64_t kRemoteCleanupNs = 30 * kNanosPerSecond;
constexpr std::int64_t kSshPollNs = 100 * kNanosPerMilli;
constexpr std::size_t kMaxSshOutput = 2000;

/// The files are uploaded while this script waits in `read`.
constexpr std::string_view kSessionScript =
    R"(trap : HUP INT TERM PIPE; cd -- "$1" && d=$(mktemp -d "$PWD/tern-bench-XXXXXXXX") || exit; )"
    R"(trap 'rm -rf "$d"' EXIT; set -- $SSH_CONNECTION; )"
    R"(cd "$d" && printf '{}%s\n' "$d" "$3" && read -r address && ./tern bench agent "$address")";

void stop_if_interrupted() {
    if (platform::posix::ShutdownSignal::of_process().is_raised()) throw Error("interrupted");
}

/// Forwards each operation to a ScratchProcess in the agent.
class RemoteProcess final : public ScratchProcess {
  public:
    RemoteProcess(const std::string& name, RemoteHost& host, const nlohmann::json& created,
                  const platform::Platform& platform)
        : ScratchProcess(name + " on " + host.name(), created.at("directory"), platform),
          host_(host),
          id_(created.at("id")) {}
    ~RemoteProcess() override { host_.release(id_); }

    std::string make_data_directory(const std::string& /*parent*/) override {
        return host_.ask({"data", id_});
    }
    void start(std::vector<std::string> arguments) override {
        host_.ask({"start", id_, arguments});
    }
    std::optional<int> wait(std::int64_t timeout_ns) override {
        return optional_of<int>(host_.ask({"wait", id_, timeout_ns}));
    }
    void signal(int number) override { host_.ask({"signal", id_, number}); }
    void kill() override { host_.ask({"kill", id_}); }
    std::int64_t resident_bytes() override { return host_.ask({"memory", id_}); }
    std::int64_t cpu_time_ns() const override { return host_.ask({"cpu", id_}); }
    std::map<std::string, std::int64_t> thread_cpu_times_ns() const override {
        return host_.ask({"threads", id_});
    }
    std::int64_t pid() const override { return host_.ask({"pid", id_}); }
    std::optional<std::int64_t> counter(std::int32_t type_id) override {
        return optional_of<std::int64_t>(host_.ask({"counter", id_, type_id}));
    }
    std::string log_tail() override { return host_.ask({"tail", id_}); }
    std::int64_t count_logged(std::string_view text) override {
        return host_.ask({"logged", id_, text});
    }

  private:
    template <typename T>
    static std::optional<T> optional_of(const nlohmann::json& value) {
        return value.is_null() ? std::nullopt : std::optional(value.get<T>());
    }

    RemoteHost& host_;
    std::int64_t id_;
};

}  // namespace

std::vector<HostEntry> parse_hosts(std::string_view list) {
    const auto is_name = [](std::string_view word) {
        constexpr std::string_view kAllowed =
            "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_@:";
        return !word.empty() && !word.starts_with('-') &&
               word.find_first_not_of(kAllowed) == std::string_view::npos;
    };
    if (std::ranges::count(list, ',') != 2)
        throw ConfigurationError("--hosts needs three hosts, separated by commas");
    std::vector<HostEntry> entries;
    while (entries.size() < 3) {
        const auto entry = list.substr(0, list.find(','));
        list.remove_prefix(std::min(list.size(), entry.size() + 1));
        const auto destination = entry.substr(0, entry.find('='));
        const auto address = entry.substr(std::min(entry.size(), destination.size() + 1));
        if (!is_name(destination) || (destination != entry && !is_name(address))) {
            throw ConfigurationError(
                fmt::format("--hosts: expected [USER@]HOST[=ADDRESS], but got '{}'", entry));
        }
        entries.push_back({std::string(destination), std::string(address)});
    }
    return entries;
}

std::string quote_for_shell(std::string_view word) {
    std::string quoted = "'";
    for (const char each : word) {
        if (each == '\'') quoted += "'\\'";
        quoted += each;
    }
    return quoted + '\'';
}

RemoteHost::RemoteHost(HostEntry entry, const RemoteSetup& setup)
    : entry_(std::move(entry)), ssh_config_(setup.ssh_config) {
    if (setup.parent_directory.contains('\n'))
        throw ConfigurationError("with --hosts, --dir must not contain a line break");
    platform::posix::ProcessOptions options;
    options.arguments = ssh(fmt::format(kSessionScript, kAgentPrefix), setup.parent_directory);
    options.output = platform::posix::Output::pipe;
    options.piped_input = true;
    connection_ = std::make_unique<platform::posix::Process>(options);
    try {
        const std::string directory = read_reply();
        const std::string ssh_address = read_reply();
        for (const auto& [file, path] : setup.files)
            upload(path, platform::join_path(directory, file));
        connection_->write_line(entry_.address.empty() ? ssh_address : entry_.address);
        receive();
    } catch (...) {
        disconnect();
        throw;
    }
}

RemoteHost::~RemoteHost() { disconnect(); }

void RemoteHost::disconnect() {
    connection_->close_input();
    (void)connection_->wait(kRemoteCleanupNs);
}

std::vector<std::string> RemoteHost::ssh(const std::string& script,
                                         const std::string& argument) const {
    std::vector<std::string> words{"ssh", "-T", "-oBatchMode=yes", "-oConnectTimeout=20",
                                   "-oServerAliveInterval=10"};
    if (!ssh_config_.empty()) words.insert(words.end(), {"-F", ssh_config_});
    words.insert(words.end(), {"--", name(), "exec sh -c", quote_for_shell(script), "sh",
                               quote_for_shell(argument)});
    return words;
}

void RemoteHost::upload(const std::string& from, const std::string& to) const {
    platform::posix::ProcessOptions options;
    options.arguments = ssh(R"(cat >"$1" && chmod u+x "$1")", to);
    options.arguments.insert(options.arguments.begin(), {"sh", "-c", R"(exec "$@" <"$0")", from});
    options.output = platform::posix::Output::pipe;
    platform::posix::Process copy(options);
    std::string output;
    for (bool is_over = false; !is_over; stop_if_interrupted()) {
        is_over = copy.wait(kSshPollNs).has_value();
        output += copy.read_all(0).substr(0, kMaxSshOutput - output.size());
    }
    if (copy.wait(0) != 0)
        throw Error(fmt::format("cannot copy {} to {}: {}", from, name(), output));
}

std::string RemoteHost::read_reply(std::int64_t work_ns) {
    const auto& clock = platform::posix::make_platform().clock;
    const auto deadline_ns = clock.nano_time() + work_ns + kAgentTimeoutNs;
    std::string output;
    while (clock.nano_time() < deadline_ns) {
        const bool was_running = connection_->is_running();
        const auto line = connection_->read_line(kSshPollNs);
        stop_if_interrupted();
        if (!line && !was_running) {
            throw Error(fmt::format(
                "the connection to {} has closed. The host must accept ssh without a prompt, "
                "and be able to run this program from --dir\n{}",
                name(), output));
        }
        if (!line) continue;
        if (const auto at = line->find(kAgentPrefix); at != std::string::npos)
            return line->substr(at + kAgentPrefix.size());
        output += (*line + '\n').substr(0, kMaxSshOutput - output.size());
    }
    connection_->kill();  // A late reply would be taken for that of the next request.
    throw Error(fmt::format("timed out waiting for a reply from {}\n{}", name(), output));
}

void RemoteHost::send(const nlohmann::json& request) {
    try {
        connection_->write_line(request.dump());
    } catch (const Error&) {
        // The connection has closed, which receive() reports together with the output of ssh.
    }
}

nlohmann::json RemoteHost::receive(std::int64_t work_ns) {
    const auto reply = nlohmann::json::parse(read_reply(work_ns));
    if (reply.contains("error"))
        throw Error(fmt::format("{}: {}", name(), reply.at("error").get<std::string>()));
    return reply.at("result");
}

nlohmann::json RemoteHost::ask(const nlohmann::json& request) {
    send(request);
    return receive();
}

void RemoteHost::release(std::int64_t id) noexcept {
    try {
        ask({"release", id});
    } catch (...) {
        connection_->close_input();
    }
}

std::unique_ptr<ScratchProcess> make_member_process(const std::string& name, RemoteHosts hosts,
                                                    std::size_t id,
                                                    const platform::Platform& platform) {
    if (hosts.empty()) return std::make_unique<ScratchProcess>(name, platform);
    return std::make_unique<RemoteProcess>(name, *hosts[id], hosts[id]->ask({"process", name}),
                                           platform);
}

std::vector<std::string> free_member_endpoints(RemoteHosts hosts, std::size_t id, std::size_t count,
                                               platform::Network& network) {
    if (hosts.empty()) return free_port_range(network, count);
    return hosts[id]->ask({"ports", count});
}

}  // namespace tern::tools::bench
