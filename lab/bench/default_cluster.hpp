// Three members that are started with --data, and idle sessions for them.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <list>

#include "lab/bench/bench_directory.hpp"
#include "lab/bench/cluster_processes.hpp"
#include "lab/bench/member_ports.hpp"
#include "lab/bench/remote_host.hpp"
#include "tern/cluster/client/async_cluster_client.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/node/client_driver.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::tools::bench {

class DefaultCluster : public ClusterProcesses {
  public:
    using Crowd = std::list<cluster::AsyncClusterClient>;

    /// `program` has the arguments of `binary` that run a member. Each setting is NAME=VALUE.
    DefaultCluster(const std::vector<std::string>& program, const std::string& directory,
                   const std::vector<std::string>& settings = {}, RemoteHosts hosts = {},
                   const std::string& binary = "/proc/self/exe")
        : ClusterProcesses({.settings = settings,
                            .data_directory = directory,
                            .program = binary,
                            .hosts = hosts,
                            .data_arguments = program},
                           platform::posix::make_platform()) {
        context_.ingress_endpoints = ingress_endpoints();
        context_.listener.on_message = [](const cluster::EgressMessage&) {};
    }

    [[nodiscard]] const cluster::ClusterClientContext& context() const { return context_; }
    [[nodiscard]] ScratchProcess& leader() {
        std::int32_t id = 0;
        while (id < kSize - 1 && counter(id, memory::counter_type::kClusterNodeRole) !=
                                     std::to_underlying(cluster::Role::leader))
            ++id;
        return member(id);
    }
    /// The lowest value that any member has.
    [[nodiscard]] std::int64_t least(const std::function<std::int64_t(ScratchProcess&)>& value) {
        return std::min({value(member(0)), value(member(1)), value(member(2))});
    }

    [[nodiscard]] Crowd connect(const node::ClientDriver& driver, int count) const {
        constexpr int kAtOnce = 25;
        auto context = context_;
        node::choose_default_channels(context, platform_.network);
        Crowd crowd;
        for (int left = count - 1; left >= 0; --left) {
            crowd.emplace_back(context, driver.aeron(), platform_);
            while (left % kAtOnce == 0 && !poll(crowd)) {
            }
        }
        return crowd;
    }

    /// Returns whether all are connected.
    static bool poll(Crowd& crowd) {
        for (auto& client : crowd) {
            client.do_work();
            if (client.is_closed()) throw Error(client.error());
        }
        platform::posix::park_thread(kNanosPerMilli);
        return std::ranges::all_of(crowd, &cluster::AsyncClusterClient::is_connected);
    }

  private:
    platform::Platform platform_ = platform::posix::make_platform();
    cluster::ClusterClientContext context_;
};

}  // namespace tern::tools::bench
