#include "lab/bench/cluster_processes.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/node/member_list.hpp"

namespace tern::tools::bench {
namespace {

/// Ingress, consensus, log, catch-up, archive.
constexpr std::size_t kEndpointsOfOne = 5;

/// Given to both, by the names that both know.
constexpr std::array kCommonSettings{
    "-Daeron.cluster.leader.heartbeat.timeout=1s",
    "-Daeron.cluster.leader.heartbeat.interval=100ms",
    "-Daeron.cluster.startup.canvass.timeout=20s",
    "-Daeron.archive.file.sync.level=0",
};

}  // namespace

std::string_view to_string(ClusterKind kind) noexcept {
    return kind == ClusterKind::upstream ? "upstream" : "tern";
}

std::vector<std::string> production_settings(int sync_level) {
    return {"aeron.cluster.leader.heartbeat.timeout=10s", "aeron.ipc.term.buffer.length=8m",
            "aeron.archive.segment.file.length=16m",
            fmt::format("aeron.archive.file.sync.level={}", sync_level),
            fmt::format("aeron.archive.catalog.file.sync.level={}", sync_level)};
}

ClusterProcesses::ClusterProcesses(ClusterSetup setup, platform::Platform platform)
    : setup_(std::move(setup)), platform_(platform) {
    for (std::size_t id = 0; id < kSize; ++id) {
        auto own = free_member_endpoints(
            setup_.hosts, id, setup_.data_arguments ? node::kPortsPerMember : kEndpointsOfOne,
            platform_.network);
        own.resize(kEndpointsOfOne);
        endpoints_.insert(endpoints_.end(), own.begin(), own.end());
        members_text_ += fmt::format("{}{},{}", id == 0 ? "" : "|", id, fmt::join(own, ","));
        ScratchProcess& process = *members_.emplace_back(make_member_process(
            fmt::format("{} member {}", to_string(setup_.kind), id), setup_.hosts, id, platform));
        if (setup_.data_directory.empty()) {
            data_directories_.push_back(process.directory() +
                                        (setup_.data_arguments ? "/data" : ""));
        } else if (setup_.hosts.empty() && !setup_.data_arguments) {
            data_directories_.push_back(fmt::format("{}/member-{}", setup_.data_directory, id));
        } else {
            data_directories_.push_back(process.make_data_directory(setup_.data_directory));
        }
    }
    for (std::int32_t id = 0; id < kSize; ++id) start(id);
    for (std::int32_t id = 0; id < kSize; ++id) await_in_office(id);
}

std::string ClusterProcesses::aeron_directory(std::int32_t id) {
    return member(id).directory() + "/aeron";
}

void ClusterProcesses::set_data_directory(std::int32_t id, std::string directory) {
    data_directories_.at(static_cast<std::size_t>(id)) = std::move(directory);
}

std::string ClusterProcesses::archive_directory(std::int32_t id) const {
    return data_directories_.at(static_cast<std::size_t>(id)) + "/archive";
}

std::string ClusterProcesses::cluster_directory(std::int32_t id) const {
    return data_directories_.at(static_cast<std::size_t>(id)) + "/cluster";
}

std::string ClusterProcesses::archive_channel(std::int32_t id) const {
    return "aeron:udp?endpoint=" +
           endpoints_.at((static_cast<std::size_t>(id) + 1) * kEndpointsOfOne - 1);
}

std::vector<std::string> ClusterProcesses::command(std::int32_t id) {
    std::vector<std::string> arguments =
        setup_.kind == ClusterKind::upstream
            ? setup_.java
            : std::vector<std::string>{setup_.program, "node", "--service", setup_.service};
    arguments.insert(arguments.end(), kCommonSettings.begin(), kCommonSettings.end());
    std::vector<std::string> own;
    if (setup_.kind == ClusterKind::upstream) {
        own = {
            "UpstreamNode", aeron_directory(id), data_directories_.at(static_cast<std::size_t>(id)),
            members_text_,  std::to_string(id),  "echo"};
    } else {
        const auto archive = archive_channel(id);
        const auto any_port = archive.substr(0, archive.rfind(':')) + ":0";
        own = {"-Daeron.dir=" + aeron_directory(id),
               "-Daeron.archive.dir=" + archive_directory(id),
               "-Daeron.archive.control.channel=" + archive,
               "-Daeron.archive.replication.channel=" + any_port,
               "-Daeron.cluster.dir=" + cluster_directory(id),
               fmt::format("-Daeron.cluster.member.id={}", id),
               "-Daeron.cluster.members=" + members_text_,
               "-Daeron.cluster.ingress.channel=aeron:udp?term-length=64k",
               "-Daeron.cluster.replication.channel=" + any_port};
    }
    if (!setup_.certs.empty())
        own.push_back("--certs=" + setup_.certs.at(static_cast<std::size_t>(id)));
    // Java takes its properties before the class name.
    auto& with_settings = setup_.kind == ClusterKind::upstream ? arguments : own;
    for (const std::string& setting : setup_.settings) with_settings.push_back("-D" + setting);
    arguments.insert(arguments.end(), own.begin(), own.end());
    return arguments;
}

std::vector<std::string> ClusterProcesses::data_command(std::int32_t id) {
    std::vector<std::string> command = setup_.data_arguments.value();
    command.insert(command.begin(), setup_.program);
    command.insert(command.end(),
                   {"--data", data_directories_.at(static_cast<std::size_t>(id)), "--members",
                    ingress_endpoints(), fmt::format("-Dtern.node.id={}", id),
                    "-Daeron.dir=" + aeron_directory(id)});
    if (!setup_.hosts.empty())
        command.insert(command.end(),
                       {"-Dtern.node.trusted.network=true", "-Dtern.cluster.join=false"});
    for (const auto& setting : setup_.settings) command.push_back("-D" + setting);
    return command;
}

void ClusterProcesses::start(std::int32_t id) {
    member(id).start(setup_.data_arguments ? data_command(id) : command(id));
}

void ClusterProcesses::await_in_office(std::int32_t id, const std::function<void()>& beside) {
    const auto is_there = [&] {
        if (beside) beside();
        return counter(id, memory::counter_type::kClusterElectionState) ==
               static_cast<std::int64_t>(cluster::ElectionState::closed);
    };
    member(id).await(is_there, "it to finish its election");
}

std::optional<std::int64_t> ClusterProcesses::counter(std::int32_t id, std::int32_t type_id) {
    return member(id).counter(type_id);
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
