#include "tern/tools/cluster/module_snapshot_text.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/append_format.hpp"
#include "tern/base/error.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/observe/text.hpp"
#include "tern/wire/cluster_client_messages.hpp"
#include "tern/wire/cluster_snapshot_messages.hpp"

namespace tern::tools {

namespace msg = wire::cluster;
using nlohmann::ordered_json;

namespace {

constexpr std::size_t kDumpRow = 16;

template <typename Message>
Message read(ConstBytes bytes) {
    const auto message = wire::decode<Message>(bytes);
    if (!message) {
        throw Error(fmt::format("snapshot message templateId={} is malformed: {}", Message::kId.id,
                                wire::to_string(message.error())));
    }
    return *message;
}

SnapshotMessageText describe(const msg::SnapshotMarker& marker, ConstBytes bytes,
                             std::int32_t offset) {
    const auto unit = cluster::to_string(cluster::time_unit_of(marker.time_unit));
    switch (marker.mark) {
        case msg::SnapshotMark::begin:
            return {.text = fmt::format("Snapshot: appVersion={} timeUnit={}", marker.app_version,
                                        unit),
                    .json = {{"type", "begin"},
                             {"log_position", marker.log_position},
                             {"leadership_term_id", marker.leadership_term_id},
                             {"app_version", marker.app_version},
                             {"time_unit", unit}}};
        case msg::SnapshotMark::end:
            return {.text = fmt::format("End Snapshot, offset={}, length={}\n{}", offset,
                                        bytes.size(), utf8_dump(bytes)),
                    .json = {{"type", "end"}},
                    .is_end = true};
        default:
            return {};
    }
}

SnapshotMessageText describe(const msg::ConsensusModule& module, ConstBytes bytes) {
    return {.text = fmt::format("Consensus Module State: nextSessionId={} nextServiceSessionId={} "
                                "logServiceSessionId={} pendingMessageCapacity={}\n{}",
                                module.next_session_id, module.next_service_session_id,
                                module.log_service_session_id, module.pending_message_capacity,
                                utf8_dump(bytes)),
            .json = {{"type", "module"},
                     {"next_session_id", module.next_session_id},
                     {"next_service_session_id", module.next_service_session_id},
                     {"log_service_session_id", module.log_service_session_id}}};
}

SnapshotMessageText describe(const msg::ClusterSession& session) {
    const auto reason = msg::to_string(session.close_reason);
    return {.text = fmt::format("Cluster Session: clusterSessionId={} correlationId={} "
                                "openedLogPosition={} timeOfLastActivity={} closeReason={} "
                                "responseStreamId={} responseChannel={}",
                                session.cluster_session_id, session.correlation_id,
                                session.opened_log_position, session.time_of_last_activity, reason,
                                session.response_stream_id, printable(session.response_channel)),
            .json = {{"type", "session"},
                     {"cluster_session_id", session.cluster_session_id},
                     {"correlation_id", session.correlation_id},
                     {"opened_log_position", session.opened_log_position},
                     {"close_reason", reason},
                     {"response_stream_id", session.response_stream_id},
                     {"response_channel", session.response_channel}}};
}

SnapshotMessageText describe(const msg::PendingMessageTracker& tracker) {
    return {.text = fmt::format("Pending Message Tracker: nextServiceSessionId={} "
                                "logServiceSessionId={} pendingMessageCapacity={} serviceId={}",
                                tracker.next_service_session_id, tracker.log_service_session_id,
                                tracker.pending_message_capacity, tracker.service_id),
            .json = {{"type", "pending_message_tracker"},
                     {"service_id", tracker.service_id},
                     {"next_service_session_id", tracker.next_service_session_id},
                     {"log_service_session_id", tracker.log_service_session_id}}};
}

/// Bytes that are no UTF-8 as U+FFFD, line breaks as blanks.
void append_text(std::string& text, ConstBytes bytes) {
    const auto at = [&](std::size_t i) { return std::to_integer<unsigned>(bytes[i]); };
    for (std::size_t i = 0; i < bytes.size();) {
        const unsigned lead = at(i);
        const std::size_t length = lead < 0x80                    ? 1
                                   : lead >= 0xc2 && lead < 0xe0  ? 2
                                   : lead >= 0xe0 && lead < 0xf0  ? 3
                                   : lead >= 0xf0 && lead <= 0xf4 ? 4
                                                                  : 0;
        bool is_valid = length > 0 && i + length <= bytes.size();
        for (std::size_t k = 1; is_valid && k < length; ++k) is_valid = (at(i + k) & 0xc0) == 0x80;
        if (!is_valid) {
            text += "\xef\xbf\xbd";
            ++i;
            continue;
        }
        const bool is_break = lead == '\n' || lead == '\r';
        for (std::size_t k = 0; k < length; ++k) {
            text += is_break ? ' ' : std::to_integer<char>(bytes[i + k]);
        }
        i += length;
    }
}

}  // namespace

std::string utf8_dump(ConstBytes bytes) {
    std::string text;
    for (std::size_t row = 0; row < bytes.size(); row += kDumpRow) {
        const auto part = bytes.subspan(row, std::min(kDumpRow, bytes.size() - row));
        append_format(text, "{:06}:  ", row);
        for (const std::byte b : part) {
            append_format(text, "{:02x} ", std::to_integer<unsigned>(b));
        }
        text.append(3 * (kDumpRow - part.size()), ' ').append("  |  ");
        append_text(text, part);
        text += '\n';
    }
    return text;
}

SnapshotMessageText describe_snapshot_message(ConstBytes message, std::int32_t offset) {
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->schema_id != msg::kSchema.id) {
        throw Error("not a message of a consensus module's snapshot");
    }
    switch (header->template_id) {
        case msg::SnapshotMarker::kId:
            return describe(read<msg::SnapshotMarker>(message), message, offset);
        case msg::ConsensusModule::kId:
            return describe(read<msg::ConsensusModule>(message), message);
        case msg::ClusterSession::kId:
            return describe(read<msg::ClusterSession>(message));
        case msg::PendingMessageTracker::kId:
            return describe(read<msg::PendingMessageTracker>(message));
        case msg::Timer::kId: {
            const auto timer = read<msg::Timer>(message);
            return {.text = fmt::format("Timer: correlationId={} deadline={}", timer.correlation_id,
                                        timer.deadline),
                    .json = {{"type", "timer"},
                             {"correlation_id", timer.correlation_id},
                             {"deadline", timer.deadline}}};
        }
        case msg::SessionMessageHeader::kId: {
            const auto pending = read<msg::SessionMessageHeader>(message);
            return {.text = fmt::format("Pending Message: length={} clusterSessionId={}",
                                        message.size(), pending.cluster_session_id),
                    .json = {{"type", "pending_message"},
                             {"length", message.size()},
                             {"cluster_session_id", pending.cluster_session_id}}};
        }
        default:
            return {};
    }
}

}  // namespace tern::tools
