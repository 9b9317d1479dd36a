#include "tern/tools/demo/demo_member.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "tern/archive/segment_file.hpp"
#include "tern/base/bytes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/base/math.hpp"
#include "tern/client/cnc_reader.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/observe/text.hpp"
#include "tern/wire/data_header.hpp"

namespace tern::tools {
namespace {

constexpr std::int64_t kToolTimeoutNs = 60 * kNanosPerSecond;
constexpr std::size_t kLastWordsLength = 1'000;

std::string read_text(platform::Storage& storage, const std::string& path) {
    const auto file = storage.open(path, platform::Access::read_only);
    std::string text(static_cast<std::size_t>(file->size()), ' ');
    text.resize(file->read_at(0, std::as_writable_bytes(std::span(text))));
    return text;
}

/// The counter service's state is one message of eight bytes, between longer ones that frame it.
std::optional<std::int64_t> find_total(ConstBytes recording) {
    constexpr std::int32_t kWantedLength = wire::kDataHeaderLength + sizeof(std::int64_t);
    const std::byte* frame = recording.data();
    const std::byte* const end = frame + recording.size();
    while (end - frame >= kWantedLength) {
        const auto length = load<std::int32_t>(frame);
        if (length < wire::kDataHeaderLength || length > end - frame) break;
        if (length == kWantedLength) return load<std::int64_t>(frame + wire::kDataHeaderLength);
        frame += align_up(length, wire::kFrameAlignment);
    }
    return std::nullopt;
}

}  // namespace

DemoMember::DemoMember(platform::Platform platform, std::string tern, int id, std::string directory,
                       Endpoints endpoints)
    : platform_(platform),
      tern_(std::move(tern)),
      id_(id),
      directory_(std::move(directory)),
      endpoints_(std::move(endpoints)) {
    platform_.storage.create_directories(directory_, platform::Visibility::owner_only);
}

std::string DemoMember::member_text() const {
    return fmt::format("{},{},{},{},localhost:0,{}", id_, endpoints_.ingress, endpoints_.consensus,
                       endpoints_.log, endpoints_.archive);
}

std::string DemoMember::log_path(int start) const {
    return fmt::format("{}/node-{}.log", directory_, start);
}

std::vector<std::string> DemoMember::arguments(const std::string& members) const {
    return {tern_,
            "node",
            "--service",
            "counter",
            "-Daeron.dir=" + aeron_directory(),
            "-Daeron.term.buffer.length=1m",
            "-Daeron.ipc.term.buffer.length=1m",
            "-Daeron.archive.dir=" + archive_directory(),
            "-Daeron.archive.segment.file.length=4m",
            "-Daeron.archive.control.channel=aeron:udp?endpoint=" + endpoints_.archive,
            "-Daeron.archive.replication.channel=aeron:udp?endpoint=localhost:0",
            "-Daeron.cluster.dir=" + cluster_directory(),
            fmt::format("-Daeron.cluster.member.id={}", id_),
            "-Daeron.cluster.members=" + members,
            "-Daeron.cluster.ingress.channel=aeron:udp?term-length=1m",
            "-Daeron.cluster.log.channel=aeron:udp?term-length=1m",
            "-Daeron.cluster.replication.channel=aeron:udp?endpoint=localhost:0",
            "-Daeron.cluster.leader.heartbeat.timeout=500ms",
            "-Daeron.cluster.leader.heartbeat.interval=50ms",
            "-Daeron.cluster.startup.canvass.timeout=5s"};
}

void DemoMember::start(const std::string& members) {
    platform::posix::ProcessOptions options;
    options.arguments = arguments(members);
    options.output = platform::posix::Output::file;
    options.output_path = log_path(++starts_);
    process_ = std::make_unique<platform::posix::Process>(options);
}

void DemoMember::kill() { process_.reset(); }

void DemoMember::check() {
    if (!process_ || process_->is_running()) return;
    throw Error(
        fmt::format("member {} exited with code {}; {}", id_, *process_->wait(0), last_words()));
}

bool DemoMember::has_ended() {
    if (!process_) return true;
    if (process_->is_running()) return false;
    if (*process_->wait(0) != 0) check();
    kill();
    return true;
}

/// Mapped anew each time: a start begins by waiting for what a killed process has left, and may
/// launch its driver more than once until all is free.
std::optional<std::int64_t> DemoMember::counter(std::int32_t type_id) const {
    std::optional<std::int64_t> value;
    try {
        const auto driver = client::CncReader::map_existing(platform_, aeron_directory(), 0);
        if (driver.file().pid() != pid()) return std::nullopt;
        const memory::CountersReader& counters = driver.counters();
        counters.for_each([&](std::int32_t id) {
            if (counters.type_id(id) == type_id) value = counters.value(id);
        });
    } catch (const TimeoutError&) {
        return std::nullopt;  // there is no driver yet
    }
    return value;
}

bool DemoMember::is_ready() {
    check();
    return counter(memory::counter_type::kClusterElectionState) ==
           static_cast<std::int64_t>(cluster::ElectionState::closed);
}

std::int64_t DemoMember::commit_position() const {
    return counter(memory::counter_type::kClusterCommitPosition).value_or(-1);
}

std::int64_t DemoMember::total_on_disk() const {
    const cluster::RecordingLog log(platform_.storage, cluster_directory(),
                                    cluster::RecordingLog::Open::read_only, 0);
    const auto snapshots = log.latest_snapshots(1);
    if (snapshots.empty()) throw Error(fmt::format("member {} has no snapshot", id_));
    const std::string file = archive::segment_file_name(snapshots[1].recording_id, 0);
    const auto recording = platform_.storage.open_mapped(archive_directory() + "/" + file,
                                                         platform::Access::read_only);
    const auto total = find_total(recording->bytes());
    if (!total) throw Error(fmt::format("there is no total in the snapshot of member {}", id_));
    return *total;
}

bool DemoMember::cluster_tool(const std::string& command) const {
    platform::posix::ProcessOptions options;
    options.arguments = {tern_, "cluster-tool", cluster_directory(), command};
    options.output = platform::posix::Output::discard;
    return platform::posix::Process(options).wait(kToolTimeoutNs) == 0;
}

bool DemoMember::has_missed_a_port() const {
    for (int start = 1; start <= starts_; ++start) {
        const std::string text = read_text(platform_.storage, log_path(start));
        if (text.contains("Address already in use")) return true;
    }
    return false;
}

std::string DemoMember::last_words() const {
    std::string text = read_text(platform_.storage, log_path(starts_));
    while (text.ends_with('\n')) text.pop_back();
    if (text.empty()) return "it printed nothing";
    if (text.size() > kLastWordsLength) text.erase(0, text.size() - kLastWordsLength);
    std::ranges::replace(text, '\n', ' ');
    return "its output: " + printable(text);
}

}  // namespace tern::tools
