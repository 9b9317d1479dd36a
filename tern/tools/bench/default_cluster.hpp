// Three members that are started with --data, and idle sessions for them.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <list>

#include "tern/cluster/client/async_cluster_client.hpp"
#include "tern/node/client_driver.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/tools/bench/bench_directory.hpp"
#include "tern/tools/bench/member_ports.hpp"
#include "tern/tools/bench/remote_host.hpp"

namespace tern::tools::bench {

class DefaultCluster {
  public:
    using Crowd = std::list<cluster::AsyncClusterClient>;

    /// `program` has the arguments of `binary` that run a member. Each setting is NAME=VALUE.
    DefaultCluster(const std::vector<std::string>& program, const std::string& directory,
                   const std::vector<std::string>& settings = {}, RemoteHosts hosts = {},
                   const std::string& binary = "/proc/self/exe") {
        for (std::size_t id = 0; id < 3; ++id) {
            if (id > 0) context_.ingress_endpoints += ',';
            context_.ingress_endpoints +=
                free_member_endpoints(hosts, id, node::kPortsPerMember, platform_.network).front();
        }
        context_.listener.on_message = [](const cluster::EgressMessage&) {};
        for (const std::string id : {"0", "1", "2"}) {
            ScratchProcess& member = *members_.emplace_back(
                make_member_process("member " + id, hosts, members_.size(), platform_));
            std::vector<std::string> command{binary};
            command.insert(command.end(), program.begin(), program.end());
            command.insert(command.end(),
                           {"--data", member.make_data_directory(directory), "--members",
                            context_.ingress_endpoints, "-Dtern.node.id=" + id,
                            "-Daeron.dir=" + member.directory() + "/aeron"});
            for (const auto& setting : settings) command.push_back("-D" + setting);
            member.start(std::move(command));
        }
        for (auto& member : members_)
            member->await([&] { return member->has_logged(": ready"); }, "an election");
    }

    [[nodiscard]] const cluster::ClusterClientContext& context() const { return context_; }
    /// The first member that has led.
    [[nodiscard]] ScratchProcess& leader() {
        return **std::ranges::max_element(members_, {},
                                          [](auto& each) { return each->has_logged("LEADER in"); });
    }
    [[nodiscard]] std::int64_t cpu_time_ns() const {
        return members_[0]->cpu_time_ns() + members_[1]->cpu_time_ns() + members_[2]->cpu_time_ns();
    }
    [[nodiscard]] std::int64_t resident_bytes() {
        return std::max({members_[0]->resident_bytes(), members_[1]->resident_bytes(),
                         members_[2]->resident_bytes()});
    }
    /// The lowest value that any member has.
    [[nodiscard]] std::int64_t least(const std::function<std::int64_t(ScratchProcess&)>& value) {
        return std::min({value(*members_[0]), value(*members_[1]), value(*members_[2])});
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
    std::vector<std::unique_ptr<ScratchProcess>> members_;
    cluster::ClusterClientContext context_;
};

}  // namespace tern::tools::bench
