#include "tern/cluster/log/log_entry.hpp"

#include <initializer_list>

#include "tern/cluster/batch_entry.hpp"
#include "tern/cluster/consensus/pending_service_message_tracker.hpp"
#include "tern/cluster/consensus/retention/delegation_flags.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/service/outcome_messages.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/cluster/store/change_entry.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {
namespace {

template <typename Event>
LogEntry log_entry_of(LogEntryType type, const Event& event,
                      std::initializer_list<LogEntry::Detail> details) {
    LogEntry entry{.type = type,
                   .term = event.leadership_term_id,
                   .timestamp = event.timestamp,
                   .details = details};
    if constexpr (requires { event.cluster_session_id; }) entry.session = event.cluster_session_id;
    return entry;
}

LogEntry message_entry(ConstBytes bytes) {
    const auto header = session_header_of(bytes);
    LogEntry entry = log_entry_of(LogEntryType::message, header, {});
    entry.payload = bytes.subspan(kSessionHeaderLength);
    if (header.cluster_session_id < 0) {
        entry.type = LogEntryType::service_message;
        entry.session.reset();
        entry.details.push_back(
            {"service", PendingServiceMessageTracker::service_id_of(header.cluster_session_id)});
    }
    return entry;
}

LogEntry action_entry(const wire::cluster::ClusterActionRequest& action) {
    LogEntry entry = log_entry_of(LogEntryType::action, action,
                                  {{"action", std::string(to_string(action.action))}});
    if (action.flags == delegation_flags(kAllFollowers)) {
        entry.details.push_back({"takers", "followers"});
    } else if (is_delegation(action.flags)) {
        entry.details.push_back({"member", taker_of(action.flags)});
    }
    return entry;
}

LogEntry outcome_entry(const OutcomeEntry& entry) {
    const auto action = [&](std::initializer_list<LogEntry::Detail> details) {
        return log_entry_of(LogEntryType::action, entry, details);
    };
    switch (static_cast<OutcomeEntry::Kind>(entry.kind)) {
        case OutcomeEntry::Kind::limits:
            return action({{"action", "LIMITS"}});
        case OutcomeEntry::Kind::limit_change:
            if (entry.detail >= kLimits.size()) break;
            return action({{"action", "SET_LIMIT"}, {kLimits.at(entry.detail).name, entry.value}});
        case OutcomeEntry::Kind::elapsed:
            return action({{"action", "ELAPSED"}, {"ns", entry.value}});
        case OutcomeEntry::Kind::format:
            return action({{"action", "FORMAT"}, {"format", entry.value}});
        case OutcomeEntry::Kind::schema_change:
            return action({{"action", entry.detail == 0 ? "SCHEMA" : "TRY_SCHEMA"},
                           {"version", entry.value}});
        case OutcomeEntry::Kind::backfill:
            return action({{"action", "BACKFILL"}});
        case OutcomeEntry::Kind::undo_rule:
            return action({{"action", "UNDO_RULE"}, {"version", entry.value}});
        case OutcomeEntry::Kind::undone:
            return action({{"action", "UNDONE"}, {"command", entry.value}});
        case OutcomeEntry::Kind::erase:
            return action({{"action", entry.value == 0 ? "ERASE" : "EXPIRE_EVENTS"}});
        case OutcomeEntry::Kind::window_end:
            return action({{"action", "WINDOW_END"}});
        case OutcomeEntry::Kind::verdict: {
            constexpr std::array kAgreements{"none", "decisions", "all", "chosen"};
            if (entry.detail >= kAgreements.size()) break;
            return action({{"action", "VERDICT"},
                           {"window_end", entry.value},
                           {"agreement", kAgreements.at(entry.detail)}});
        }
    }
    return action({{"action", "UNKNOWN"}});
}

LogEntry changes_entry(const ChangeEntry& changes) {
    LogEntry entry{.type = LogEntryType::action,
                   .term = changes.leadership_term_id,
                   .details = {{"action", "CHANGES"}, {"bytes", std::ssize(changes.patches)}}};
    if (changes.has(ChangeEntry::kEndsSeries))
        entry.details.push_back({"covers", changes.covered_position});
    return entry;
}

}  // namespace

std::string_view to_string(LogEntryType type) noexcept {
    switch (type) {
        case LogEntryType::message:
            return "message";
        case LogEntryType::service_message:
            return "service-message";
        case LogEntryType::timer:
            return "timer";
        case LogEntryType::session_open:
            return "session-open";
        case LogEntryType::session_close:
            return "session-close";
        case LogEntryType::action:
            return "action";
        case LogEntryType::new_term:
            return "new-term";
        case LogEntryType::unknown:
            break;
    }
    return "unknown";
}

LogEntry decode_log_entry(ConstBytes bytes) {
    namespace events = wire::cluster;
    if (is_session_message(bytes) || is_batch_entry(bytes)) return message_entry(bytes);
    if (const auto timer = wire::decode<events::TimerEvent>(bytes)) {
        return log_entry_of(LogEntryType::timer, *timer, {{"timer", timer->correlation_id}});
    }
    if (const auto open = wire::decode<events::SessionOpenEvent>(bytes)) {
        return log_entry_of(LogEntryType::session_open, *open,
                            {{"channel", std::string(open->response_channel)}});
    }
    if (const auto close = wire::decode<events::SessionCloseEvent>(bytes)) {
        return log_entry_of(LogEntryType::session_close, *close,
                            {{"reason", std::string(to_string(close->close_reason))}});
    }
    if (const auto action = wire::decode<events::ClusterActionRequest>(bytes)) {
        return action_entry(*action);
    }
    if (const auto term = wire::decode<events::NewLeadershipTermEvent>(bytes)) {
        if (is_fence(*term)) {
            return log_entry_of(LogEntryType::action, *term,
                                {{"action", "FENCE"}, {"format", format_after(*term)}});
        }
        return log_entry_of(LogEntryType::new_term, *term, {{"leader", term->leader_member_id}});
    }
    if (const auto entry = wire::decode<OutcomeEntry>(bytes)) return outcome_entry(*entry);
    if (const auto entry = wire::decode<ChangeEntry>(bytes)) return changes_entry(*entry);
    return {.payload = bytes};
}

}  // namespace tern::cluster
