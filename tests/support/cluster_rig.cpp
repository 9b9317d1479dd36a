#include "tests/support/cluster_rig.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>

#include "tern/archive/tool/catalog_file.hpp"
#include "tern/base/duration.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/consensus/control_toggle.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/test_paths.hpp"
#include "tern/tools/archive_tool/recording_dump.hpp"
#include "tern/wire/cluster_snapshot_messages.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/patience.hpp"

namespace tern::support {
namespace {

using cluster::ElectionState;
using cluster::ModuleState;
using cluster::RecordingLogEntry;
using cluster::Role;
using platform::posix::Process;
namespace counter_type = memory::counter_type;

std::vector<RigMember> make_members(platform::Platform platform, const std::string& root,
                                    const PrivateNetwork* network) {
    constexpr int kFirstPort = 9002;
    std::string all;
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        all += fmt::format("{}{}", id == 0 ? "" : "|", id);
        for (int i = 0; i < 5; ++i) {
            all += "," + (network == nullptr
                              ? free_endpoint(platform)
                              : fmt::format("{}:{}", PrivateNetwork::address(id), kFirstPort + i));
        }
    }
    std::vector<RigMember> members;
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        const std::string directory = fmt::format("{}/member-{}", root, id);
        std::filesystem::create_directories(directory);
        members.push_back({.id = id,
                           .members = all,
                           .directory = directory,
                           .output_path = {},
                           .files = MemberFiles(platform, directory, id, all)});
    }
    return members;
}

std::string ingress_endpoints(const std::vector<RigMember>& members) {
    std::string all;
    for (const auto& member : members) {
        all += fmt::format("{}{}={}", all.empty() ? "" : ",", member.id,
                           member.files.ingress_endpoint());
    }
    return all;
}

std::string last_lines(const std::string& path) {
    constexpr std::size_t kLines = 12;
    std::deque<std::string> lines;
    std::ifstream file(path);
    for (std::string line; std::getline(file, line);) {
        lines.push_back("    " + line + "\n");
        if (lines.size() > kLines) lines.pop_front();
    }
    std::string text;
    for (const auto& line : lines) text += line;
    return text;
}

/// The marks at both ends of a snapshot, which have grown since upstream's 1.51.
bool is_snapshot_marker(ConstBytes message) {
    constexpr wire::Template kMarker = wire::cluster::SnapshotMarker::kId;
    const auto header = wire::MessageHeader::read(message);
    return header && header->schema_id == kMarker.schema.id && header->template_id == kMarker.id;
}

/// The message as text. Each release writes its own schema version, so that field is cleared.
std::string without_schema_version(ConstBytes message) {
    std::string text(as_text(message));
    const auto header = wire::MessageHeader::read(message);
    if (header && header->schema_id == wire::cluster::kSchema.id) {
        constexpr std::size_t kLength = sizeof(header->version);
        text.replace(offsetof(wire::MessageHeader, version), kLength, kLength, '\0');
    }
    return text;
}

/// Every message of a snapshot, without the marks.
std::vector<std::string> messages_of(platform::Storage& storage, const std::string& archive,
                                     std::int64_t recording_id) {
    const archive::CatalogFile catalog(storage, archive, platform::Access::read_only);
    const auto entry =
        std::ranges::find(catalog.entries(), recording_id,
                          [](const archive::CatalogEntry& each) { return each.id(); });
    if (entry == catalog.entries().end()) {
        throw Error(fmt::format("no recording {} in {}", recording_id, archive));
    }
    std::vector<std::string> messages;
    tools::RecordingDump frames(storage, archive, entry->summary);
    while (!frames.is_at_end()) {
        const auto frame = frames.next();
        if (!frame) break;
        if (frame->payload.empty() || is_snapshot_marker(frame->payload)) continue;
        messages.push_back(without_schema_version(frame->payload));
    }
    return messages;
}

}  // namespace

ClusterRig::Processes ClusterRig::launch_tern(const RigMember& member) {
    return launch_node(TERN_BINARY, "counter", member);
}

ClusterRig::Processes ClusterRig::launch_node(const std::string& binary, const std::string& service,
                                              const RigMember& member) {
    platform::posix::ProcessOptions options;
    options.arguments = as_defines(member.files.settings());
    options.arguments.insert(options.arguments.begin(), {binary, "node", "--service", service});
    options.output = platform::posix::Output::file;
    options.output_path = member.output_path;
    Processes processes;
    processes.push_back(std::make_unique<Process>(options));
    return processes;
}

ClusterRig::ClusterRig(std::int64_t heartbeat_timeout_ns, const PrivateNetwork* network)
    : heartbeat_ns_(heartbeat_timeout_ns),
      network_(network),
      members_(make_members(platform_, scratch_.path(), network)),
      user_(platform_, scratch_.path() + "/user", ingress_endpoints(members_),
            network == nullptr ? "localhost" : PrivateNetwork::own_address()) {
    const auto ms = [](std::int64_t ns) { return fmt::format("{}ms", ns / kNanosPerMilli); };
    for (auto& member : members_) {
        member.files.set("aeron.dir.delete.on.start", "true");
        member.files.set("aeron.cluster.log.channel", "aeron:udp?term-length=1m");
        member.files.set("aeron.archive.segment.file.length", "1m");
        member.files.set("aeron.cluster.leader.heartbeat.timeout", ms(heartbeat_ns_));
        member.files.set("aeron.cluster.startup.canvass.timeout", ms(4 * heartbeat_ns_));
        if (network_ == nullptr) continue;
        const std::string any_port =
            fmt::format("aeron:udp?endpoint={}:0", PrivateNetwork::address(member.id));
        member.files.set("aeron.archive.replication.channel", any_port);
        member.files.set("aeron.cluster.replication.channel", any_port);
    }
}

void ClusterRig::set(const std::string& name, const std::string& value) {
    for (auto& member : members_) member.files.set(name, value);
}

ClusterRig::~ClusterRig() {
    for (std::int32_t id = 0; id < kMembers; ++id) kill(id);
    const char* kept = std::getenv("TERN_KEEP_FAILED");  // NOLINT(concurrency-mt-unsafe)
    if (kept == nullptr || !testing::Test::HasFailure()) return;
    std::error_code ignored;  // what can be had will do
    const auto into = kept / std::filesystem::path(scratch_.path()).filename();
    std::filesystem::create_directories(into, ignored);
    std::filesystem::copy(scratch_.path(), into, std::filesystem::copy_options::recursive, ignored);
}

void ClusterRig::start(std::int32_t id, const Launch& launch) {
    auto& member = members_.at(static_cast<std::size_t>(id));
    member.output_path = fmt::format("{}/output-{}", member.directory, ++starts_);
    const auto launch_it = [&] { life(id) = {.processes = launch(member)}; };
    network_ == nullptr ? launch_it() : network_->on_host(id, launch_it);
}

void ClusterRig::kill(std::int32_t id) {
    for (auto& process : life(id).processes) process->kill();
    life(id) = {};
}

void ClusterRig::signal(std::int32_t id, int number) {
    life(id).is_stopped = number == SIGSTOP;
    for (auto& process : life(id).processes) process->signal(number);
}

void ClusterRig::signal_part(std::int32_t id, std::size_t part, int number) {
    life(id).is_to_end = true;
    life(id).is_stopped = number == SIGSTOP;
    life(id).processes.at(part)->signal(number);
}

void ClusterRig::terminate(std::int32_t id) {
    life(id).is_to_end = true;
    signal(id, SIGTERM);
    await(fmt::format("the end of member {}", id), [&] { return !is_running(id); });
    life(id) = {};
}

void ClusterRig::delete_directories(std::int32_t id) {
    const auto& files = member(id).files;
    for (const auto& directory : {files.archive_directory(), files.cluster_directory()}) {
        platform_.storage.remove_all(directory);
    }
}

void ClusterRig::make_leader(std::int32_t id, const std::function<void(std::int32_t)>& restart) {
    const std::int32_t former = await_all_in_office();
    if (former == id) return;
    const std::int32_t other = kMembers - former - id;
    kill(other);
    count(100);
    kill(former);
    restart(other);
    await_leader_after(former);
    restart(former);
    if (await_all_in_office() != id) {
        throw Error(fmt::format("member {} did not become the leader\n{}", id, describe()));
    }
}

const RigMember& ClusterRig::member(std::int32_t id) const {
    return members_.at(static_cast<std::size_t>(id));
}

bool ClusterRig::is_running(std::int32_t id) const {
    return std::ranges::any_of(life(id).processes,
                               [](const auto& process) { return process->is_running(); });
}

/// -1 for what an earlier life has left.
std::int64_t ClusterRig::counter(std::int32_t id, std::int32_t type_id) const {
    const auto& files = member(id).files;
    if (!is_running(id) || files.driver_pid() != life(id).processes.front()->pid()) return -1;
    return files.counter(type_id);
}

bool ClusterRig::is_in_office(std::int32_t id) const {
    return !life(id).is_stopped &&
           counter(id, counter_type::kConsensusModuleState) ==
               static_cast<std::int64_t>(ModuleState::active) &&
           counter(id, counter_type::kClusterElectionState) ==
               static_cast<std::int64_t>(ElectionState::closed);
}

std::int32_t ClusterRig::leader() const {
    std::int32_t leader = -1;
    std::int64_t highest_term = -1;
    for (const auto& member : members_) {
        const std::int64_t term = counter(member.id, counter_type::kClusterLeadershipTermId);
        const bool leads =
            is_in_office(member.id) && counter(member.id, counter_type::kClusterNodeRole) ==
                                           static_cast<std::int64_t>(Role::leader);
        if (term > highest_term) leader = -1;
        if (term >= highest_term && leads) leader = member.id;
        highest_term = std::max(highest_term, term);
    }
    return leader;
}

std::string ClusterRig::describe() const {
    std::string text = fmt::format("client: {}\n", user_.describe());
    for (const auto& member : members_) {
        const auto value = [&](std::int32_t type) { return counter(member.id, type); };
        text += fmt::format(
            "member {}: {}, module {}, role {}, election {}, term {}, commit position {}\n{}",
            member.id, is_running(member.id) ? "running" : "not running",
            value(counter_type::kConsensusModuleState), value(counter_type::kClusterNodeRole),
            value(counter_type::kClusterElectionState),
            value(counter_type::kClusterLeadershipTermId),
            value(counter_type::kClusterCommitPosition), last_lines(member.output_path));
    }
    return text + error_logs();
}

std::string ClusterRig::error_logs() const {
    std::string text;
    for (const auto& member : members_) text += member.files.error_logs();
    return text;
}

std::string ClusterRig::output(std::int32_t id) const {
    std::ostringstream text;
    text << std::ifstream(member(id).output_path).rdbuf();
    return text.str();
}

std::string ClusterRig::warnings(std::int32_t id) const {
    std::string text = member(id).files.error_logs();
    for (const auto& line : warnings_in(member(id).output_path)) text += line + "\n";
    return text.empty() ? text : fmt::format("member {}:\n{}", id, text);
}

/// Nobody ends who was not told to.
void ClusterRig::check_lives() {
    for (const auto& member : members_) {
        const auto& life = this->life(member.id);
        if (life.is_to_end) continue;
        for (const auto& process : life.processes) {
            if (!process->is_running()) {
                throw Error(
                    fmt::format("member {} has ended by itself\n{}", member.id, describe()));
            }
        }
    }
}

void ClusterRig::await(std::string_view what, const std::function<bool()>& condition,
                       std::int64_t timeout_ns) {
    // Looking at members costs more than a turn of the client.
    constexpr std::int64_t kLookIntervalNs = 10 * kNanosPerMilli;
    const auto idle = platform::make_idle_strategy("backoff");
    const std::int64_t deadline_ns = platform_.clock.nano_time() + timeout_ns;
    std::int64_t next_look_ns = 0;
    for (;;) {
        const int work = user_.do_work();
        const std::int64_t now_ns = platform_.clock.nano_time();
        if (now_ns >= next_look_ns) {
            if (condition()) return;
            check_lives();
            if (now_ns >= deadline_ns) {
                throw TimeoutError(fmt::format("{} did not come\n{}", what, describe()));
            }
            next_look_ns = platform_.clock.nano_time() + kLookIntervalNs;
        }
        idle->idle(work);
    }
}

void ClusterRig::await_output(std::int32_t id, std::string_view text) {
    await(fmt::format("'{}' from member {}", text, id), [&] { return output(id).contains(text); });
}

std::int32_t ClusterRig::await_all_in_office() {
    std::int32_t found = -1;
    await("every member's office", [&] {
        found = leader();
        return found != -1 && std::ranges::all_of(members_, [&](const RigMember& member) {
                   return !is_running(member.id) || is_in_office(member.id);
               });
    });
    return found;
}

std::int32_t ClusterRig::await_leader_after(std::int32_t former) {
    std::int32_t found = -1;
    await(fmt::format("a leader after member {}", former), [&] {
        found = leader();
        return found != -1 && found != former;
    });
    return found;
}

int ClusterRig::await_end(std::int32_t id) {
    life(id).is_to_end = true;
    await(fmt::format("the end of member {}", id), [&] { return !is_running(id); });
    const auto exit_code = life(id).processes.front()->wait(0);
    life(id) = {};
    return exit_code.value_or(-1);
}

int ClusterRig::await_end_of_part(std::int32_t id, std::size_t part) {
    auto& process = *life(id).processes.at(part);
    await(fmt::format("the end of part {} of member {}", part, id),
          [&] { return !process.is_running(); });
    return process.wait(0).value_or(-1);
}

void ClusterRig::pass(std::int64_t duration_ns) {
    const std::int64_t end_ns = platform_.clock.nano_time() + duration_ns;
    await("the time", [&] { return platform_.clock.nano_time() >= end_ns; });
}

void ClusterRig::count(std::int64_t answers) {
    const std::int64_t wanted = user_.answers() + answers;
    await(fmt::format("{} more answers", answers), [&] { return user_.answers() >= wanted; });
}

std::vector<RecordingLogEntry> ClusterRig::snapshots(std::int32_t id) const {
    const std::string directory = member(id).files.cluster_directory();
    if (!platform_.storage.exists(directory + "/recording.log")) return {};
    const cluster::RecordingLog log(platform_.storage, directory,
                                    cluster::RecordingLog::Open::read_only, 0);
    return log.latest_snapshots(1);
}

void ClusterRig::expect_same_snapshots() {
    const std::int32_t asked = await_all_in_office();
    const auto position = [&](std::int32_t id) {
        const auto latest = snapshots(id);
        return latest.empty() ? -1 : latest.front().log_position;
    };
    const std::int64_t before = position(asked);
    member(asked).files.toggle(static_cast<std::int64_t>(cluster::ControlToggle::snapshot));
    await("the same snapshot on every member", [&] {
        return position(0) > before && position(0) == position(1) && position(1) == position(2);
    });
    expect_one_state();
}

void ClusterRig::expect_one_state() {
    const auto first = snapshots(0);
    ASSERT_EQ(first.size(), 2U) << "snapshots of the consensus module and of the service";
    for (std::int32_t id = 0; id < kMembers; ++id) {
        const auto latest = snapshots(id);
        ASSERT_EQ(latest.size(), first.size()) << "member " << id;
        for (std::size_t i = 0; i < latest.size(); ++i) {
            EXPECT_EQ(latest[i].log_position, first[i].log_position) << "member " << id;
            const auto messages = [&](std::int32_t member_id, const RecordingLogEntry& snapshot) {
                return messages_of(platform_.storage, member(member_id).files.archive_directory(),
                                   snapshot.recording_id);
            };
            EXPECT_EQ(messages(id, latest[i]), messages(0, first[i]))
                << "snapshot of service " << latest[i].service_id << " on member " << id;
        }
    }
}

void ClusterRig::begin_shutdown() { begin_shutdown(await_all_in_office()); }

void ClusterRig::begin_shutdown(std::int32_t asked) {
    for (auto& life : lives_) life.is_to_end = true;
    member(asked).files.toggle(static_cast<std::int64_t>(cluster::ControlToggle::shutdown));
}

void ClusterRig::expect_shutdown() {
    for (std::int32_t id = 0; id < kMembers; ++id) {
        await(fmt::format("the end of member {} after SHUTDOWN", id),
              [&] { return !is_running(id); });
        for (auto& process : life(id).processes) {
            EXPECT_EQ(process->wait(kPatienceNs), 0) << "member " << id << "\n" << describe();
        }
        life(id) = {};
    }
    expect_one_state();
}

void ClusterRig::shut_down() {
    const std::int32_t asked = await_all_in_office();
    user_.close();
    await("the end of the session", [&] { return !user_.has_session(); });
    for (auto& life : lives_) life.is_to_end = true;
    const auto tool = start_tern(
        {"cluster-tool", member(asked).files.cluster_directory(), "shutdown", "--wait", "60"});
    expect_exit(*tool, 0);
    expect_shutdown();
}

}  // namespace tern::support
