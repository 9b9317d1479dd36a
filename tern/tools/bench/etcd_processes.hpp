#pragma once
// A three-member etcd cluster with default settings on this machine. It ends with this object.
//
// Thread safety: none. Errors: as ScratchProcess.

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "tern/tools/bench/scratch_process.hpp"

namespace tern::tools::bench {

class EtcdProcesses {
  public:
    /// Returns when a member has become the leader.
    EtcdProcesses(const std::string& program, const std::string& data_directory,
                  platform::Platform platform) {
        const auto endpoints = free_endpoints(platform.network, 2 * kSize);
        const auto peers = fmt::format("m0=http://{},m1=http://{},m2=http://{}", endpoints[kSize],
                                       endpoints[kSize + 1], endpoints[kSize + 2]);
        for (std::size_t id = 0; id < kSize; ++id) {
            const auto client_url = "http://" + endpoints[id];
            const auto peer_url = "http://" + endpoints[kSize + id];
            members_.push_back(
                std::make_unique<ScratchProcess>(fmt::format("etcd member {}", id), platform));
            members_.back()->start(
                {program, fmt::format("--name=m{}", id),
                 fmt::format("--data-dir={}/member-{}", data_directory, id),
                 "--listen-client-urls=" + client_url, "--advertise-client-urls=" + client_url,
                 "--listen-peer-urls=" + peer_url, "--initial-advertise-peer-urls=" + peer_url,
                 "--initial-cluster=" + peers});
        }
        const auto has_leader = [&] {
            for (std::size_t id = 0; id < kSize; ++id) {
                if (members_[id]->has_logged("became leader at term")) leader_ = endpoints[id];
            }
            return !leader_.empty();
        };
        members_.front()->await(has_leader, "a leader");
    }

    [[nodiscard]] const std::string& leader_endpoint() const noexcept { return leader_; }
    [[nodiscard]] std::int64_t cpu_time_ns() const {
        std::int64_t sum = 0;
        for (const auto& member : members_) sum += member->cpu_time_ns();
        return sum;
    }

    [[nodiscard]] std::int64_t resident_bytes() {
        std::int64_t most = 0;
        for (const auto& member : members_) most = std::max(most, member->resident_bytes());
        return most;
    }

  private:
    static constexpr std::size_t kSize = 3;

    std::vector<std::unique_ptr<ScratchProcess>> members_;
    std::string leader_;
};

}  // namespace tern::tools::bench
