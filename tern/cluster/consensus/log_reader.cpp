#include "tern/cluster/consensus/log_reader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/retention/delegation_flags.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/reading_turn.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/wire/cluster_client_messages.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;
using client::ControlledAction;

namespace {

template <typename Message>
Message decode_log_message(ConstBytes bytes) {
    const auto message = wire::decode<Message>(bytes);
    if (!message) {
        throw Error(fmt::format("log message templateId={} is malformed: {}", Message::kId.id,
                                wire::to_string(message.error())),
                    kGenericError, Severity::fatal);
    }
    return *message;
}

/// Clears the flags of an action in this member's image of the log, so that its services take the
/// snapshot in any language. Nobody else reads the frame now: the archive has recorded it, the
/// services may not pass the commit position, and a driver never writes a frame twice.
/// Returns false if the message was assembled from fragments, and so is not in the image.
bool show_as_ordinary(ConstBytes action, const client::Header& frame) {
    constexpr std::size_t kFlagsOffset = wire::MessageHeader::kLength + 28;
    if (action.data() != frame.bytes().data() + frame.bytes().size()) return false;
    store(const_cast<std::byte*>(action.data()) + kFlagsOffset, kActionFlagsDefault);
    return true;
}

}  // namespace

LogReader::LogReader(ReplicaState& core) : core_(core), assembler_(Handler{this}) {}

int LogReader::poll(client::Image& image, std::int64_t limit_position,
                    std::int64_t requests_position) {
    requests_position_ = requests_position;
    has_acted_ = false;
    const int fragment_limit = core_.ctx.log_fragment_limit;
    return read_for_a_turn(core_.platform.clock, fragment_limit, [&] {
        if (has_acted_) return 0;
        return image.bounded_controlled_poll(assembler_, limit_position, fragment_limit);
    });
}

ControlledAction LogReader::on_message(ConstBytes message, const client::Header& header) {
    if (is_session_message(message) && session_header_of(message).cluster_session_id >= 0) {
        return ControlledAction::continue_;
    }
    return on_event(message, header);
}

[[gnu::noinline]] ControlledAction LogReader::on_event(ConstBytes message,
                                                       const client::Header& frame) {
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->schema_id != msg::kSchema.id) {
        throw Error(fmt::format("expected schemaId={}, actual={}", msg::kSchema.id,
                                header ? header->schema_id : 0));
    }
    switch (header->template_id) {
        case msg::SessionMessageHeader::kId:
            on_session_message(message);
            break;
        case msg::TimerEvent::kId:
            if (!on_timer(message, frame)) return ControlledAction::abort;
            break;
        case msg::SessionOpenEvent::kId:
            on_session_open(message, frame.position());
            break;
        case msg::SessionCloseEvent::kId:
            on_session_close(message);
            break;
        case msg::ClusterActionRequest::kId:
            on_cluster_action(message, frame);
            has_acted_ = true;
            return ControlledAction::break_;
        case msg::NewLeadershipTermEvent::kId:
            on_new_leadership_term(message);
            break;
        default:
            break;  // membership changes of old logs, and what is not known yet
    }
    return ControlledAction::continue_;
}

void LogReader::on_session_message(ConstBytes message) {
    const auto header = decode_log_message<msg::SessionMessageHeader>(message);
    if (header.cluster_session_id >= 0) return;  // activity counts on the leader only
    const auto service_id = PendingServiceMessageTracker::service_id_of(header.cluster_session_id);
    if (static_cast<std::size_t>(service_id) >= core_.trackers.size()) {
        throw Error(fmt::format("log has a message of serviceId={}, serviceCount={}", service_id,
                                core_.trackers.size()));
    }
    if (planted(Fault::replayed_service_message_sent_again)) return;
    const auto swept = planted(Fault::other_service_swept) ? 0 : service_id;
    core_.trackers[static_cast<std::size_t>(swept)].sweep_logged(header.cluster_session_id);
}

bool LogReader::on_timer(ConstBytes message, const client::Header& frame) {
    const auto timer = decode_log_message<msg::TimerEvent>(message);
    const bool is_due = core_.timers->is_due(timer.correlation_id, timer.timestamp);
    const std::int64_t begin = frame.position() - (frame.next_term_offset() - frame.term_offset());
    const bool is_in_batch = begin == last_timer_end_ && timer.timestamp == last_timer_timestamp_;
    // The value lies beyond the event if the channel writes timestamps into the reserved value.
    const std::int64_t requested_by = frame.reserved_value();
    const bool has_request = requested_by > 0
                                 ? requests_position_ >= std::min(requested_by, begin)
                                 : requests_position_ >= begin || (is_in_batch && is_due);
    if (!has_request) return false;
    last_timer_end_ = frame.position();
    last_timer_timestamp_ = timer.timestamp;
    // A timer with a later deadline was moved after the leader had appended this event. It is
    // still scheduled on the leader, and so it stays scheduled here.
    if (is_due && !planted(Fault::replayed_timer_fires_again)) {
        core_.timers->cancel(timer.correlation_id);
    }
    return true;
}

void LogReader::on_session_open(ConstBytes message, std::int64_t log_position) {
    const auto open = decode_log_message<msg::SessionOpenEvent>(message);
    core_.sessions.on_replay_open(log_position, open.correlation_id, open.cluster_session_id,
                                  open.response_stream_id, open.response_channel);
}

void LogReader::on_session_close(ConstBytes message) {
    const auto close = decode_log_message<msg::SessionCloseEvent>(message);
    core_.sessions.on_replay_close(close.cluster_session_id);
}

/// Of whatever term: a member that was about to lead a later one may still have it to read, and its
/// services take the snapshot.
void LogReader::on_cluster_action(ConstBytes message, const client::Header& frame) {
    const auto action = decode_log_message<msg::ClusterActionRequest>(message);
    if (action.action == msg::ClusterAction::suspend) {
        core_.suspend();
    } else if (action.action == msg::ClusterAction::resume) {
        core_.resume();
    } else if (action.action == msg::ClusterAction::snapshot &&
               action.flags == kActionFlagsDefault) {
        core_.begin_snapshot(rules::Term(action.leadership_term_id),
                             rules::Position(action.log_position));
    } else if (action.action == msg::ClusterAction::snapshot && is_delegation(action.flags)) {
        core_.snapshots.on_delegation(action.log_position, taker_of(action.flags) == kAllFollowers);
        // A member that is catching up is late, and the leader has probably asked another.
        if (is_delegated_to(action.flags, core_.ctx.member_id) && !core_.is_electing() &&
            show_as_ordinary(message, frame)) {
            core_.begin_snapshot(rules::Term(action.leadership_term_id),
                                 rules::Position(action.log_position), /*is_delegated=*/true);
        }
    }
}

void LogReader::on_new_leadership_term(ConstBytes message) {
    const auto event = decode_log_message<msg::NewLeadershipTermEvent>(message);
    if (is_fence(event)) {
        if (format_after(event) <= kLogFormat) return;
        throw Error(fmt::format("the log has format {} from position {} on, but this release of "
                                "Tern reads only up to format {}. Upgrade this member",
                                format_after(event), event.log_position, kLogFormat),
                    kGenericError, Severity::fatal);
    }
    const auto unit = time_unit_of(event.time_unit);
    if (unit != core_.ctx.time_unit) {
        throw Error(fmt::format("incompatible timestamp units: {} log={}",
                                to_string(core_.ctx.time_unit), to_string(unit)),
                    kGenericError, Severity::fatal);
    }
    core_.versions.on_term_read(event.app_version);
    core_.events.on_replay(event, core_.is_electing());
    core_.on_term_event(event);
    if (on_new_term_) on_new_term_(event);
}

}  // namespace tern::cluster
