#include "tern/cluster/consensus/election/announcement_message.hpp"

#include <optional>

namespace tern::cluster {
namespace {

rules::TermSpan term_span(std::int64_t term_id, std::int64_t base, std::int64_t end) {
    return {.term = rules::Term(term_id),
            .base = rules::Position(base),
            .end = end == kNullPosition ? std::nullopt : std::optional(rules::Position(end))};
}

}  // namespace

wire::cluster::NewLeadershipTerm make_announcement(const ModuleCore& core, rules::Term log_term,
                                                   const LeaderPositions& positions) {
    const auto term = core.terms.term();
    const auto* entry =
        log_term < term ? core.files.recording_log().find_term(log_term.value() + 1) : nullptr;
    std::optional<rules::TermSpan> next;
    if (entry != nullptr) {
        next = term_span(entry->leadership_term_id, entry->term_base_log_position,
                         entry->log_position);
        // An entry's checksum does not cover its end, so the following term's base is safer.
        if (const auto end = core.base_of(rules::Term(next->term.value() + 1))) next->end = end;
    }
    next = rules::announce(log_term, next, term, positions.term_base, positions.log_position,
                           core.is_electing())
               .next;
    return {.log_leadership_term_id = log_term.value(),
            .next_leadership_term_id = next ? next->term.value() : -1,
            .next_term_base_log_position = next ? next->base.value() : kNullPosition,
            .next_log_position = next && next->end ? next->end->value() : kNullPosition,
            .leadership_term_id = term.value(),
            .term_base_log_position = positions.term_base.value(),
            .log_position = positions.log_position.value(),
            .leader_recording_id = core.log_recording_id(),
            .timestamp = core.cluster_time(),
            .leader_member_id = core.ctx.member_id,
            .log_session_id = core.leader_log()->publication()->session_id(),
            .app_version = core.versions.app_version(),
            .is_startup = wire::BooleanType::no,  // Clients may have outlived a restart.
            .commit_position = positions.commit_position.value()};
}

rules::Announcement read_announcement(const wire::cluster::NewLeadershipTerm& message) {
    std::optional<rules::TermSpan> next;
    if (message.next_leadership_term_id != -1 &&
        message.next_term_base_log_position != kNullPosition) {
        next = term_span(message.next_leadership_term_id, message.next_term_base_log_position,
                         message.next_log_position);
    }
    return {.log_term = rules::Term(message.log_leadership_term_id),
            .next = next,
            .term = rules::Term(message.leadership_term_id),
            .term_base = rules::Position(message.term_base_log_position),
            .log_position = rules::Position(message.log_position)};
}

}  // namespace tern::cluster
