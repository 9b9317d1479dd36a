#include "lab/sim/scenarios/module_snapshots.hpp"

#include <fmt/format.h>

#include <optional>

#include "tern/archive/frame_layout.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/platform/sim/timeline.hpp"
#include "tern/wire/cluster_client_messages.hpp"
#include "tern/wire/cluster_snapshot_messages.hpp"
#include "tern/wire/message_text.hpp"

namespace tern::sim {
namespace {

namespace msg = wire::cluster;

constexpr std::size_t kHeaderLength = wire::kDataHeaderLength;

template <typename Message>
std::string line_of(std::string_view name, ConstBytes bytes, const wire::FieldNames& without = {}) {
    const auto message = wire::decode<Message>(bytes);
    return fmt::format("{} {}", name,
                       message ? wire::message_text(*message, without) : "malformed");
}

std::string line_of(ConstBytes bytes) {
    const auto header = wire::MessageHeader::read(bytes);
    if (!header) return "malformed";
    switch (header->template_id) {
        case msg::SnapshotMarker::kId:
            return line_of<msg::SnapshotMarker>("marker", bytes);
        case msg::ConsensusModule::kId:
            return line_of<msg::ConsensusModule>("module", bytes);
        case msg::ClusterSession::kId:
            return line_of<msg::ClusterSession>("session", bytes);
        case msg::Timer::kId:
            return line_of<msg::Timer>("timer", bytes);
        case msg::PendingMessageTracker::kId:
            return line_of<msg::PendingMessageTracker>("tracker", bytes);
        default:
            break;
    }
    const auto payload =
        bytes.subspan(std::min(bytes.size(), wire::kBlockEnd<msg::SessionMessageHeader>));
    return fmt::format("{} payload={:016x}",
                       line_of<msg::SessionMessageHeader>("message", bytes, {"timestamp"}),
                       platform::sim::hash_of(payload));
}

/// nullopt: it does not get to its end.
std::optional<std::vector<std::string>> lines_of(ConstBytes recording) {
    std::vector<std::string> lines;
    std::vector<std::byte> message;
    while (recording.size() >= kHeaderLength) {
        const auto header = archive::read_frame_header(recording);
        const auto length = static_cast<std::size_t>(std::max(0, header.frame_length));
        if (length < kHeaderLength || length > recording.size()) return std::nullopt;
        const auto payload = recording.subspan(kHeaderLength, length - kHeaderLength);
        message.insert(message.end(), payload.begin(), payload.end());
        const bool is_data = header.type != wire::kPadFrameType;
        if (is_data && (header.flags & wire::data_flags::kEnd) != 0) {
            lines.push_back(line_of(message));
            if (lines.size() > 1 && lines.back().contains("mark=END")) return lines;
            message.clear();
        }
        recording = recording.subspan(
            static_cast<std::size_t>(archive::aligned_frame_length(header.frame_length)));
    }
    return std::nullopt;
}

std::vector<std::byte> read_file(platform::Storage& storage, const std::string& path) {
    if (!storage.exists(path)) return {};
    const auto file = storage.open(path, platform::Access::read_only);
    std::vector<std::byte> bytes(static_cast<std::size_t>(file->size()));
    bytes.resize(file->read_at(0, bytes));
    return bytes;
}

}  // namespace

std::vector<ModuleSnapshot> read_module_snapshots(platform::Storage& storage,
                                                  const NodeLayout& layout) {
    const cluster::RecordingLog log(storage, layout.cluster_directory(),
                                    cluster::RecordingLog::Open::read_only, 0);
    std::vector<ModuleSnapshot> snapshots;
    for (const auto& row : log.entries()) {
        if (!row.is_valid_snapshot() || row.service_id != cluster::kConsensusModuleServiceId) {
            continue;
        }
        const auto path = platform::join_path(layout.archive_directory(),
                                              fmt::format("{}-0.rec", row.recording_id));
        if (auto lines = lines_of(read_file(storage, path))) {
            snapshots.push_back({.log_position = row.log_position, .lines = std::move(*lines)});
        }
    }
    return snapshots;
}

}  // namespace tern::sim
