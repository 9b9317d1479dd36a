#include "tern/tools/bench/cluster_processes.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/client/cnc_reader.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::tools::bench {
namespace {

/// Ingress, consensus, log, catch-up, archive.
constexpr std::size_t kEndpointsOfOne = 5;

/// Given to both, by the names that both know.
constexpr std::array kCommonSettings{
    "-Daeron.cluster.leader.heartbeat.timeout=1s",
    "-Daeron.cluster.leader.heartbeat.interval=100ms",
    "-Daeron.cluster.startup.canvass.timeout=20s",
};

}  // namespace

std::string_view to_string(ClusterKind kind) noexcept {
    return kind == ClusterKind::upstream ? "upstream" : "tern";
}

ClusterProcesses::ClusterProcesses(ClusterKind kind, std::vector<std::string> java,
                                   platform::Platform platform)
    : kind_(kind),
      java_(std::move(java)),
      platform_(platform),
      endpoints_(free_endpoints(platform.network, kSize * kEndpointsOfOne)) {
    for (std::int32_t id = 0; id < kSize; ++id) {
        const auto own = endpoints_.begin() + id * std::ssize(endpoints_) / kSize;
        members_text_ += fmt::format("{}{},{}", id == 0 ? "" : "|", id,
                                     fmt::join(own, own + kEndpointsOfOne, ","));
        members_.push_back(std::make_unique<ScratchProcess>(
            fmt::format("{} member {}", to_string(kind), id), platform));
    }
    for (std::int32_t id = 0; id < kSize; ++id) start(id);
    for (std::int32_t id = 0; id < kSize; ++id) await_in_office(id);
}

std::string ClusterProcesses::aeron_directory(std::int32_t id) {
    return member(id).directory() + "/aeron";
}

std::vector<std::string> ClusterProcesses::command(std::int32_t id) {
    const std::string& directory = member(id).directory();
    std::vector<std::string> arguments =
        kind_ == ClusterKind::upstream
            ? java_
            : std::vector<std::string>{"/proc/self/exe", "node", "--service", "echo"};
    arguments.insert(arguments.end(), kCommonSettings.begin(), kCommonSettings.end());
    std::vector<std::string> own;
    if (kind_ == ClusterKind::upstream) {
        own = {"UpstreamNode", aeron_directory(id), directory,
               members_text_,  std::to_string(id),  "echo"};
    } else {
        const auto& archive = endpoints_[(static_cast<std::size_t>(id) + 1) * kEndpointsOfOne - 1];
        own = {"-Daeron.dir=" + aeron_directory(id),
               "-Daeron.archive.dir=" + directory + "/archive",
               "-Daeron.archive.control.channel=aeron:udp?endpoint=" + archive,
               "-Daeron.archive.replication.channel=aeron:udp?endpoint=localhost:0",
               "-Daeron.cluster.dir=" + directory + "/cluster",
               fmt::format("-Daeron.cluster.member.id={}", id),
               "-Daeron.cluster.members=" + members_text_,
               "-Daeron.cluster.ingress.channel=aeron:udp?term-length=64k",
               "-Daeron.cluster.replication.channel=aeron:udp?endpoint=localhost:0"};
    }
    arguments.insert(arguments.end(), own.begin(), own.end());
    return arguments;
}

void ClusterProcesses::start(std::int32_t id) { member(id).start(command(id)); }

void ClusterProcesses::await_in_office(std::int32_t id, const std::function<void()>& beside) {
    const auto is_there = [&] {
        if (beside) beside();
        return is_in_office(id);
    };
    member(id).await(is_there, "it to finish its election");
}

/// Mapped anew each time: what a former process has left may still be there.
bool ClusterProcesses::is_in_office(std::int32_t id) {
    bool is_elected = false;
    try {
        const auto driver = client::CncReader::map_existing(platform_, aeron_directory(id), 0);
        if (driver.file().pid() != member(id).pid()) return false;
        const memory::CountersReader& counters = driver.counters();
        counters.for_each([&](std::int32_t counter) {
            is_elected =
                is_elected ||
                (counters.type_id(counter) == memory::counter_type::kClusterElectionState &&
                 counters.value(counter) ==
                     static_cast<std::int64_t>(cluster::ElectionState::closed));
        });
    } catch (const TimeoutError&) {  // there is no driver yet
    }
    return is_elected;
}

std::string ClusterProcesses::ingress_endpoints() const {
    std::string text;
    for (std::size_t id = 0; id < kSize; ++id) {
        text += fmt::format("{}{}={}", id == 0 ? "" : ",", id, endpoints_[id * kEndpointsOfOne]);
    }
    return text;
}

std::int64_t ClusterProcesses::resident_bytes() {
    std::int64_t most = 0;
    for (const auto& member : members_) most = std::max(most, member->resident_bytes());
    return most;
}

std::int64_t ClusterProcesses::cpu_time_ns() const {
    std::int64_t sum = 0;
    for (const auto& member : members_) sum += member->cpu_time_ns();
    return sum;
}

}  // namespace tern::tools::bench
