#pragma once
// Three members with an echo service, ours or upstream's, each a process of its own on this
// machine, for the measurements of `tern bench cluster`: the same settings, files and ports for
// both. They end with this object.
//
// Thread safety: none. Errors: as ScratchProcess.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lab/bench/remote_host.hpp"

namespace tern::tools::bench {

enum class ClusterKind : std::uint8_t {
    upstream,  ///< ClusteredMediaDriver and container in one JVM, SHARED threading
    tern,      ///< `tern node`, which has its threads from the CPUs that there are
};
[[nodiscard]] std::string_view to_string(ClusterKind kind) noexcept;

struct ClusterSetup {
    ClusterKind kind = ClusterKind::tern;
    std::vector<std::string> java{};         ///< UpstreamFiles::java(), for Aeron's members
    std::string service = "echo";            ///< Aeron's members always echo.
    std::vector<std::string> settings{};     ///< "name=value"; these override the benchmark's own
    std::string data_directory{};            ///< the parent of the members' data; empty: /dev/shm
    std::string program = "/proc/self/exe";  ///< `tern`, for Tern's members
    std::vector<std::string> certs{};        ///< each member's certificate directory, or none
    RemoteHosts hosts{};
    /// The arguments of `program` that run a member with --data, which then has its own defaults.
    std::optional<std::vector<std::string>> data_arguments{};
};

/// The default heartbeat timeout, which survives a slow disk, the IPC terms of `--data`, and the
/// given sync level.
[[nodiscard]] std::vector<std::string> production_settings(int sync_level);

class ClusterProcesses {
  public:
    static constexpr std::int32_t kSize = 3;

    /// Starts all, and waits until they are in office.
    ClusterProcesses(ClusterSetup setup, platform::Platform platform);

    /// Moves the member's archive and cluster directories, from its next start on.
    void set_data_directory(std::int32_t id, std::string directory);
    void start(std::int32_t id);
    /// Waits until it leads, or follows and has applied all that it had. `beside` is called
    /// meanwhile; may be empty.
    void await_in_office(std::int32_t id, const std::function<void()>& beside = {});
    [[nodiscard]] ScratchProcess& member(std::int32_t id) {
        return *members_.at(static_cast<std::size_t>(id));
    }

    [[nodiscard]] std::string ingress_endpoints() const;
    [[nodiscard]] std::string archive_channel(std::int32_t id) const;
    [[nodiscard]] std::string archive_directory(std::int32_t id) const;
    [[nodiscard]] std::string cluster_directory(std::int32_t id) const;
    /// The value of the member's counter of this type, if its present process has one.
    [[nodiscard]] std::optional<std::int64_t> counter(std::int32_t id, std::int32_t type_id);
    /// Of the process that has most.
    [[nodiscard]] std::int64_t resident_bytes();
    /// Of all that run, since their start.
    [[nodiscard]] std::int64_t cpu_time_ns() const;

  private:
    [[nodiscard]] std::vector<std::string> command(std::int32_t id);
    [[nodiscard]] std::vector<std::string> data_command(std::int32_t id);
    [[nodiscard]] std::string aeron_directory(std::int32_t id);

    ClusterSetup setup_;
    platform::Platform platform_;
    std::vector<std::string> endpoints_;  // kEndpoints of each
    std::string members_text_;
    std::vector<std::unique_ptr<ScratchProcess>> members_;
    std::vector<std::string> data_directories_;
};

}  // namespace tern::tools::bench
