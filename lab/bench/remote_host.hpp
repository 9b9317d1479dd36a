#pragma once
// A host of `tern bench cluster --hosts`. One ssh connection runs `tern bench agent` there, in a
// new directory. When the connection closes, for whatever reason, the agent kills its processes
// and the directory is removed.
//
// Thread safety: none. Errors: Error, which names the host.

#include <map>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <span>
#include <string>
#include <vector>

#include "lab/bench/scratch_process.hpp"

namespace tern::tools::bench {

/// Marks the agent's lines among those of ssh and of login scripts.
inline constexpr std::string_view kAgentPrefix = "tern-bench-agent: ";

struct HostEntry {
    std::string destination;  ///< as ssh takes it
    std::string address;      ///< for the member; empty: the one at which ssh arrives
};
/// Reads three entries of the form DESTINATION[=ADDRESS]. Throws ConfigurationError.
[[nodiscard]] std::vector<HostEntry> parse_hosts(std::string_view list);
[[nodiscard]] std::string quote_for_shell(std::string_view word);

struct RemoteSetup {
    std::string ssh_config;  ///< empty: the user's own
    std::string parent_directory;
    /// Local paths, by their names in the agent's working directory. One must be "tern".
    std::map<std::string, std::string> files;
};

class RemoteHost {
  public:
    RemoteHost(HostEntry entry, const RemoteSetup& setup);
    ~RemoteHost();  ///< waits until the host has cleaned up
    RemoteHost(const RemoteHost&) = delete;
    RemoteHost& operator=(const RemoteHost&) = delete;

    [[nodiscard]] const std::string& name() const noexcept { return entry_.destination; }
    /// A request is an array of an operation of bench_agent.cpp and its arguments.
    nlohmann::json ask(const nlohmann::json& request);
    /// The two halves of ask(), with which several hosts can work at once.
    void send(const nlohmann::json& request);
    nlohmann::json receive(std::int64_t work_ns = 0);
    /// Destroys an object of the agent. After a failure, closing the connection does that.
    void release(std::int64_t id) noexcept;

  private:
    [[nodiscard]] std::vector<std::string> ssh(const std::string& script,
                                               const std::string& argument) const;
    void upload(const std::string& from, const std::string& to) const;
    std::string read_reply(std::int64_t work_ns = 0);
    void disconnect();

    HostEntry entry_;
    std::string ssh_config_;
    std::unique_ptr<platform::posix::Process> connection_;
};

/// One host for each member, or none if the members run on this machine.
using RemoteHosts = std::span<const std::unique_ptr<RemoteHost>>;

[[nodiscard]] std::unique_ptr<ScratchProcess> make_member_process(
    const std::string& name, RemoteHosts hosts, std::size_t id, const platform::Platform& platform);
/// The member's `count` free endpoints, whose ports are consecutive.
[[nodiscard]] std::vector<std::string> free_member_endpoints(RemoteHosts hosts, std::size_t id,
                                                             std::size_t count,
                                                             platform::Network& network);

}  // namespace tern::tools::bench
