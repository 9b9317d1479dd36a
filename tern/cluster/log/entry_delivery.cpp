#include "tern/cluster/log/entry_delivery.hpp"

#include <fmt/format.h>

#include <bit>

#include "tern/client/header.hpp"
#include "tern/cluster/consensus/retention/delegation_flags.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/service/outcome_messages.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {
namespace {

[[noreturn]] void refuse_entry(const StoredMessage& entry, const StoredRecording& log) {
    throw DamagedRecording(fmt::format("{} is damaged: the entry at position {} is malformed",
                                       log.segment_path(entry.begin), entry.end));
}

template <typename Event>
Event decode_entry(const StoredMessage& entry, const StoredRecording& log) {
    const auto event = wire::decode<Event>(entry.bytes);
    if (!event) refuse_entry(entry, log);
    return *event;
}

void deliver_session_message(OfflineHost& host, const StoredMessage& entry,
                             const StoredRecording& log, CallbackSite& site) {
    if (!is_session_message(entry.bytes)) refuse_entry(entry, log);
    const auto from = session_header_of(entry.bytes);
    wire::DataHeader frame = entry.first_frame;
    frame.frame_length = static_cast<std::int32_t>(wire::kDataHeaderLength + entry.bytes.size());
    frame.flags |= wire::data_flags::kUnfragmented;
    frame.session_id = log.summary.session_id;  // A checksum may have replaced it.
    client::Header header(reinterpret_cast<const std::byte*>(&frame), log.summary.initial_term_id,
                          std::countr_zero(static_cast<unsigned>(log.summary.term_buffer_length)),
                          nullptr);
    header.set_fragmented_length(static_cast<std::int32_t>(entry.end - entry.begin));
    site = {"on_session_message", from.cluster_session_id >= 0 ? "session" : "",
            from.cluster_session_id};
    host.deliver_message({entry.end, from.timestamp}, from.cluster_session_id,
                         entry.bytes.subspan(kSessionHeaderLength), &header);
}

}  // namespace

void deliver_entry(OfflineHost& host, const StoredMessage& entry, const StoredRecording& log,
                   CallbackSite& site) {
    namespace events = wire::cluster;
    const auto header = wire::MessageHeader::read(entry.bytes);
    if (!header || header->schema_id != events::kSchema.id) refuse_entry(entry, log);
    switch (header->template_id) {
        case events::SessionMessageHeader::kId:
            deliver_session_message(host, entry, log, site);
            break;
        case template_id::kCallBatch:  // StoredLogReader has unpacked every well-formed one.
            refuse_entry(entry, log);
        case events::TimerEvent::kId: {
            const auto timer = decode_entry<events::TimerEvent>(entry, log);
            site = {"on_timer_event", "timer", timer.correlation_id};
            host.fire_timer({entry.end, timer.timestamp}, timer.correlation_id);
            break;
        }
        case events::SessionOpenEvent::kId: {
            const auto open = decode_entry<events::SessionOpenEvent>(entry, log);
            site = {"on_session_open", "session", open.cluster_session_id};
            host.open_session(
                {entry.end, open.timestamp},
                {open.cluster_session_id, open.response_stream_id,
                 std::string(open.response_channel), std::string(as_text(open.encoded_principal))});
            break;
        }
        case events::SessionCloseEvent::kId: {
            const auto close = decode_entry<events::SessionCloseEvent>(entry, log);
            site = {"on_session_close", "session", close.cluster_session_id};
            host.close_session({entry.end, close.timestamp}, close.cluster_session_id,
                               static_cast<CloseReason>(close.close_reason));
            break;
        }
        case events::NewLeadershipTermEvent::kId: {
            const auto term = decode_entry<events::NewLeadershipTermEvent>(entry, log);
            if (is_fence(term) && format_after(term) <= kLogFormat) break;
            site = {"on_new_leadership_term_event", "term", term.leadership_term_id};
            host.begin_term(
                {term.log_position, term.timestamp},
                {term.leadership_term_id, term.term_base_log_position, term.leader_member_id,
                 term.log_session_id, time_unit_of(term.time_unit), term.app_version});
            break;
        }
        case OutcomeEntry::kId:
            site = {"its tables of calls"};
            host.apply_outcome_entry(entry.end, entry.bytes);
            break;
        default:
            break;
    }
}

bool is_snapshot_action(const StoredMessage& entry, std::int32_t member_id) {
    const auto action = wire::decode<wire::cluster::ClusterActionRequest>(entry.bytes);
    return action && action->action == wire::cluster::ClusterAction::snapshot &&
           (action->flags == kActionFlagsDefault || is_delegated_to(action->flags, member_id));
}

}  // namespace tern::cluster
